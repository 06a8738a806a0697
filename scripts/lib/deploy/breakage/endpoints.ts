/** Finds the guests of services/groups.yaml that responded to their probe before a run, and no longer do. */
import type { GroupMember } from '../../../../renderers/renderer.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { Breakage } from '../../engine/outcome.ts'
import { probeGuestEndpoints } from '../../hosts/groups/endpoint-probe.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { findLastingFaults, settleSeconds, type BaselineReader } from './comparison.ts'

export const watchEndpoints: BaselineReader = async ({ session }, { before, target, lost }, scope) => {
  const wanted = new Map(listProbedMembers(target).map(({ id, endpoint }) => [id, endpoint]))
  const isAffected = (host: string) => scope.affectsInfrastructure || scope.changed.has(host)
  const watched = listProbedMembers({ ...target, hosts: before }).filter(
    ({ id, host }) => wanted.has(id) && isAffected(host) && !scope.stopped.has(host),
  )

  const working = await mapConcurrently(watched, async (member) => {
    const { fault } = await probeGuestEndpoints(session, [member.endpoint], lost)
    return fault === null ? [member] : []
  })

  return async (moment) => {
    const found = await mapConcurrently(working.flat(), async ({ id, host, endpoint }) => {
      const faults = await findLastingFaults(moment, {
        awaited: `${id} to respond`,
        host,
        subjects: [id],
        seconds: () => Math.max(scope.restarted.has(host) ? endpoint.bootSeconds : 0, settleSeconds.usual),
        // Either one counts, because quorate cannot change the port of a guest that it does not log in to.
        findFaults: async () => [(await probeGuestEndpoints(session, [wanted.get(id)!, endpoint], lost)).fault],
      })
      return faults.map((fault) => describeSilentMember(id, host, fault))
    })
    return found.flat()
  }
}

function listProbedMembers(lab: LabRendering): readonly Required<Pick<GroupMember, 'id' | 'host' | 'endpoint'>>[] {
  const members = listRenderedGroups(lab).flatMap((group) => group.members)
  return members.flatMap(({ id, host, endpoint }) => (endpoint === undefined ? [] : { id, host, endpoint }))
}

function describeSilentMember(id: string, host: string, fault: string): Breakage {
  const group = id.slice(0, id.indexOf('@'))
  const what = `${group} on ${host} fails its probe (${fault})`
  return { kind: 'probe', name: group, hosts: [host], state: 'down', what, next: `check ${host} on its console` }
}
