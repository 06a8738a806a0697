/** A lab on embedded nodes, and a deployer that is set up for it. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Act, Renderer } from '../../renderers/renderer.ts'
import type { Secrets } from '../../scripts/lib/bundle/fill.ts'
import type { Rendering } from '../../scripts/lib/bundle/rendering.ts'
import { deploy } from '../../scripts/lib/deployment/deploy.ts'
import type { Event } from '../../scripts/lib/deployment/event.ts'
import { parseKnownHosts } from '../../scripts/lib/deployment/ssh/known-hosts.ts'
import type { Outcome } from '../../scripts/lib/deployment/outcome.ts'
import type { Connect, ConnectOptions } from '../../scripts/lib/deployment/ssh/remote.ts'
import { noExceptions, type DeployRequest } from '../../scripts/lib/deployment/request.ts'
import { quickSecrets } from '../quick-secrets.ts'
import { startEmbeddedLab, type EmbeddedLab, type EmbeddedLabOptions } from '../../scripts/lib/twin/embedded/lab.ts'
import { memoryFolder } from '../memory-folder.ts'
import { removeHosts } from './remove-hosts.ts'
import { assertNothingToDo, isChecked } from './second-run.ts'
import { connector } from '../../scripts/lib/deployment/ssh/connector.ts'

export interface Bench {
  readonly lab: EmbeddedLab
  readonly secrets: Secrets
  readonly connect: Connect
  /** Gives a host that does not answer up sooner. Milliseconds. */
  connectWithin(ms: number): Connect
  readonly events: Event[]
  /** Throws if a run ends with 0 and leaves something to do (second-run.ts). */
  deploy(target: Rendering, more?: Partial<DeployRequest>): Promise<Outcome>
  close(): Promise<void>
}

export interface Start {
  /** The hosts are set up already, by somebody else. */
  readonly configured?: boolean
  /** Where hosts could be let in besides. */
  readonly besides?: EmbeddedLabOptions['besides']
  /** How nodes with Proxmox VE are found. */
  readonly proxmox?: EmbeddedLabOptions['proxmox']
  /** Guests that do not exist yet. */
  readonly unmade?: EmbeddedLabOptions['unmade']
  /** Hosts that were here before, switched off: their folders are copied. */
  readonly like?: string
}

/** What the planned steps tell units that run already. */
export function disturbances({ events }: Bench): readonly Act[] {
  return events
    .flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
    .flatMap(({ writes }) => writes.flatMap((write) => write.acts))
    .filter((act) => 'unit' in act && act.do !== 'enable' && act.do !== 'start')
}

let runs = 0

/** Starts bare hosts for the rendering; `pace`: how much faster than a wall clock they and the deployer live. */
export async function startBench(
  rendering: Rendering,
  pace: number,
  registry: readonly Renderer[],
  {
    configured = false,
    besides = {},
    like,
    proxmox,
    unmade,
    ...patience
  }: Pick<ConnectOptions, 'connectMs' | 'keepaliveMs'> & Start = {},
): Promise<Bench> {
  const folder = memoryFolder('quorate-deployment-')
  if (like !== undefined) execFileSync('cp', ['-a', `${like}/.`, folder])
  const secrets = quickSecrets()
  const lab = await startEmbeddedLab({
    rendering,
    folder,
    pace,
    besides,
    ...(configured ? { configured: secrets } : {}),
    ...(proxmox === undefined ? {} : { proxmox }),
    ...(unmade === undefined ? {} : { unmade }),
  })
  const ways = Object.fromEntries(Object.values(rendering.hosts).map(({ host, way }) => [host, way]))
  const identity = { privateKey: lab.privateKey }
  const knownHosts = parseKnownHosts(lab.knownHosts)
  const connected = (more: Pick<ConnectOptions, 'connectMs'>) =>
    connector({ ways, knownHosts, identity, dial: lab.dial, ...patience, ...more })
  const connect = connected({})
  const events: Event[] = []
  return {
    lab,
    secrets,
    connect,
    connectWithin: (connectMs) => connected({ connectMs }),
    events,
    async deploy(target, more = {}) {
      const request: DeployRequest = {
        target,
        renderers: registry,
        secrets,
        commit: 'a'.repeat(40),
        apply: true,
        ...noExceptions,
        last: [],
        formerWays: ways,
        connect,
        clock: lab.clock,
        report: (event) => void events.push(event),
        owner: 'test',
        run: 'by hand',
        token: `t${(runs += 1)}`,
        ...more,
      }
      const outcome = await deploy(request)
      // Without the faults that a test has put between the deployer and the hosts.
      if (outcome.exit === 0 && isChecked(request)) await assertNothingToDo({ ...request, connect })
      return outcome
    },
    async close() {
      await lab.close('for good')
      removeHosts(folder)
    },
  }
}

/** By what was deployed: the folder of hosts that got it and were switched off. */
const deployedOnce = new Map<string, Promise<string>>()

/**
 * Starts hosts that hold `rendering`, which has no secrets, and were switched off and on since. The first deployment, which takes longer than most
 * of what is tested after it, is carried out once in this process, and its hosts are copied. `first`: what they hold instead, where more is to come.
 */
export async function startDeployed(
  rendering: Rendering,
  pace: number,
  registry: readonly Renderer[],
  { first = rendering, ...more }: Pick<Start, 'proxmox'> & { readonly first?: Rendering } = {},
): Promise<Bench> {
  const what = JSON.stringify([rendering, first, more])
  const known = deployedOnce.get(what) ?? deployOnce(rendering, registry, first, more)
  deployedOnce.set(what, known)
  return startBench(rendering, pace, registry, { ...more, like: await known })
}

async function deployOnce(
  rendering: Rendering,
  registry: readonly Renderer[],
  first: Rendering,
  more: Pick<Start, 'proxmox'>,
): Promise<string> {
  // Slower than most, for many tests depend on it.
  const bench = await startBench(rendering, 10, registry, more)
  const folder = dirname(bench.lab.folder(Object.keys(rendering.hosts)[0] ?? ''))
  process.once('exit', () => removeHosts(folder))
  const { exit, failure } = await bench.deploy(first)
  await bench.lab.close()
  if (exit !== 0) throw new Error(`the first deployment failed: ${JSON.stringify(failure)}`)
  return folder
}

/** Where a host's file is on this machine; without a path, the one file of the small lab. */
export const fileOf = ({ lab }: Bench, host: string, path = '/etc/web/web.conf') => join(lab.folder(host), path)

export const read = (bench: Bench, host: string, path?: string) => readFileSync(fileOf(bench, host, path), 'utf8')
