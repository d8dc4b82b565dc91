import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { runShell } from '#devnet/scenario/network/namespaces.ts'
import {
  type Endpoints,
  type Operator,
  type ProcessOverrides,
  startOperator,
  type Watchers,
} from '#devnet/scenario/operators.ts'
import type { Random } from '#test/support/simulation/random.ts'
import { TcpProxy } from '../support/processes/tcp-proxy.ts'
import { flood } from './connection-flood.ts'
import { getHost, getLauncher, getOuterHost, HUB, Links } from './links.ts'
import type { Fault, Kind } from './plan.ts'

/** An operator's process with the clients that it alone uses. */
type Seat = {
  readonly operator: Operator
  readonly network: Endpoints
  readonly overrides: ProcessOverrides
  readonly beacon: TcpProxy
  readonly execution: TcpProxy
  /** Brings the operator's HTTP port to 127.0.0.1 of this process. */
  readonly http: TcpProxy
  readonly clock: string
}

/** Returns the data folder of an operator. It is a small disk of its own, which ends with the run's namespace. */
export const getDiskPath = (producerId: number): string => `/dev/shm/disk-${producerId}`
const DISK_MB = 128
const getFillerPath = ({ operator }: Seat): string => join(getDiskPath(operator.producerId), 'ballast')

type Setting = { readonly watchers: Watchers; readonly random: Random; readonly faketime: string | undefined }

/** Starts operators behind proxies, namespaces and small disks, and injects faults into them. */
export class FaultInjector {
  readonly #setting: Setting
  readonly #links = new Links()
  readonly #seats = new Map<number, Seat>()
  readonly #floods = new Map<number, AbortController>()

  constructor(setting: Setting) {
    this.#setting = setting
  }

  async seat(operator: Operator, network: Endpoints): Promise<void> {
    const { producerId, p2pPort, httpPort, dataDir: folder } = operator
    const host = getHost(producerId)
    const beacon = new TcpProxy(network.beaconUrl, { host: HUB })
    const execution = new TcpProxy(network.executionUrl, { host: HUB })
    const http = new TcpProxy(`http://${host}:${httpPort}`, { port: httpPort })
    await Promise.all([beacon.plugIn(), execution.plugIn(), http.plugIn(), this.#links.open(producerId, p2pPort)])

    const disk = getDiskPath(producerId)
    runShell(`mkdir ${disk} && mount -t tmpfs -o size=${DISK_MB}m tmpfs ${disk} && cp -a '${folder}/.' ${disk}`)

    const clock = join(folder, 'clock')
    const seat: Seat = {
      operator,
      beacon,
      execution,
      http,
      clock,
      network: { ...network, beaconUrl: beacon.url, executionUrl: execution.url },
      overrides: {
        launcher: getLauncher(producerId),
        flags: [
          ...['--data-dir', disk],
          ...['--listen', `/ip4/${host}/tcp/${p2pPort}`, '--http-host', host],
          ...['--address', `/ip4/${getOuterHost(producerId)}/tcp/${p2pPort}`],
        ],
        env: this.#clockVariables(clock),
      },
    }
    this.#setClock(seat, 0)
    this.#seats.set(producerId, seat)
    this.#start(seat)
  }

  begin(fault: Fault): unknown {
    return this.#acts[fault.kind].begin(this.#getSeat(fault), fault)
  }

  end(fault: Fault): unknown {
    return this.#acts[fault.kind].end(this.#getSeat(fault), fault)
  }

  /** Releases everything but the processes. */
  async close(): Promise<void> {
    this.#links.close()
    for (const strangers of this.#floods.values()) strangers.abort()
    await Promise.all(
      [...this.#seats.values()].flatMap(({ beacon, execution, http }) => [
        beacon.unplug(),
        execution.unplug(),
        http.unplug(),
      ]),
    )
  }

  readonly #acts: Readonly<Record<Kind, Record<'begin' | 'end', (seat: Seat, fault: Fault) => unknown>>> = {
    killed: {
      begin: ({ operator }) => {
        operator.state = 'killed'
        operator.process?.signal('SIGKILL')
        return operator.process?.ended
      },
      end: (seat) => this.#start(seat),
    },
    stopped: {
      begin: async ({ operator }) => {
        operator.state = 'stopped'
        operator.process?.signal('SIGTERM')

        const status = await operator.process?.ended
        if (status !== 0) throw new Error(`${operator.name} ended with status ${status} after SIGTERM`)
      },
      end: (seat) => this.#start(seat),
    },
    'sent signals': {
      begin: ({ operator }) => {
        for (const signal of ['SIGUSR1', 'SIGHUP', 'SIGPIPE', 'SIGUSR2'] as const) operator.process?.signal(signal)
      },
      // Turns the log level "debug" off again.
      end: ({ operator }) => operator.process?.signal('SIGUSR2'),
    },
    'disk full': {
      // `cat` fails when no byte is left.
      begin: (seat) => runShell(`cat /dev/zero > ${getFillerPath(seat)} || true`),
      end: (seat) => rmSync(getFillerPath(seat)),
    },
    paused: {
      begin: ({ operator }) => operator.process?.signal('SIGSTOP'),
      end: ({ operator }) => operator.process?.signal('SIGCONT'),
    },
    'clock moved': {
      begin: (seat, { amount }) => this.#setClock(seat, amount),
      end: (seat) => this.#setClock(seat, 0),
    },
    'beacon node restarted': { begin: ({ beacon }) => beacon.unplug(), end: ({ beacon }) => beacon.plugIn() },
    'execution client restarted': {
      begin: ({ execution }) => execution.unplug(),
      end: ({ execution }) => execution.plugIn(),
    },
    'link cut': {
      begin: (_, { members }) => this.#links.cut(members),
      end: (_, { members }) => this.#links.heal(members),
    },
    'link slow': {
      begin: (_, { members, amount }) => this.#links.slow(members, amount),
      end: (_, { members }) => this.#links.slow(members, 0),
    },
    'flooded by strangers': {
      begin: ({ operator: { producerId, p2pPort: port } }) => {
        const strangers = new AbortController()
        this.#floods.set(producerId, strangers)
        void flood({ host: getHost(producerId), port }, this.#setting.random, strangers.signal)
      },
      end: ({ operator }) => this.#floods.get(operator.producerId)?.abort(),
    },
  }

  #getSeat({ members: [first = 0] }: Fault): Seat {
    const seat = this.#seats.get(first)
    if (seat === undefined) throw new Error(`no operator ${first}`)
    return seat
  }

  #start({ operator, network, overrides }: Seat): void {
    startOperator(operator, network, this.#setting.watchers, overrides)
  }

  /** The wall clock of the process follows a file. Its timers go on as before, as in a real machine. */
  #clockVariables(file: string): NodeJS.ProcessEnv {
    const { faketime } = this.#setting
    if (faketime === undefined) return {}
    return {
      LD_PRELOAD: faketime,
      FAKETIME_TIMESTAMP_FILE: file,
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    }
  }

  #setClock({ clock }: Pick<Seat, 'clock'>, seconds: number): void {
    writeFileSync(clock, `${seconds < 0 ? '' : '+'}${seconds}\n`)
  }
}
