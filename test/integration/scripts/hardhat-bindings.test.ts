// Runs Hardhat with our configuration on tiny contracts, because the real ones take a minute to compile.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import {
  cpSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, beforeEach, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { config } from 'hardhat'
import { ROOT } from '#tools/contracts/workspace.ts'

const CONFIGURATION = [
  'hardhat.config.ts',
  'package.json',
  'deploy/compiler.ts',
  'test/support/contracts',
  'tools/contracts',
  'tools/check-bindings.ts',
]
const FACTORY = 'typechain-types/factories/Counter__factory.ts'

const createContract = (name: string, step = 1) => `// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;
contract ${name} {
    uint256 public count;
    function up() external {
        count += ${step};
    }
    function down() external {
        count -= 1;
    }
}
`
const LINE_OF_UP = 6
const LINE_OF_DOWN = 9

const MOCHA_TEST = `
import assert from 'node:assert/strict'
import { Counter__factory } from '#typechain/index.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { artifacts, network } from 'hardhat'

it('counts up', async () => {
  const { ethers } = await network.create()
  const counter = await new Counter__factory(await ethers.provider.getSigner()).deploy()
  await counter.up()
  assert.equal(Counter__factory.bytecode, (await artifacts.readArtifact('Counter')).bytecode)
})
it('exceeds a bound', () => assertGasBelow(2, 1))
it('measures gas', () => assert.fail('too much gas'))
`

const folder = mkdtempSync(join(tmpdir(), 'open-pools-hardhat-'))
// Hardhat's cache holds absolute paths, so every test restores the built project to the same place.
const project = join(folder, 'project')
const backup = join(folder, 'backup')

const read = (file: string) => readFileSync(join(project, file), 'utf8')

function write(file: string, text: string): void {
  mkdirSync(dirname(join(project, file)), { recursive: true })
  writeFileSync(join(project, file), text)
}

/** Runs a shell's command line in the project and returns its output. Rejects if the command fails. */
async function type(line: string): Promise<string> {
  const env = { PATH: `${join(ROOT, 'node_modules/.bin')}:${process.env.PATH}`, HOME: process.env.HOME }
  return (await promisify(execFile)('sh', ['-ec', line], { cwd: project, env })).stdout
}

/** If a command changes none of these times, then interrupting it at any moment cannot damage a binding. */
function readChangeTimes(): Record<string, number> {
  const files = globSync('typechain-types/**', { cwd: project })
  return Object.fromEntries(files.map((file) => [file, statSync(join(project, file)).mtimeMs]))
}

before(async () => {
  for (const path of CONFIGURATION) cpSync(join(ROOT, path), join(project, path), { recursive: true })
  symlinkSync(join(ROOT, 'node_modules'), join(project, 'node_modules'))
  for (const name of ['Counter', 'Other']) write(`contracts/${name}.sol`, createContract(name))
  write('test/contracts/Counter.test.ts', MOCHA_TEST)
  write('test/contracts/Counter.t.sol', createContract('CounterTest'))

  await type('hardhat build')
  cpSync(project, backup, { recursive: true })
})

beforeEach(() => {
  rmSync(project, { recursive: true })
  cpSync(backup, project, { recursive: true })
})

after(() => rmSync(folder, { recursive: true }))

describe('with unchanged contracts', () => {
  const LINES = [
    ...Object.keys(config.solidity.profiles).map((profile) => `hardhat build --build-profile ${profile}`),
    'cd contracts && hardhat compile',
    'hardhat clean && hardhat build contracts/Counter.sol',
    'hardhat build --no-typechain',
  ]

  for (const line of LINES) {
    it(`\`${line}\` writes no binding`, async () => {
      const times = readChangeTimes()

      await type(line)

      assert.deepEqual(readChangeTimes(), times)
    })
  }

  it('a build refuses the artifacts of an interrupted build of an undone edit, and its advice works', async () => {
    const times = readChangeTimes()
    write('contracts/Counter.sol', createContract('Counter', 2))
    await type('hardhat build contracts/Counter.sol')
    // Hardhat saves its cache after the artifacts, so an interrupt between the two leaves the old cache.
    cpSync(join(backup, 'cache'), join(project, 'cache'), { recursive: true })
    write('contracts/Counter.sol', createContract('Counter'))

    await assert.rejects(type('hardhat build'), { stderr: /hardhat build --force/ })
    await type('hardhat build --force')

    assert.deepEqual(readChangeTimes(), times)
  })
})

describe('hardhat test --coverage', () => {
  for (const jobs of [1, 2]) {
    it(`counts exactly the lines that ran, with MOCHA_JOBS=${jobs}`, async () => {
      await type(`MOCHA_JOBS=${jobs} hardhat test --coverage`)

      const report = read('coverage/lcov.info')
        .split('end_of_record')
        .find((record) => record.includes('Counter.sol'))
      assert.match(report ?? '', new RegExp(`^DA:${LINE_OF_UP},[1-9]`, 'm'))
      assert.match(report ?? '', new RegExp(`^DA:${LINE_OF_DOWN},0`, 'm'))
    })
  }

  it('leaves the bindings, the artifacts and the gas checks of ordinary tests as they were', async () => {
    const times = readChangeTimes()

    await type('hardhat test --coverage')

    assert.deepEqual(readChangeTimes(), times)
    await assert.rejects(type('hardhat test mocha --no-compile'), { stdout: /✔ counts up.*2 failing/s })
  })
})

describe('a full build', () => {
  it('updates the bindings of an edited contract, even from a subfolder', async () => {
    const factory = read(FACTORY)
    write('contracts/Counter.sol', createContract('Counter', 2))

    await type('cd contracts && hardhat build')

    const { bytecode } = JSON.parse(read('artifacts/contracts/Counter.sol/Counter.json'))
    assert.notEqual(read(FACTORY), factory)
    assert.ok(read(FACTORY).includes(bytecode), 'the factory has the new bytecode')
  })

  it('removes the bindings of a deleted contract, but no hand-written file', async () => {
    write('contracts/Third.sol', createContract('Third'))
    write('typechain-types/OtherHelpers.ts', 'export {}\n')
    rmSync(join(project, 'contracts/Other.sol'))

    await type('hardhat build')

    assert.deepEqual(globSync('typechain-types/**/Other*', { cwd: project }), ['typechain-types/OtherHelpers.ts'])
  })

  it('writes no binding if a contract does not compile', async () => {
    const times = readChangeTimes()
    write('contracts/Counter.sol', createContract('Counter', 0.5))

    await assert.rejects(type('hardhat build'), { stderr: /TypeError/ })

    assert.deepEqual(readChangeTimes(), times)
  })
})

describe('the check of the bindings in npm test', () => {
  it('fails after an edit, until a build has updated them', async () => {
    const CHECK = 'node tools/check-bindings.ts cache/bindings'
    write('contracts/Counter.sol', createContract('Counter', 2))
    await type('BINDINGS_FOLDER=cache/bindings hardhat build')

    await assert.rejects(type(CHECK), { stderr: /Counter__factory\.ts/ })
    await type('hardhat build')

    await assert.doesNotReject(type(CHECK))
  })
})
