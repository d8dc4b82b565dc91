type Target = { readonly url: URL; readonly headers: Readonly<Record<string, string>> }

/**
 * Returns the URL and the headers of a request. `fetch` takes no user and password in a URL, so
 * they go into a header (RFC 7617).
 */
export function toFetchTarget(endpoint: string): Target {
  const url = new URL(endpoint)
  const [user, password] = [url.username, url.password].map(percentDecode)
  url.username = ''
  url.password = ''
  if (user === '' && password === '') return { url, headers: {} }
  return { url, headers: { authorization: `Basic ${btoa(`${user}:${password}`)}` } }
}

/** Returns a URL that is safe to show: without its path, query and credentials, where providers put API keys. */
export const redactUrl = (endpoint: string): string => new URL(endpoint).origin

/** Matches a part of a URL that is too short or too plain for a secret, such as `v3` or `execution`. */
const ORDINARY_WORD = /^(.{0,7}|[a-z]{8,15})$/

/**
 * Removes the secrets of a node's URL from a text that the node or a proxy has sent, because error pages often repeat
 * the request. It removes the whole path and query, and also their single parts, in case the text has escaped the
 * separators. Call it before shortening the text.
 */
export function redactSecrets(text: string, endpoint: string): string {
  const { pathname, search, username, password } = new URL(endpoint)
  const basicAuth = toFetchTarget(endpoint).headers.authorization?.replace('Basic ', '') ?? ''
  const target = `${pathname}${search}`
  const parts = [...target.split(/[/?&=]/), ...target.split(/%[0-9a-f]{2}|[^\w-]/i), username].filter(
    (part) => !ORDINARY_WORD.test(part),
  )
  return [pathname.replace(/\/$/, ''), search, password, basicAuth, ...parts]
    .flatMap((secret) => [secret, percentDecode(secret), encodeURIComponent(secret)])
    .filter((secret) => secret.length > 3)
    .toSorted((a, b) => b.length - a.length)
    .reduce((redacted, secret) => redacted.replaceAll(secret, '…'), text)
}

/** Decodes a part of a URL into one character for each byte. A lone "%" stays. */
const percentDecode = (part: string): string =>
  part.replace(/%([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)))
