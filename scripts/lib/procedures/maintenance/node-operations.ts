/** The operations of a maintenance that do not concern single guests. Each is idempotent. */
import type { DurationEstimate } from '../../rollout/typical-times.ts'
import { maintenanceRecordPath, type MaintenanceRecord } from '../../hosts/open-work/records.ts'
import { readCephFromMember } from '../upkeep/ceph-waits.ts'
import type { GuestOperation } from '../upkeep/guest-operations.ts'
import { runUpkeepAction } from '../upkeep/host-status.ts'
import type { HostDowntimeRequest } from '../upkeep/request.ts'
import script from './maintenance.sh'
import type { MaintenanceRequest } from './request.ts'
import { runOrFail } from '../../hosts/command-runner.ts'

const actionTitles = {
  record: `writing ${maintenanceRecordPath}`,
  forget: `removing ${maintenanceRecordPath}`,
  hold_guests: 'keeping guests from starting at boot',
  release_guests: 'letting guests start at boot',
  hold_unit: 'stopping a unit',
  release_unit: 'starting a unit',
}

export async function runMaintenanceAction(
  { commands }: HostDowntimeRequest,
  host: string,
  action: keyof typeof actionTitles,
  ...args: readonly string[]
): Promise<void> {
  const argv = ['sh', '-c', script.text, 'sh', action, ...args]
  await runOrFail(commands, host, argv, `${actionTitles[action]} on ${host}`)
}

/** The other nodes that have answered. */
export function listOtherNodes({ target, facts, node }: MaintenanceRequest): readonly string[] {
  return [...facts.keys()].filter((host) => host !== node && target.hosts[host]?.kind === 'node')
}

/** Writes the node's own copy first, because that one counts. */
export async function saveMaintenanceRecord(request: MaintenanceRequest, record: MaintenanceRecord): Promise<void> {
  for (const host of [request.node, ...listOtherNodes(request)])
    await runMaintenanceAction(request, host, 'record', JSON.stringify(record))
}

/** An operation on the node, for which `title` and `done` differ only in the verb. */
export function createNodeOperation(
  { node }: Pick<MaintenanceRequest, 'node'>,
  kind: string,
  [verb, pastVerb, rest]: readonly [string, string, string],
  duration: DurationEstimate,
  run: GuestOperation['run'],
): GuestOperation {
  return {
    kind,
    subject: node,
    title: `${verb} ${rest}`,
    done: `${pastVerb} ${rest}`,
    when: 'before-rollout',
    duration,
    run,
  }
}

/** Leaves out an OSD that has been removed, because its ID may now belong to a disk of another node. */
export async function changeMaintenanceNoout(
  request: MaintenanceRequest,
  action: 'set' | 'unset',
  names: readonly string[],
): Promise<void> {
  const { node } = request
  const reading = await readCephFromMember(request, node)
  const report = reading.kind === 'answered' ? reading.report : null
  const own = names.filter((name) => report?.osds.some((osd) => `osd.${osd.id}` === name && osd.node === node) ?? true)
  await runUpkeepAction(request, report?.queriedNode ?? node, 'change_noout', `${action}-group`, ...own)
}
