import { unescape as decoded } from 'node:querystring'

type Target = { readonly url: URL; readonly headers: Readonly<Record<string, string>> }

/**
 * Returns the URL and the headers of a request. `fetch` takes no user and password in a URL, so
 * they go into a header (RFC 7617).
 */
export function targetOf(endpoint: string): Target {
  const url = new URL(endpoint)
  const [user, password] = [url.username, url.password].map((part) => decoded(part))
  url.username = ''
  url.password = ''
  if (user === '' && password === '') return { url, headers: {} }
  return { url, headers: { authorization: `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}` } }
}

/** Returns a URL for people to read, without its path, query and user. Providers put keys there. */
export const shownUrl = (endpoint: string): string => new URL(endpoint).origin
