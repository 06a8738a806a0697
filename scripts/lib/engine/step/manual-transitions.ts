/** Checks on the hosts whether an administrator has completed the manual work that quorate asked for. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { resolveTransition } from '../../rollout/steps/transition.ts'
import { runProbesAndListFailures } from '../../hosts/probe.ts'
import type { DeployRequest } from '../request.ts'
import type { Session } from '../../hosts/session.ts'

/**
 * Returns the services that an administrator has finished changing by hand from `before` to `after`. The probe must
 * pass on every host that has the service, stays in the lab and was not declared lost. An unreachable host counts as
 * not done. Nothing is written.
 */
export async function findCompletedManualServiceChanges(
  session: Session,
  before: LabRendering,
  after: LabRendering,
  { renderers, without }: Pick<DeployRequest, 'renderers' | 'without'>,
): Promise<readonly string[]> {
  const services = renderers.map(({ service }) => service)
  const checks = services.map(async (service) => {
    const hasService = ({ hosts }: LabRendering, host: string) => hosts[host]?.services[service] !== undefined
    const hosts = Object.keys(before.hosts).filter(
      (host) => hasService(before, host) && hasService(after, host) && !without.includes(host),
    )
    if (hosts.length === 0) return []
    const transition = resolveTransition(before, after, service, renderers, without)
    if (transition.kind !== 'by-hand') return []
    const faults = await Promise.all(hosts.map((host) => runProbesAndListFailures(host, session, [transition.done])))
    return faults.every((hostFailures) => hostFailures.length === 0) ? [service] : []
  })
  return (await Promise.all(checks)).flat()
}
