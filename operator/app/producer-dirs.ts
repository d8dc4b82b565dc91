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

/** Returns the numbers of the folders in `PRODUCERS_DIR`, in ascending order. */
function listFolderNumbers(dataDir: string): readonly number[] {
  const producersDir = join(dataDir, PRODUCERS_DIR)
  const names = isPresent(producersDir) ? readdirSync(producersDir) : []
  const numbers = names.filter((name) => /^([2-9]|[1-9]\d+)$/.test(name)).map(Number)
  return numbers.sort((a, b) => a - b)
}

const hasKeys = (dir: string): boolean => isPresent(join(dir, SIGNER_DIR))

/**
 * Returns the directories of all producers, by number. Those without keys are left out: their creation was interrupted.
 */
export function listProducerDirs(dataDir: string): readonly [string, ...string[]] {
  const dirs = listFolderNumbers(dataDir).map((number) => getProducerDir(dataDir, number))
  return [dataDir, ...dirs.filter(hasKeys)]
}

/**
 * Returns the gaps among the producers' numbers, each as its first and last number: a folder without keys, or folders
 * that are missing before a later one. Nothing shows that the last folder is missing.
 */
export function listProducerGaps(dataDir: string): readonly (readonly [first: number, last: number])[] {
  return listFolderNumbers(dataDir).flatMap((number, index, numbers) => {
    const first = (numbers[index - 1] ?? 1) + 1
    const last = hasKeys(getProducerDir(dataDir, number)) ? number - 1 : number
    return first > last ? [] : [[first, last] as const]
  })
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
