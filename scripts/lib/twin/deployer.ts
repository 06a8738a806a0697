/** The deployer of a twin: the one that serves production, in a process of its own, so that it can be killed like one. */
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import type { Renderer } from '../../../renderers/renderer.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { risksOf } from '../bundle/risks.ts'
import { holdersIn, withDeparting } from '../deployment/state/departing.ts'
import { deploy } from '../deployment/deploy.ts'
import type { Event } from '../deployment/event.ts'
import { parseKnownHosts } from '../deployment/ssh/known-hosts.ts'
import type { Outcome } from '../deployment/outcome.ts'
import { noExceptions } from '../deployment/request.ts'
import { standInSecrets } from '../deployment/secrets/secrets.ts'
import { wallClock } from '../deployment/wall-clock.ts'
import { waysTo } from '../deployment/ssh/addresses.ts'
import { connector } from '../deployment/ssh/connector.ts'
import { soaksOf } from './soaks.ts'

/** What a deployer is told, on its standard input: no key of it is in a process's arguments or on a disk. */
export interface Order {
  readonly target: Rendering
  /** What the hosts were reached by before. */
  readonly former: Rendering
  readonly commit: string | null
  readonly last: readonly string[]
  readonly acceptOutage: readonly string[]
  readonly acceptKey?: readonly string[]
  readonly adopt: boolean
  readonly without: readonly string[]
  readonly knownHosts: string
  readonly privateKey: string
  /** By "kind id". */
  readonly secrets: Readonly<Record<string, string>>
  /** [a-z0-9], new for every run. */
  readonly token: string
  /** From this step on every soak is as long as on real hosts. Absent: all are. */
  readonly fullSoaksFrom?: number
}

export type Word =
  | { readonly kind: 'event'; readonly event: Event }
  | { readonly kind: 'outcome'; readonly outcome: Outcome; readonly shortened: readonly number[] }

export interface DeployerRun {
  /** Null where it was killed before it came to an end. */
  readonly outcome: Promise<Outcome | null>
  /** Once it has come to its end: the steps whose soak was shorter than on real hosts. Absent: there are none. */
  readonly shortened?: () => readonly number[]
  kill(): void
  /** Stops it in its tracks, and lets it go on. */
  freeze(): void
  thaw(): void
}

/** Starts `argv`, whose standard input and output are as `followOrder` wants them. `report` is called as things happen. */
export function startDeployer(argv: readonly string[], order: Order, report: (event: Event) => void): DeployerRun {
  const [program = '', ...args] = argv
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  child.stdin.on('error', () => child.stdin.destroy())
  child.stdin.end(JSON.stringify(order))
  let last: Outcome | null = null
  let shortened: readonly number[] = []
  const lines = createInterface({ input: child.stdout })
  lines.on('line', (line) => {
    const word = JSON.parse(line) as Word
    if (word.kind === 'event') report(word.event)
    else [last, shortened] = [word.outcome, word.shortened]
  })
  const read = new Promise<void>((resolve) => lines.once('close', () => resolve()))
  const gone = new Promise<void>((resolve, reject) => {
    child.once('close', () => resolve())
    child.once('error', reject)
  })
  return {
    outcome: Promise.all([read, gone]).then(() => last),
    shortened: () => shortened,
    kill: () => void child.kill('SIGKILL'),
    freeze: () => void child.kill('SIGSTOP'),
    thaw: () => void child.kill('SIGCONT'),
  }
}

/** The other end: deploys as the order on `input` says, and tells of it line by line. */
export async function followOrder(
  input: NodeJS.ReadableStream,
  say: (line: string) => void,
  renderers: readonly Renderer[],
): Promise<void> {
  const order = JSON.parse(await text(input)) as Order
  const tell = (word: Word) => say(`${JSON.stringify(word)}\n`)
  const former = Object.fromEntries(Object.values(order.former.hosts).map(({ host, way }) => [host, way]))
  const target = withDeparting(order.target, order.former.hosts)
  const connect = connector({
    ways: waysTo(target, former),
    knownHosts: parseKnownHosts(order.knownHosts),
    identity: { privateKey: order.privateKey },
  })
  const soaks = soaksOf(wallClock, order.fullSoaksFrom ?? 0)
  const outcome = await deploy({
    ...noExceptions,
    target,
    renderers,
    secrets: standInSecrets(new Map(Object.entries(order.secrets))),
    commit: order.commit,
    apply: true,
    acceptKey: order.acceptKey ?? [],
    adopt: order.adopt,
    without: order.without,
    formerWays: former,
    holding: holdersIn(order.former.hosts),
    last: order.last,
    // Copies have no past to show.
    acceptOutage: [...order.acceptOutage, ...risksOf(target).map(({ id }) => id)],
    acceptLoss: 'all',
    connect,
    clock: soaks.clock,
    report: (event) => {
      soaks.hear(event)
      tell({ kind: 'event', event })
    },
    owner: 'rehearsal',
    run: 'rehearsal',
    token: order.token,
    leaseSeconds: 30,
  })
  tell({ kind: 'outcome', outcome, shortened: soaks.shortened() })
}
