import { assertPortFree, reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'

export const LOCALHOST = '127.0.0.1'

export type Ports = { readonly rpc: number; readonly beacon: number; readonly page: number }

/** The ports that wallets, Hardhat and `openpools page` expect. */
export const DEFAULT_PORTS: Ports = { rpc: 8545, beacon: 5052, page: 8580 }

/** Port 0 stands for any free port. */
export const ANY_PORTS: Ports = { rpc: 0, beacon: 0, page: 0 }

/** Returns `preferred` if nothing listens on it at `host`, and otherwise a free port. 0 means any free port. */
export async function choosePort(preferred: number, host = LOCALHOST): Promise<number> {
  if (preferred !== 0 && (await isFree(preferred, host))) return preferred

  const [port = 0] = await reserveFreePorts({ host, count: 1 })
  return port
}

async function isFree(port: number, host: string): Promise<boolean> {
  try {
    await assertPortFree({ host, port, name: 'port' })
    return true
  } catch {
    return false
  }
}
