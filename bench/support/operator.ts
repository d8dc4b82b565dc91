import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Address, ProducerId } from '#common/ids.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { bindToNetwork } from '#operator/adapters/chain/network-store.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { STATE_FILE } from '#operator/app/config.ts'
import { openPeerIdentity } from '#operator/signer/keys/peer-identity.ts'

const HOST = '127.0.0.1'
const PASSWORD = 'a password of the bench'

/** The data directory and the password file of the operator that a bench measures, in a temporary folder. */
export class OperatorFiles {
  readonly folder = mkdtempSync(join(tmpdir(), 'open-pools-bench-'))
  readonly dataDir = join(this.folder, 'operator')
  readonly passwordFile = join(this.folder, 'password')
  readonly password = PASSWORD

  constructor() {
    mkdirSync(this.dataDir)
    writeFileSync(this.passwordFile, PASSWORD, { mode: 0o600 })
  }

  /** Binds the directory as if an operator had run on it before, because a simulated client has no code to verify. */
  bind(chainId: number, registry: Address): void {
    const store = openStore(join(this.dataDir, STATE_FILE))
    bindToNetwork(store, { chainId: String(chainId), registry })
    store.close()
  }

  /** Reserves the operator's ports. Returns them, and what each of its producers would register. */
  async reserveAddress(keys: readonly { readonly operator: Address }[], producers: readonly ProducerId[]) {
    const [port = 0, httpPort = 0] = await reserveFreePorts({ host: HOST, count: 2 })
    const listen = `/ip4/${HOST}/tcp/${port}`
    const seed = openPeerIdentity({ dataDir: this.dataDir, password: PASSWORD })
    const ownCards = await Promise.all(
      keys.map(async ({ operator }, index) => ({
        producer: producers[index] as ProducerId,
        operator,
        address: await createPeerAddress({ address: listen, seed, operator }),
      })),
    )
    return { listen, httpPort, ownCards }
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}
