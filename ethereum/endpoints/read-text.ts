/** More characters than any answer has. A client's logs of 2,000 blocks take some megabytes. */
const MOST_CHARACTERS = 2 ** 28

/** Returns the body of an answer as text. Throws if it is too long, or if the connection breaks. */
export async function readText(response: Response, most = MOST_CHARACTERS): Promise<string> {
  const decoder = new TextDecoder()
  const parts: string[] = []
  let length = 0
  for await (const chunk of response.body ?? []) {
    const part = decoder.decode(chunk, { stream: true })
    length += part.length
    if (length > most) throw new Error(`expected an answer of at most ${most} characters, it goes on`)
    parts.push(part)
  }
  return [...parts, decoder.decode()].join('')
}
