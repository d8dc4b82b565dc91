// A model of what a disk holds after a power cut. Import it before the code under test, which may bind `fsync` when it
// is loaded.
import fs from 'node:fs'
import { open } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'

/** The files of a directory by their relative paths. A subdirectory has null. */
export type DiskImage = ReadonlyMap<string, Buffer | null>
type Entries = ReadonlyMap<string, number>
/** An inode. Its descriptor stays open, so that it can be read after an unlink, and its number is not used again. */
type Inode = { readonly descriptor: number; path: string; synced: Buffer | Entries }

/** SQLite syncs its files in native code, which this model cannot see. They count as always synced. */
const SQLITE_FILE = /\.sqlite/

let onSync: ((descriptor: number) => void) | undefined
const { fsync, fsyncSync } = fs
Object.assign(fs, {
  fsync(descriptor: number, done: fs.NoParamCallback) {
    onSync?.(descriptor)
    fsync(descriptor, done)
  },
  fsyncSync(descriptor: number) {
    onSync?.(descriptor)
    fsyncSync(descriptor)
  },
})
syncBuiltinESMExports()

const handle = await open(import.meta.filename)
const handlePrototype = Object.getPrototypeOf(handle)
const { sync } = handlePrototype
await handle.close()

handlePrototype.sync = function (this: typeof handle) {
  onSync?.(this.fd)
  return sync.call(this)
}

/**
 * Follows one directory. POSIX promises only that a file's content is on disk after its `fsync`, and a directory's
 * entries after that directory's `fsync`. Anything else may or may not have reached the disk.
 */
class Disk {
  readonly #inodes = new Map<number, Inode>()
  readonly #root: number

  constructor(directory: string) {
    this.#root = this.#track(directory)
    for (const inode of this.#inodes.values()) inode.synced = this.#read(inode)
  }

  /** Finds the present files. What is new has no synced content yet. */
  #track(path: string): number {
    const stats = fs.statSync(path)
    const inode = this.#inodes.get(stats.ino) ?? {
      descriptor: fs.openSync(path, 'r'),
      path,
      synced: stats.isDirectory() ? new Map() : Buffer.alloc(0),
    }
    this.#inodes.set(stats.ino, Object.assign(inode, { path }))

    for (const name of stats.isDirectory() ? fs.readdirSync(path) : []) {
      const number = this.#track(join(path, name))
      if (SQLITE_FILE.test(name)) inode.synced = new Map([...(inode.synced as Entries), [name, number]])
    }

    return stats.ino
  }

  #get(number: number): Inode {
    return this.#inodes.get(number) as Inode
  }

  #read({ descriptor, path, synced }: Inode): Buffer | Entries {
    if (!Buffer.isBuffer(synced))
      return new Map(fs.readdirSync(path).map((name) => [name, fs.statSync(join(path, name)).ino]))

    const content = Buffer.alloc(fs.fstatSync(descriptor).size)
    fs.readSync(descriptor, content, { position: 0 })
    return content
  }

  /** Returns what a power cut could leave now: only what was synced, also the new names, or everything. */
  listImages(): readonly [synced: DiskImage, withNames: DiskImage, everything: DiskImage] {
    this.#track(this.#get(this.#root).path)

    const createImage = (hasNames: boolean, hasContents: boolean): DiskImage => {
      const image = new Map<string, Buffer | null>()

      const add = (path: string, inode: Inode): void => {
        const isPresent = Buffer.isBuffer(inode.synced) ? hasContents || SQLITE_FILE.test(path) : hasNames
        const content = isPresent ? this.#read(inode) : inode.synced
        image.set(path, Buffer.isBuffer(content) ? content : null)
        if (!Buffer.isBuffer(content)) for (const [name, number] of content) add(join(path, name), this.#get(number))
      }

      add('.', this.#get(this.#root))
      return image
    }

    return [createImage(false, false), createImage(true, false), createImage(true, true)]
  }

  sync(descriptor: number): void {
    const inode = this.#inodes.get(fs.fstatSync(descriptor).ino)
    if (inode !== undefined) inode.synced = this.#read(inode)
  }

  /** Returns the last path and the synced content of each file. `isRemoved` if it has no name any more. */
  listFiles() {
    return [...this.#inodes.values()].flatMap(({ descriptor, path, synced }) =>
      Buffer.isBuffer(synced) ? [{ path, synced, isRemoved: fs.fstatSync(descriptor).nlink === 0 }] : [],
    )
  }

  close(): void {
    for (const { descriptor } of this.#inodes.values()) fs.closeSync(descriptor)
  }
}

export type PowerCuts = {
  /** What a cut during the work could leave. */
  readonly during: readonly DiskImage[]
  /** What is sure to be on the disk once the work has returned. */
  readonly after: DiskImage
  /** The files from before the work that it has removed or replaced, and whether it overwrote them on the disk first. */
  readonly removed: readonly { readonly path: string; readonly isOverwritten: boolean }[]
}

/** Runs work that writes below a directory, and records what a power cut at each of its steps could leave. */
export async function recordPowerCuts(directory: string, work: () => unknown): Promise<PowerCuts> {
  const disk = new Disk(directory)
  const before = disk.listFiles()
  const during: DiskImage[] = []

  onSync = (descriptor) => {
    during.push(...disk.listImages())
    disk.sync(descriptor)
  }

  try {
    await work()

    const [after, ...others] = disk.listImages()
    const files = disk.listFiles()
    const removed = before.flatMap(({ path, synced: old }, at) => {
      const { synced, isRemoved } = files[at] as (typeof files)[number]
      // A shorter file only frees its blocks. Random bytes match the old ones in one place of 256.
      const isOverwritten =
        synced.length >= old.length && old.filter((byte, i) => byte === synced[i]).length < old.length / 4
      return isRemoved ? [{ path, isOverwritten }] : []
    })
    return { during: [...during, ...others], after, removed }
  } finally {
    onSync = undefined
    disk.close()
  }
}

/** Writes an image into an empty directory. */
export function writeImage(directory: string, image: DiskImage): void {
  for (const [path, content] of image) {
    if (content === null) fs.mkdirSync(join(directory, path), { recursive: true })
    else fs.writeFileSync(join(directory, path), content, { mode: 0o600 })
  }
}
