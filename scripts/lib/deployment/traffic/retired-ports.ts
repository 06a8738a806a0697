/** Ports that a service of the lab stops using in this run. A host's first filter may close them. */
import type { ServiceFlow } from '../../bundle/lab-traffic.ts'
import type { DeployRequest } from '../request.ts'
import type { Course } from '../step/course.ts'
import type { ClosedConnection } from './closed-connections.ts'
import { earlierFlows, settingValues } from './earlier-lab.ts'
import { containsPorts } from './ranges.ts'

/** Marks the connections to such ports as intended. `filter`: the service of the packet filter. */
export async function markRetiredPorts(
  request: Pick<DeployRequest, 'renderCommit'>,
  course: Course,
  filter: string,
  closed: readonly ClosedConnection[],
): Promise<readonly ClosedConnection[]> {
  const steps = course.rollout.waves.flat().filter(({ service }) => service !== filter)
  const changedOn = (host: string): readonly string[] =>
    steps.filter(({ writes }) => writes.some((write) => write.host === host)).map(({ service }) => service)
  const isOpenQuestion = ({ host, client, isIntended }: ClosedConnection): boolean =>
    client !== null && !isIntended && changedOn(host).length > 0
  if (!closed.some(isOpenQuestion)) return closed
  const earlier = await earlierFlows(request, course)
  const isRetired = (connection: ClosedConnection, service: string): boolean => {
    if (hasPort(course.target.traffic?.flows ?? [], service, connection)) return false
    if (earlier !== null) return hasPort(earlier, service, connection)
    const { host, port } = connection
    const [before, after] = [course.before, course.target.hosts].map((hosts) => settingValues([hosts[host]], service))
    return before?.has(String(port)) === true && after?.has(String(port)) !== true
  }
  return closed.map((connection) =>
    isOpenQuestion(connection) && changedOn(connection.host).some((service) => isRetired(connection, service))
      ? { ...connection, isIntended: true }
      : connection,
  )
}

function hasPort(flows: readonly ServiceFlow[], service: string, { host, protocol, port }: ClosedConnection): boolean {
  return flows
    .filter((flow) => flow.service === service && flow.to.includes(host))
    .flatMap(({ traffic }) => traffic)
    .some((traffic) => 'ports' in traffic && traffic.protocol === protocol && containsPorts(traffic.ports, port))
}
