import { keccak256 } from 'ethers/crypto'
import { createKeccak } from 'hash-wasm'

// In WebAssembly a hash takes a tenth of the time. ethers uses this hasher too.
const hasher = await createKeccak(256)
keccak256.register((data) => hasher.init().update(data).digest('binary'))

export { keccak256 }
