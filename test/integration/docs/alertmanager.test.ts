// The shipped settings in a real Alertmanager. A local server stands in for Telegram's Bot API.
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json } from 'node:stream/consumers'
import { it, type TestContext } from 'node:test'
import { until } from '#test/support/adapters/wait.ts'

/** Debian has its own name for the program. */
const PROGRAM = ['alertmanager', 'prometheus-alertmanager'].find((name) => !spawnSync(name, ['--version']).error)
/** Characters. */
const MAX_TELEGRAM_MESSAGE = 4_096

const RULES = readFileSync('docs/monitoring/alerts.yml', 'utf8')
  .split('- alert: ')
  .slice(1)
  .map((rule) => {
    const read = (field: RegExp): string => field.exec(rule)?.[1] ?? assert.fail(`${field} is missing in ${rule}`)
    return {
      labels: { alertname: read(/^(\w+)/), severity: read(/severity: (\w+)/), instance: '127.0.0.1:8645' },
      annotations: { summary: read(/summary: (.+)/), runbook: read(/runbook: (\S+)/) },
    }
  })

/** Serves `sendMessage`, and refuses what Telegram would. Returns its URL, and the messages that it has accepted. */
async function serveTelegram(test: TestContext) {
  const messages: string[] = []

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { text = '', chat_id: chat } = (await json(request)) as { text?: string; chat_id?: string }
    const isValid = request.url?.endsWith('/sendMessage') && text !== '' && text.length <= MAX_TELEGRAM_MESSAGE
    if (isValid) messages.push(text)
    response.statusCode = isValid ? 200 : 400
    response.end(JSON.stringify({ ok: isValid, result: { message_id: messages.length, chat: { id: Number(chat) } } }))
  }

  const server = createServer((request, response) => void answer(request, response).catch(() => response.destroy()))
  test.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, messages }
}

/** Starts Alertmanager with the shipped settings, but without their waits. Returns its URL. */
async function startAlertmanager(test: TestContext, telegramUrl: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-alertmanager-'))
  const settings = readFileSync('docs/monitoring/alertmanager.yml', 'utf8')
    .replace('https://api.telegram.org', telegramUrl)
    .replace(/(group_wait|group_interval): \w+/g, '$1: 1s')
  writeFileSync(join(folder, 'settings.yml'), settings)

  const flags = ['--config.file=settings.yml', '--storage.path=.', '--cluster.listen-address=']
  const child = spawn(String(PROGRAM), [...flags, '--web.listen-address=127.0.0.1:0'], { cwd: folder })
  const closed = once(child, 'close')
  test.after(async () => {
    child.kill('SIGKILL')
    await closed
    rmSync(folder, { recursive: true })
  })

  let log = ''
  child.stderr.on('data', (text) => (log += text))

  const findAddress = () => /Listening on" address=(\S+)/.exec(log)?.[1]
  await until('Alertmanager listens', () => child.exitCode !== null || findAddress() !== undefined)
  return `http://${findAddress() ?? assert.fail(log)}`
}

it('sends each of our alerts to the phone with its runbook, and says when it is resolved', {
  skip: PROGRAM === undefined && 'there is no Alertmanager here: install the package "prometheus-alertmanager"',
}, async (test) => {
  const { url, messages } = await serveTelegram(test)
  const alertmanager = await startAlertmanager(test, url)
  // A large operator can have one alert for each of its pools.
  const alerts = RULES.flatMap(({ labels, annotations }) =>
    Array.from({ length: 80 }, (_, pool) => ({ labels: { ...labels, pool: String(pool) }, annotations })),
  )

  async function post(times: object): Promise<void> {
    const body = JSON.stringify(alerts.map((alert) => ({ ...alert, ...times })))
    const headers = { 'content-type': 'application/json' }
    assert.equal((await fetch(`${alertmanager}/api/v2/alerts`, { method: 'POST', headers, body })).status, 200)
  }

  const hasMessage = (...parts: readonly string[]) =>
    messages.some((text) => parts.every((part) => `${text}\n`.includes(part)))

  await post({})

  for (const { labels, annotations } of RULES) {
    const parts = [`: ${labels.alertname}\n`, annotations.summary, `#${annotations.runbook}\n`, 'first 5 of 80']
    await until(`a message about ${labels.alertname}`, () => hasMessage(...parts))
  }

  test.diagnostic(messages[0] ?? '')
  await post({ endsAt: new Date().toISOString() })
  for (const { labels } of RULES)
    await until(`the end of ${labels.alertname}`, () => hasMessage(`Resolved: ${labels.alertname}\n`))
})
