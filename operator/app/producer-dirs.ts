import { readdirSync } from 'node:fs'
import { basename, join, relative } from 'node:path'
import type { Log } from '#common/log.ts'
import { closeToOthers, isPresent } from '../signer/files.ts'
import { SIGNER_DIR } from '../signer/open.ts'

/** The subdirectory that holds all producers after the first. */
export const PRODUCERS_DIR = 'producers'

/**
 * Returns the directory of the producer with this number, from 1. The first producer uses the data directory itself.
 */
export const getProducerDir = (dataDir: string, number: number): string =>
  number === 1 ? dataDir : join(dataDir, PRODUCERS_DIR, String(number))

/**
 * Returns the directories of all producers, by number. Those without keys are left out: their creation was interrupted.
 */
export function listProducerDirs(dataDir: string): readonly [string, ...string[]] {
  const producersDir = join(dataDir, PRODUCERS_DIR)
  const names = isPresent(producersDir) ? readdirSync(producersDir) : []
  const numbers = names.filter((name) => /^([2-9]|[1-9]\d+)$/.test(name)).map(Number)
  const dirs = numbers.sort((a, b) => a - b).map((number) => getProducerDir(dataDir, number))
  return [dataDir, ...dirs.filter((dir) => isPresent(join(dir, SIGNER_DIR)))]
}

/** The inverse of `getProducerDir`. */
export const getProducerNumber = (dataDir: string, dir: string): number => (dir === dataDir ? 1 : Number(basename(dir)))

export type CopyPaths = { readonly from: string; readonly to: string }

/** Pairs each producer's directory under `from` with its counterpart under `to`. */
export const mapProducerDirs = ({ from, to }: CopyPaths): readonly CopyPaths[] =>
  listProducerDirs(from).map((dir) => ({ from: dir, to: join(to, relative(from, dir)) }))

/**
 * Makes a data directory private again, and the directories of its keys, if other users can write to them.
 * @throws Like `closeToOthers`.
 */
export function protectDataDir(dataDir: string, log: Log): void {
  for (const dir of new Set([
    dataDir,
    join(dataDir, PRODUCERS_DIR),
    ...listProducerDirs(dataDir).flatMap((producerDir) => [producerDir, join(producerDir, SIGNER_DIR)]),
  ])) {
    if (closeToOthers(dir)) log.warn('a directory was accessible to other users, so its mode was set to 700', { dir })
  }
}
