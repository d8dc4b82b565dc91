const PUSH32 = 0x7f
const WORD = 32
/**
 * The length of the metadata that solc appends to runtime code: the compiler's version. Its last occurrence in the init
 * code marks the end of the runtime code.
 */
const METADATA_BYTES = 12

/**
 * Returns whether `code` is the runtime code that `initCode` deploys. Immutables are ignored: the compiler emits PUSH32
 * of zero for them, and the constructor fills in the values.
 * @param initCode With or without the constructor's arguments.
 */
export function matchesInitCode(code: Uint8Array, initCode: Uint8Array): boolean {
  if (code.length <= METADATA_BYTES) return false

  const metadataOffset = Buffer.from(initCode.buffer, initCode.byteOffset, initCode.byteLength).lastIndexOf(
    code.subarray(-METADATA_BYTES),
  )
  const start = metadataOffset + METADATA_BYTES - code.length
  if (metadataOffset < 0 || start < 0) return false

  for (let offset = 0; offset < code.length; offset++) {
    if (isPlaceholder(initCode, start + offset)) {
      if (code[offset] !== PUSH32) return false
      offset += WORD
    } else if (code[offset] !== initCode[start + offset]) return false
  }

  return true
}

function isPlaceholder(initCode: Uint8Array, at: number): boolean {
  if (initCode[at] !== PUSH32) return false

  const word = initCode.subarray(at + 1, at + 1 + WORD)
  return word.length === WORD && word.every((byte) => byte === 0)
}
