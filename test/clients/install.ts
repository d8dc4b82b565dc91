import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

export const GETH_VERSION = 'v1.17.11'
export const PRYSM_VERSION = 'v7.1.2'
const PRYSM_MODULE = 'github.com/OffchainLabs/prysm/v7'
const MIN_GO_MINOR = 25

/**
 * `go install` refuses a module that has `replace` directives, as Prysm does. So Prysm is built as the
 * dependency of an empty module, which repeats the one replacement that its programs need.
 */
const PRYSM_GO_MOD = `module prysm-build

go 1.${MIN_GO_MINOR}.1

require ${PRYSM_MODULE} ${PRYSM_VERSION}

replace github.com/json-iterator/go => github.com/prestonvanloon/go v1.1.7-0.20190722034630-4f2e55fcf87b
`

const INSTALL_DIR = fileURLToPath(
  new URL(`../../cache/clients/geth-${GETH_VERSION}-prysm-${PRYSM_VERSION}`, import.meta.url),
)

/** Paths of the three programs. */
export type Programs = { readonly geth: string; readonly beacon: string; readonly validator: string }

/** @throws Error that says what to install if Go or a C compiler is missing. */
function assertToolchain(): void {
  const go = spawnSync('go', ['env', 'GOVERSION', 'CC'], { encoding: 'utf8' })
  const [version = '', compiler = ''] = go.status === 0 ? go.stdout.split('\n') : []
  const minor = Number(/^go1\.(\d+)/.exec(version)?.[1] ?? 0)

  if (minor < MIN_GO_MINOR) {
    const found = version === '' ? 'none on the PATH' : version
    throw new Error(
      `building geth and Prysm takes Go 1.${MIN_GO_MINOR} or newer, found ${found}. Install it from https://go.dev/dl`,
    )
  }

  if (spawnSync(`${compiler} --version`, { shell: true }).status !== 0) {
    throw new Error(
      `building Prysm takes a C and C++ compiler, and Go does not find ${compiler}. On Debian: apt install build-essential`,
    )
  }
}

async function goInstall(args: readonly string[]): Promise<void> {
  const child = spawn('go', ['install', ...args], {
    cwd: INSTALL_DIR,
    env: { ...process.env, GOBIN: INSTALL_DIR },
    stdio: 'inherit',
  })
  const [code] = await once(child, 'exit')
  if (code !== 0) throw new Error(`go install ${args.join(' ')} ended with status ${code}`)
}

/** Builds geth and Prysm from their unchanged Go modules into `cache/clients`, unless they are there. */
export async function installClients(log: (line: string) => void): Promise<Programs> {
  const programs = {
    geth: join(INSTALL_DIR, 'geth'),
    beacon: join(INSTALL_DIR, 'beacon-chain'),
    validator: join(INSTALL_DIR, 'validator'),
  }
  if (Object.values(programs).every((path) => existsSync(path))) return programs
  assertToolchain()
  mkdirSync(INSTALL_DIR, { recursive: true })
  writeFileSync(join(INSTALL_DIR, 'go.mod'), PRYSM_GO_MOD)
  log(`building geth ${GETH_VERSION} (about 7 minutes of CPU, only this once)`)
  await goInstall([`github.com/ethereum/go-ethereum/cmd/geth@${GETH_VERSION}`])
  log(`building Prysm ${PRYSM_VERSION} (about 6 minutes of CPU, only this once)`)
  await goInstall(['-mod=mod', `${PRYSM_MODULE}/cmd/beacon-chain`, `${PRYSM_MODULE}/cmd/validator`])
  return programs
}
