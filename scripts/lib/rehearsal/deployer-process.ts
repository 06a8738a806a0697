/** Runs the production deployer against the rehearsal hosts in a separate process, so that a rehearsal can kill it. */
import { text } from 'node:stream/consumers'
import type { Renderer } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { listServicePartRisks } from '../bundle/risks.ts'
import { listHostsWithManagedFiles, addRemovedNodes } from '../hosts/state/removals.ts'
import { runDeployment } from '../deploy/deploy.ts'
import type { DeployEvent } from '../hosts/event.ts'
import { parseKnownHosts } from '../ssh/known-hosts.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import { defaultDeployOptions } from '../engine/request.ts'
import { createFakeSecrets } from '../secrets/fake-secrets.ts'
import { wallClock } from '../clock.ts'
import { mergeSshRoutes } from '../ssh/routes.ts'
import { createSshConnector } from '../ssh/connector.ts'
import { createSoakShortener } from './shorten-soaks.ts'
import { declareUbuntuGuestsAsDebian } from './adapt-rendering.ts'
import { omitBackendQueries } from './omit-containers.ts'
import { startLineProcess } from './run-process.ts'

export interface RehearsalDeployOptions {
  /** The previous rendering, which has the hosts' previous SSH routes. */
  readonly previous: LabRendering
  readonly acceptKey?: readonly string[]
  readonly adopt: boolean
  readonly without: readonly string[]
  /** From this step on, the health watch after each step (the soak) runs in full. If absent, no soak is shortened. */
  readonly fullSoaksFrom?: number
}

/** The deployer's input. It is passed on standard input, so that no key appears in process arguments or on disk. */
export interface DeployerInput extends RehearsalDeployOptions {
  readonly target: LabRendering
  readonly commit: string | null
  readonly deployLast: readonly string[]
  readonly acceptOutage: readonly string[]
  /** The hosts on which a proxy's servers may be missing. */
  readonly incompleteHosts: readonly string[]
  readonly knownHosts: string
  readonly privateKey: string
  /** Secret values, keyed by "kind id". */
  readonly secrets: Readonly<Record<string, string>>
  /** Unique for every run. Contains only [a-z0-9]. */
  readonly token: string
}

export type DeployerMessage =
  | { readonly kind: 'event'; readonly event: DeployEvent }
  | { readonly kind: 'outcome'; readonly outcome: DeployOutcome; readonly shortened: readonly number[] }

export interface DeployerProcess {
  /** Null if the process was killed before it finished. */
  readonly outcome: Promise<DeployOutcome | null>
  /** After the process has finished, returns the steps whose soak was shortened. If absent, there are none. */
  readonly shortened?: () => readonly number[]
  kill(): void
  /** `freeze` suspends the process and `thaw` resumes it. */
  freeze(): void
  thaw(): void
}

/**
 * Starts `argv`, which must run `runRehearsalDeployFromStdin` on its standard input and output. `report` is called for
 * each event.
 */
export function startDeployerProcess(
  argv: readonly string[],
  request: DeployerInput,
  report: (event: DeployEvent) => void,
): DeployerProcess {
  const { child, lines, ended } = startLineProcess(argv, JSON.stringify(request))
  let result: Extract<DeployerMessage, { kind: 'outcome' }> | undefined
  lines.on('line', (line) => {
    const message = JSON.parse(line) as DeployerMessage
    if (message.kind === 'event') report(message.event)
    else result = message
  })
  return {
    outcome: ended.then(() => result?.outcome ?? null),
    shortened: () => result?.shortened ?? [],
    kill: () => void child.kill('SIGKILL'),
    freeze: () => void child.kill('SIGSTOP'),
    thaw: () => void child.kill('SIGCONT'),
  }
}

/** Runs in the child process. Reads a request from `input`, deploys it, and prints one JSON message per line. */
export async function runRehearsalDeployFromStdin(
  input: NodeJS.ReadableStream,
  print: (line: string) => void,
  renderers: readonly Renderer[],
): Promise<void> {
  const request = JSON.parse(await text(input)) as DeployerInput
  const send = (message: DeployerMessage) => print(`${JSON.stringify(message)}\n`)
  const previousRoutes = Object.fromEntries(Object.values(request.previous.hosts).map(({ host, way }) => [host, way]))
  const target = addRemovedNodes(declareUbuntuGuestsAsDebian(request.target), request.previous.hosts)
  const connect = createSshConnector({
    routes: mergeSshRoutes(target, previousRoutes),
    knownHosts: parseKnownHosts(request.knownHosts),
    identity: { privateKey: request.privateKey },
  })
  const soakShortener = createSoakShortener(wallClock, request.fullSoaksFrom ?? 0)
  const outcome = await runDeployment({
    ...defaultDeployOptions,
    target,
    renderers: omitBackendQueries(renderers, target, request.incompleteHosts),
    secrets: createFakeSecrets(new Map(Object.entries(request.secrets))),
    commit: request.commit,
    apply: true,
    acceptKey: request.acceptKey ?? [],
    adopt: request.adopt,
    without: request.without,
    previousRoutes,
    hostsWithManagedFiles: listHostsWithManagedFiles(request.previous.hosts),
    deployLast: request.deployLast,
    // Accept all risks, because rehearsal hosts have no deployment history that could show a risk to be harmless.
    acceptOutage: [...request.acceptOutage, ...listServicePartRisks(target).map(({ id }) => id)],
    acceptLoss: 'all',
    connect,
    clock: soakShortener.clock,
    report: (event) => {
      soakShortener.onEvent(event)
      send({ kind: 'event', event })
    },
    owner: 'rehearsal',
    run: 'rehearsal',
    token: request.token,
    leaseSeconds: 30,
  })
  send({ kind: 'outcome', outcome, shortened: soakShortener.shortened() })
}
