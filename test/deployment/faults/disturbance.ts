/** Runs a deployment and injects a fault at a chosen message. */
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { SshHostConnector, RemoteHostConnection } from '../../../scripts/lib/ssh/remote.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { interceptMessages, neverSettles, type MessageInterceptor, type HostMessage } from '../intercept-messages.ts'
import { testLeaseSeconds, type WatchedLab } from '../labs/watched-lab.ts'

export type MessageFault = 'killed' | 'dropped' | 'frozen' | 'restarted'

export type Disturbance = { readonly at: MessageSelector } & (
  | { readonly kind: 'fault'; readonly fault: MessageFault; readonly when: 'before' | 'after' }
  /**
   * `late` is the delay from the host's rollback timer firing to the confirmation being sent, in milliseconds of
   * simulated time.
   */
  | { readonly kind: 'race'; readonly late: number }
)

export type MessageSelector = Pick<HostMessage, 'host' | 'verb' | 'nth'>

export interface DisturbanceResult {
  /** Whether the selected message occurred. */
  readonly wasInjected: boolean
  /** Null if the deployer was killed. */
  readonly outcome: DeployOutcome | null
}

export type DisturbableLab = Pick<WatchedLab, 'bench' | 'clock' | 'note'>

/**
 * Deploys a rendering, and resolves once the run has ended or was killed. A frozen connection then resumes, so that
 * pending data arrives late.
 */
export async function deployWithDisturbance(
  lab: DisturbableLab,
  disturbance: Disturbance,
  target: LabRendering,
  more: Partial<DeployRequest> = {},
): Promise<DisturbanceResult> {
  const { at } = disturbance
  const isFrozen = (host: string) =>
    wasInjected && host === at.host && disturbance.kind === 'fault' && disturbance.fault === 'frozen'
  const quickConnect = lab.bench.connectWithin(300)
  const deployer = killableDeployer((host, route) => (isFrozen(host) ? quickConnect : lab.bench.connect)(host, route))
  let wasInjected = false
  let due = Infinity
  const step: MessageInterceptor = async (message, send, remote) => {
    if (disturbance.kind === 'race' && message.host === at.host && message.verb === 'arm') {
      const response = await send()
      due = lab.clock.now() + Number(message.call.split(' ').at(-1)) * 1000
      return response
    }
    if (wasInjected || !isSameMessage(message, at)) return send()
    wasInjected = true
    if (disturbance.kind === 'fault') return sendWithFault(message, disturbance, send, remote)
    await lab.clock.sleep(due + disturbance.late - lab.clock.now())
    return send()
  }
  const sendWithFault = async <T>(
    message: HostMessage,
    { fault, when }: Extract<Disturbance, { readonly kind: 'fault' }>,
    send: () => Promise<T>,
    remote: RemoteHostConnection,
  ): Promise<T> => {
    if (when === 'after') await send()
    if (fault === 'killed') return deployer.die()
    await injectHostFault(lab, message.host, fault)
    if (when === 'before') return send()
    // The fault hits the next command on this connection.
    await remote.exec('exit 0', '', 15_000)
    throw new Error(`${fault} ${when} ${message.call}: the connection outlived it`)
  }
  const run = lab.bench.deployOnce(target, {
    ...more,
    connect: deployer.connect(step),
    clock: lab.clock,
    leaseSeconds: testLeaseSeconds,
    // If only the connection fails, confirmed steps are kept and the next run continues from there. Otherwise they are
    // rolled back.
    keep: disturbance.kind === 'fault' && (disturbance.fault === 'dropped' || disturbance.fault === 'frozen'),
  })
  const outcome = await Promise.race([deployer.death, run])
  lab.bench.lab.node(at.host).thaw()
  return { wasInjected, outcome }
}

async function injectHostFault(
  lab: DisturbableLab,
  host: string,
  fault: Exclude<MessageFault, 'killed'>,
): Promise<void> {
  const node = lab.bench.lab.node(host)
  if (fault === 'dropped') return node.drop({ after: 1 })
  if (fault === 'frozen') return node.freeze({ after: 0 })
  lab.note(`${host} off`)
  await node.kill()
  await node.boot()
}

/** Wraps the connections of a deployer so that it can be killed. After that it sends and receives nothing. */
export function killableDeployer(connect: SshHostConnector) {
  const open: RemoteHostConnection[] = []
  let isDead = false
  let signalDeath = () => {}
  const death = new Promise<null>((resolve) => (signalDeath = () => resolve(null)))
  const unlessKilled = async <T>(pending: Promise<T>): Promise<T> => {
    const [done] = await Promise.allSettled([pending])
    if (isDead) return neverSettles
    if (done.status === 'rejected') throw done.reason
    return done.value
  }
  return {
    death,
    die(): Promise<never> {
      isDead = true
      for (const remote of open) remote.close()
      signalDeath()
      return neverSettles
    },
    connect(step: MessageInterceptor): SshHostConnector {
      const connected: SshHostConnector = async (host, route) => {
        const remote = await connect(host, route)
        open.push(remote)
        if (isDead) remote.close()
        return remote
      }
      const watched = interceptMessages(connected, (message, send, remote) =>
        isDead ? neverSettles : unlessKilled(step(message, send, remote)),
      )
      return (host, route) => (isDead ? neverSettles : unlessKilled(watched(host, route)))
    },
  }
}

function isSameMessage(a: MessageSelector, b: MessageSelector): boolean {
  return a.host === b.host && a.verb === b.verb && a.nth === b.nth
}
