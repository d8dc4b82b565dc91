import { readdirSync, readFileSync, statSync } from 'node:fs'

/** Milliseconds of a clock tick in /proc. */
const TICK_MS = 10

const textOf = (pid: number, file: string): string => readFileSync(`/proc/${pid}/${file}`, 'utf8')

/** Returns a process and its children. */
function familyOf(pid: number): readonly number[] {
  const statOf = (other: string): string => {
    try {
      return textOf(Number(other), 'stat')
    } catch {
      return ''
    }
  }
  const isChild = (other: string): boolean => statOf(other).split(') ')[1]?.split(' ')[1] === String(pid)
  return [pid, ...readdirSync('/proc').filter(isChild).map(Number)]
}

/** Returns the CPU time (ms) and the most memory (MB) of an operator and its signer, on Linux. */
export function usageOf(pid: number): { readonly cpuMs: number; readonly peakMb: number } {
  let [cpuMs, peakMb] = [0, 0]
  for (const one of familyOf(pid)) {
    const [user, system] = textOf(one, 'stat').split(') ')[1]?.split(' ').slice(11, 13) ?? []
    cpuMs += (Number(user) + Number(system)) * TICK_MS
    peakMb += Number(/VmHWM:\s+(\d+) kB/.exec(textOf(one, 'status'))?.[1]) / 1_024
  }
  return { cpuMs, peakMb }
}

/** Returns the sockets of a process: to peers, to its nodes, and those at which it listens. */
export function socketsOf(pid: number): number {
  const isSocket = (name: string): boolean => statSync(`/proc/${pid}/fd/${name}`, { throwIfNoEntry: false })?.isSocket() === true
  return readdirSync(`/proc/${pid}/fd`).filter(isSocket).length
}
