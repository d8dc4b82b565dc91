const SPINNER = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'] as const
const REFRESH_MS = 100
const NON_TTY_INTERVAL_MS = 15_000
const NAME_WIDTH = 40
/** As wide as the clock at the start of a line. */
const INDENT = ' '.repeat(7)

/** A stage, and the number of epochs that it usually takes. */
export type PlannedStage = { readonly name: string; readonly epochs: number }

type Output = {
  readonly isTTY?: boolean
  readonly columns?: number
  readonly rows?: number
  write(text: string): unknown
}

function formatClock(ms: number): string {
  const seconds = Math.floor(ms / 1000)
  return `${String(Math.floor(seconds / 60)).padStart(2, '0')}:${String(seconds % 60).padStart(2, '0')}`
}

const withoutCounts = (status: string): string => status.replaceAll(/[\d.]+( slots?)?/g, '')

/**
 * Prints the scenario's progress: one line for each finished stage, and below them what the current stage waits for,
 * the time left and the stages to come. In a terminal that part is redrawn in place. Elsewhere the stages are listed
 * once, and the status is appended when it changes.
 */
export class Screen {
  readonly #output: Output
  readonly #epochMs: number
  readonly #start = Date.now()
  readonly #upcoming: PlannedStage[]
  #stage: PlannedStage = { name: '', epochs: 0 }
  #stageStart = 0
  #status = ''
  #printed = { status: '', at: 0 }
  /** Lines at the bottom of the terminal that the next output replaces. */
  #liveLines = 0
  #timer: NodeJS.Timeout | undefined
  #statusSuffix: () => string = () => ''

  constructor(output: Output, plan: readonly PlannedStage[], epochMs: number) {
    this.#output = output
    this.#upcoming = [...plan]
    this.#epochMs = epochMs
  }

  /** Prints the length of the story, and its stages unless a terminal shows them all the time. */
  introduce(): void {
    this.line(`${this.#upcoming.length} stages, ${this.#formatTimeLeft()}`)
    if (!this.#output.isTTY) for (const line of this.#listUpcoming()) this.line(line)
    this.line('operators: ● running  ○ registered  ✗ killed  ◌ stopped\n')
  }

  /** Begins the next stage of the plan. */
  begin(): void {
    this.#stage = this.#upcoming.shift() ?? this.#stage
    this.#stageStart = Date.now()
    this.#status = ''
    this.#printed = { status: '', at: Date.now() }
    if (!this.#output.isTTY) this.line(this.#formatStage('…', this.#formatTimeLeft()))
    this.#timer = setInterval(() => (this.#output.isTTY ? this.#redraw() : this.#appendStatus()), REFRESH_MS)
  }

  /** Shows this text with each status: the operators' states and the chain's head. */
  showStatusLine(getSuffix: () => string): void {
    this.#statusSuffix = getSuffix
  }

  /** Sets the current stage's status. */
  status(text: string): void {
    this.#status = text
  }

  /** The current stage's last status. */
  get lastStatus(): string {
    return this.#status
  }

  done(summary: string, details: readonly string[] = []): void {
    this.stop(this.#formatStage('✓', summary))
    for (const detail of details) this.note(detail)
  }

  failed(reason: string): void {
    this.stop(this.#formatStage('✗', reason))
  }

  /** Stops showing the status, and prints a final message. */
  stop(text: string): void {
    clearInterval(this.#timer)
    this.line(text)
  }

  /** Prints an event that belongs to no stage. */
  announce(text: string): void {
    this.line(`${formatClock(Date.now() - this.#start)}  ! ${text}`)
  }

  /** Prints an indented line. It has no clock, so that a command in it can be pasted. */
  note(text: string): void {
    this.line(`${INDENT}  ${text}`)
  }

  line(text: string): void {
    const erase = this.#liveLines === 0 ? '' : `\r\x1b[${this.#liveLines}A\x1b[J`
    this.#liveLines = 0
    this.#output.write(`${erase}${text}\n`)
  }

  #formatStage(symbol: string, text: string): string {
    return `${formatClock(Date.now() - this.#start)}  ${symbol} ${this.#stage.name.padEnd(NAME_WIDTH)}  ${text}`
  }

  #formatTimeLeft(): string {
    // A stage that takes longer than usual is still not over.
    const currentMs = Math.max(this.#epochMs, this.#stageStart + this.#stage.epochs * this.#epochMs - Date.now())
    const totalMs = this.#upcoming.reduce((sum, { epochs }) => sum + epochs * this.#epochMs, currentMs)
    return `about ${formatClock(totalMs)} left`
  }

  #listUpcoming(): readonly string[] {
    return this.#upcoming.map(({ name }) => `${INDENT}· ${name}`)
  }

  #redraw(): void {
    const spinner = SPINNER[Math.floor(Date.now() / REFRESH_MS) % SPINNER.length] ?? ''
    const lines = [
      this.#formatStage(spinner, this.#formatTimeLeft()),
      `${INDENT}  ${this.#status}`,
      `${INDENT}  ${this.#statusSuffix()}`,
      ...this.#listUpcoming(),
    ]
    // A line that wraps or scrolls off the screen could not be erased. Some terminals report a size of 0.
    const visible = lines
      .slice(0, Math.ceil((this.#output.rows || 24) / 2))
      .map((line) => line.slice(0, (this.#output.columns || 80) - 1))
    this.line(visible.join('\n'))
    this.#liveLines = visible.length
  }

  #appendStatus(): void {
    const isNew = withoutCounts(this.#status) !== withoutCounts(this.#printed.status)
    if (!isNew && Date.now() - this.#printed.at < NON_TTY_INTERVAL_MS) return
    this.#printed = { status: this.#status, at: Date.now() }
    this.line(`${formatClock(Date.now() - this.#start)}    ${this.#status}  ${this.#statusSuffix()}`)
  }
}
