/** Far more than any honest response has. The logs of 2,000 blocks take some megabytes. */
const MAX_CHARACTERS = 2 ** 28

/**
 * Returns the body of an answer as text.
 * @throws RangeError if it is too long, or another error if the connection breaks.
 */
export async function readText(response: Response, maxCharacters = MAX_CHARACTERS): Promise<string> {
  const decoder = new TextDecoder()
  const parts: string[] = []
  let length = 0
  // Not every browser can iterate over a stream.
  const reader = response.body?.getReader()

  for (let chunk = await reader?.read(); chunk?.done === false; chunk = await reader?.read()) {
    const part = decoder.decode(chunk.value, { stream: true })
    length += part.length

    if (length > maxCharacters) {
      await reader?.cancel()
      throw new RangeError(`the response is longer than the limit of ${maxCharacters} characters`)
    }

    parts.push(part)
  }

  return [...parts, decoder.decode()].join('')
}
