import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'

const readProcFile = (pid: number, file: string): string => readFileSync(`/proc/${pid}/${file}`, 'utf8')

/** Returns a process and its children. */
function listProcessTree(pid: number): readonly number[] {
  const getStat = (other: string): string => {
    try {
      return readProcFile(Number(other), 'stat')
    } catch {
      return ''
    }
  }

  const isChild = (other: string): boolean => getStat(other).split(') ')[1]?.split(' ')[1] === String(pid)
  return [pid, ...readdirSync('/proc').filter(isChild).map(Number)]
}

/**
 * Returns the most resident memory that an operator and its signer have had since the last call, in
 * MB. Each counts the pages of Node itself, although they share them.
 */
export function takePeaks(pid: number): { readonly operator: number; readonly signer: number } {
  const [operator = 0, signer = 0] = listProcessTree(pid).map((processId) => {
    const peak = Number(/VmHWM:\s+(\d+) kB/.exec(readProcFile(processId, 'status'))?.[1]) / 1_024
    // Sets the peak to the present size (proc_pid_clear_refs(5)).
    writeFileSync(`/proc/${processId}/clear_refs`, '5')
    return peak
  })
  return { operator, signer }
}

/** Returns the sockets of a process: to peers, to its nodes, and those at which it listens. */
export function countSockets(pid: number): number {
  const isSocket = (name: string): boolean =>
    statSync(`/proc/${pid}/fd/${name}`, { throwIfNoEntry: false })?.isSocket() === true
  return readdirSync(`/proc/${pid}/fd`).filter(isSocket).length
}
