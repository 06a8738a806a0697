/** A lab of simulated hosts, and a deployer configured for it. */
import { execFileSync } from 'node:child_process'
import { readFileSync, mkdirSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { HostAction, Renderer } from '../../renderers/renderer.ts'
import type { SecretValueProvider } from '../../scripts/lib/bundle/fill-placeholders.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { runDeployment } from '../../scripts/lib/deploy/deploy.ts'
import type { DeployEvent } from '../../scripts/lib/hosts/event.ts'
import type { DeployOutcome } from '../../scripts/lib/engine/outcome.ts'
import type { SshHostConnector, SshConnectOptions } from '../../scripts/lib/ssh/remote.ts'
import type { DeployRequest } from '../../scripts/lib/engine/request.ts'
import { startSimulatedLab, type SimulatedLab, type SimulatedLabOptions } from '../../scripts/lib/simulator/lab.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { cachedFakeSecrets } from '../quick-secrets.ts'
import { createMemoryFolder } from '../memory-folder.ts'
import { isExhaustiveRun } from '../tools/cases.ts'
import { omitUndefined } from '../../renderers/shared/collections.ts'
import { createSimulatedDeployer } from '../../scripts/lib/simulator/deployer.ts'
import { removeHostFolders } from './remove-hosts.ts'

export interface TestBench {
  readonly lab: SimulatedLab
  readonly secrets: SecretValueProvider
  readonly connect: SshHostConnector
  /** Connects with a shorter timeout, in milliseconds. */
  connectWithin(ms: number): SshHostConnector
  readonly events: DeployEvent[]
  /** Throws if a run exits with 0 but leaves work undone. */
  deploy(target: LabRendering, more?: Partial<DeployRequest>): Promise<DeployOutcome>
  /** Without that check, for a fault that rightly leaves a lease or drift behind. */
  deployOnce(target: LabRendering, more: Partial<DeployRequest>): Promise<DeployOutcome>
  close(): Promise<void>
}

export interface TestBenchOptions {
  /** The hosts are already configured, but not by quorate. */
  readonly configured?: boolean
  /** Additional SSH endpoints that hosts could listen on. */
  readonly extraEndpoints?: SimulatedLabOptions['extraEndpoints']
  /** The initial state of Proxmox VE nodes. */
  readonly proxmox?: SimulatedLabOptions['proxmox']
  /** Guests that do not exist yet. */
  readonly uncreatedGuests?: SimulatedLabOptions['uncreatedGuests']
  /** The folder of earlier hosts, now shut down, to copy the hosts from. */
  readonly copyFrom?: string
}

/** Returns the planned unit actions that affect running units, which is all except enable and start. */
export function disruptiveActions({ events }: TestBench): readonly HostAction[] {
  return events
    .flatMap((event) => (event.kind === 'planned' ? event.rollout.waves.flat() : []))
    .flatMap(({ writes }) => writes.flatMap((write) => write.acts))
    .filter((act) => 'unit' in act && act.do !== 'enable' && act.do !== 'start')
}

let runs = 0

/**
 * Starts unconfigured hosts for the rendering. `pace` is how much faster than real time the hosts and the deployer run.
 */
export async function startTestBench(
  rendering: LabRendering,
  pace: number,
  registry: readonly Renderer[],
  options: Pick<SshConnectOptions, 'connectMs' | 'keepaliveMs'> & TestBenchOptions = {},
): Promise<TestBench> {
  const { configured, extraEndpoints, copyFrom, proxmox, uncreatedGuests, ...timeouts } = options
  const folder = createMemoryFolder('quorate-deployment-')
  if (copyFrom !== undefined) execFileSync('cp', ['-a', `${copyFrom}/.`, folder])
  const secrets = cachedFakeSecrets(rendering.traffic?.addresses.map(({ ip }) => ip))
  const hosts = { extraEndpoints, proxmox, uncreatedGuests, configured: configured ? secrets : undefined }
  const lab = await startSimulatedLab({ rendering, folder, pace, ...omitUndefined(hosts) })
  const { ssh, defaults } = createSimulatedDeployer(lab, rendering, 'test', timeouts)
  const { connect } = defaults
  const events: DeployEvent[] = []
  const createRequest = (target: LabRendering, more: Partial<DeployRequest>): DeployRequest => ({
    ...defaults,
    target,
    renderers: registry,
    secrets,
    commit: 'a'.repeat(40),
    deployLast: [],
    previousRoutes: ssh.routes,
    report: (event) => void events.push(event),
    run: 'by hand',
    token: `t${(runs += 1)}`,
    ...more,
  })
  return {
    lab,
    secrets,
    connect,
    connectWithin: (connectMs) => createSshConnector({ ...ssh, connectMs }),
    events,
    deployOnce: (target, more) => runDeployment(createRequest(target, more)),
    async deploy(target, more = {}) {
      const request = createRequest(target, more)
      const outcome = await runDeployment(request)
      // Uses the plain connection, without any faults that the test has injected.
      if (outcome.exit === 0 && needsSecondRunCheck(request)) await assertNothingToDo({ ...request, connect })
      return outcome
    },
    async close() {
      await lab.close('permanently')
      removeHostFolders(folder)
    },
  }
}

type DeployedBenchOptions = Pick<TestBenchOptions, 'proxmox' | 'configured' | 'extraEndpoints'>

/** The folders of hosts that were deployed and shut down, by what was deployed. */
const deployedFolders = new Map<string, Promise<string>>()

/**
 * Starts hosts on which `rendering` is deployed, and which have rebooted since. The rendering must not have secrets.
 * The initial deployment is slower than most tests, so it runs once per process and its hosts are copied. `first` is
 * deployed instead if the test deploys `rendering` later.
 */
export async function startDeployedBench(
  rendering: LabRendering,
  pace: number,
  registry: readonly Renderer[],
  { first = rendering, ...more }: DeployedBenchOptions & { readonly first?: LabRendering } = {},
): Promise<TestBench> {
  const cacheKey = JSON.stringify([rendering, first, more])
  const cached = deployedFolders.get(cacheKey) ?? deployOnce(rendering, registry, first, more)
  deployedFolders.set(cacheKey, cached)
  return startTestBench(rendering, pace, registry, { ...more, configured: false, copyFrom: await cached })
}

async function deployOnce(
  rendering: LabRendering,
  registry: readonly Renderer[],
  first: LabRendering,
  more: DeployedBenchOptions,
): Promise<string> {
  // Uses a lower pace than most tests, because many tests depend on this deployment.
  const bench = await startTestBench(rendering, 10, registry, more)
  const folder = dirname(bench.lab.folder(Object.keys(rendering.hosts)[0] ?? ''))
  process.once('exit', () => removeHostFolders(folder))
  const { exit, failure } = await bench.deploy(first)
  await bench.lab.close()
  if (exit !== 0) throw new Error(`the first deployment failed: ${JSON.stringify(failure)}`)
  return folder
}

/** Returns the local path of a host's file. The default is the small lab's only file. */
export const hostFilePath = ({ lab }: TestBench, host: string, path = '/etc/web/web.conf') =>
  join(lab.folder(host), path)

export const readHostFile = (bench: TestBench, host: string, path?: string) =>
  readFileSync(hostFilePath(bench, host, path), 'utf8')

class WouldWrite extends Error {}

/** Whether the run leaves out hosts on purpose, with --only or --without. */
function isPartial({ only, without }: DeployRequest): boolean {
  return only.length > 0 || without.length > 0
}

/** The check costs one more inspection of all hosts. For labs without the service "proxmox" only `npm run test:long` pays that. */
function needsSecondRunCheck(request: DeployRequest): boolean {
  const hasProxmox = Object.values(request.target.hosts).some(({ services }) => Object.hasOwn(services, 'proxmox'))
  return request.apply && !isPartial(request) && (isExhaustiveRun || hasProxmox)
}

/**
 * After exit code 0, repeating the deployment must write nothing. Throws if it would take the lease, or fails. Reports
 * no events.
 */
async function assertNothingToDo(request: DeployRequest): Promise<void> {
  // These options are errors once they have been used.
  const again = { ...request, reviewed: null, override: [], acceptKey: [], report: () => {} }
  try {
    const { exit, failure } = await runDeployment({ ...again, onFirstWrite: () => Promise.reject(new WouldWrite()) })
    if (exit !== 0) throw new Error(`after exit 0, a second run ends with ${exit}: ${JSON.stringify(failure)}`)
  } catch (error) {
    if (!(error instanceof WouldWrite)) throw error
    const { hosts } = await runDeployment({ ...again, apply: false })
    throw new Error(`after exit 0, a second run has something to do: ${JSON.stringify(hosts)}`, { cause: error })
  }
}

export function enableUnitAtBoot(bench: TestBench, host: string, unit: string): void {
  const wants = join(bench.lab.folder(host), 'etc/systemd/system/multi-user.target.wants')
  mkdirSync(wants, { recursive: true })
  symlinkSync(`/lib/systemd/system/${unit}`, join(wants, unit))
}
