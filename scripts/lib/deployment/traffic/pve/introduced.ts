/** Whether a run introduces a part of a flow, or the lab had it before. Pure. */
import type { Renderer } from '../../../../../renderers/renderer.ts'
import type { ServiceFlow } from '../../../bundle/lab-traffic.ts'
import type { Course } from '../../step/course.ts'
import { settingValues } from '../earlier-lab.ts'
import { packetFilterIn } from '../filter-changes.ts'
import { matchingRules } from '../filter-rules.ts'
import { containsPorts, isWithin, portRange } from '../ranges.ts'
import type { Drop } from './dropped-flows.ts'

/** `earlier`: the flows of the commits that the hosts are at; null if they are not known. */
export function introductionTest(
  course: Course,
  renderers: readonly Renderer[],
  earlier: readonly ServiceFlow[] | null,
): (drop: Drop) => boolean {
  const tests = new Map<string, (drop: Drop) => boolean>()
  for (const renderer of renderers) {
    if (course.rollout.waves.flat().some(({ service }) => service === renderer.service)) {
      tests.set(renderer.service, serviceTest(course, renderer, earlier))
    }
  }
  return (drop) => tests.get(drop.flow.service)?.(drop) ?? false
}

function serviceTest(
  course: Course,
  renderer: Renderer,
  earlier: readonly ServiceFlow[] | null,
): (drop: Drop) => boolean {
  const { service } = renderer
  const steps = course.rollout.waves.flat().filter((step) => step.service === service)
  const written = new Set(steps.flatMap(({ writes }) => writes.map(({ host }) => host)))
  // Also hosts that ran the service before quorate came.
  const members = new Set(
    Object.values(course.assumed)
      .filter(({ parts }) => parts.some((part) => part.service === service))
      .map(({ host }) => host),
  )
  const joins = (host: string): boolean => written.has(host) && !members.has(host)
  const [before, after] = [course.before, course.target.hosts].map((hosts) =>
    settingValues(Object.values(hosts), service),
  )
  return (drop) => {
    const { to, client, source, destination, protocol, ports } = drop
    if (renderer.packetFilter !== undefined) {
      const filter = packetFilterIn(course.before[to], renderer)
      if (filter === null || !written.has(to)) return joins(to)
      const from = client.kind === 'anywhere' ? null : source.text
      if (ports !== null)
        return matchingRules(filter.rules, { protocol, source: from, ports, interfaces: null }).length === 0
    } else if (members.size === 0 || joins(to) || (client.kind === 'host' && joins(client.name))) return true
    if (earlier !== null) return !earlier.some((flow) => includesDrop(flow, drop))
    // Without the earlier commit: a port or an address that is new in the service's settings.
    const values = [...firstPorts(drop), source.text.replace(/\/.*/, ''), destination]
    return (
      before !== null &&
      before !== undefined &&
      values.some((value) => after?.has(value) === true && !before.has(value))
    )
  }
}

function includesDrop(flow: ServiceFlow, { to, source, protocol, ports }: Drop): boolean {
  return (
    flow.to.includes(to) &&
    (flow.from === null || flow.from.some((from) => isWithin(source.text, from))) &&
    flow.traffic.some(
      (each) => each.protocol === protocol && (ports === null || ('ports' in each && containsPorts(each.ports, ports))),
    )
  )
}

/** The first port of each of the flow's ranges that holds the dropped ports. */
function firstPorts({ flow, ports }: Drop): readonly string[] {
  return flow.traffic
    .flatMap((traffic) => ('ports' in traffic ? traffic.ports : []))
    .filter((range) => ports !== null && containsPorts([range], ports))
    .map((range) => String(portRange(range)[0]))
}
