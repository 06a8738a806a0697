/** Finds the units that hold virtual IPs on a node, and waits until another host has taken those over. */
import type { Group, GroupMember } from '../../../../renderers/renderer.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import { waitOrAbort } from '../upkeep/health-gates.ts'
import { runMaintenanceAction, type MaintenanceRequest } from './plan.ts'

/** Leaves out a unit that is not running, which the end of the maintenance must not start. */
export async function listRouterUnits(request: MaintenanceRequest): Promise<readonly string[]> {
  const { commands, node } = request
  const members = listRouterGroups(request).flatMap((group) => group.members.filter(({ host }) => host === node))
  const running: string[] = []
  for (const unit of new Set(members.flatMap(listProbedUnits)))
    if ((await commands.query(node, ['systemctl', 'is-active', unit])).exit === 0) running.push(unit)
  return running
}

export async function handOverRouter(request: MaintenanceRequest, units: readonly string[]): Promise<void> {
  const { node, without } = request
  for (const unit of units) await runMaintenanceAction(request, node, 'hold_unit', unit)
  const groups = listRouterGroups(request).map((group) => ({
    ...group,
    members: group.members.filter(({ host }) => host !== node),
  }))
  const check = (onFinalFailure: () => void) => request.checkGroupHealth(groups, without, onFinalFailure)
  await waitOrAbort(request, `no other host has taken over the virtual IPs of ${node}`, 60, check, 'group-unhealthy')
}

/** The groups in which one member has an address, and another host could take it from the node. */
function listRouterGroups({ target, node, without }: MaintenanceRequest): readonly Group[] {
  return listRenderedGroups(target).filter(
    ({ members, agree, offers = [] }) =>
      agree.some(({ across }) => across === 'one') &&
      offers.some(({ kind }) => kind === 'address') &&
      members.some(({ host }) => host === node) &&
      members.some(({ host }) => host !== node && !without.includes(host)),
  )
}

function listProbedUnits({ up }: GroupMember): readonly string[] {
  return up.flatMap(({ run: [program, verb, unit] }) =>
    program === 'systemctl' && verb === 'is-active' && unit !== undefined ? [unit] : [],
  )
}
