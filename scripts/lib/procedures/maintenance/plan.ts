/** What the plans for the start and the end of a maintenance are made of. Each of their operations is idempotent. */
import type { HostFacts, LabFacts } from '../../hosts/state/facts.ts'
import type { DowntimeRequest } from '../upkeep/request.ts'
import type { PerHost } from '../../../../renderers/renderer.ts'
import { maintenanceRecordPath, type MaintenanceRecord } from '../../hosts/open-work/records.ts'
import type { GuestOperation } from '../upkeep/guest-operations.ts'
import { readCephFromMember } from '../upkeep/ceph-waits.ts'
import { runUpkeepAction } from '../upkeep/host-status.ts'
import { runOrFail } from '../../hosts/command-runner.ts'
import { typicalTime, type typicalSeconds } from '../../rollout/typical-times.ts'
import { nameOsd } from '../upkeep/ceph-noout.ts'
import script from './maintenance.sh'

export interface MaintenanceRequest extends DowntimeRequest {
  readonly node: string
  /** Those of the hosts that have answered. */
  readonly facts: LabFacts
  /** Asks the node again, because the state in `facts` may be older than a wait. */
  queryHaState(): Promise<HostFacts['ha']>
  /** How long the node's alerts are held back, from now. If absent, a maintenance that has begun keeps its time. */
  readonly holdAlertsHours?: number
}

export interface MaintenancePlan {
  readonly operations: readonly GuestOperation[]
  /** The nodes that quorate has chosen for the guests that it migrates away. */
  readonly destinations?: PerHost<string>
  /** The record with everything that the operations have saved so far. Undefined if there is no maintenance. */
  readRecord(): MaintenanceRecord | undefined
  /** The guests that are down afterwards, by name or VMID. Known exactly only after the operations. */
  listDown(): readonly string[]
}

type OperationTitles = Pick<GuestOperation, 'title' | 'done'>

/** The list is the short form for a title in which only the verb changes once the operation is done. */
type OperationWords = OperationTitles | readonly [verb: string, pastVerb: string, rest: string]

/** Collects the operations of a plan, in order. */
export class NodeOperations {
  readonly list: GuestOperation[] = []
  readonly #node: string

  constructor(node: string) {
    this.#node = node
  }

  /** For an operation that does not concern single guests. */
  add(kind: string, words: OperationWords, time: keyof typeof typicalSeconds, run: () => Promise<void>): void {
    const titles = formatTitles(words)
    this.list.push({ kind, subject: this.#node, ...titles, when: 'before-rollout', duration: typicalTime(time), run })
  }
}

function formatTitles(words: OperationWords): OperationTitles {
  if ('title' in words) return words
  const [verb, pastVerb, rest] = words
  return { title: `${verb} ${rest}`, done: `${pastVerb} ${rest}` }
}

const actionTitles = {
  record: `writing ${maintenanceRecordPath}`,
  forget: `removing ${maintenanceRecordPath}`,
  hold_guests: 'keeping guests from starting at boot',
  release_guests: 'letting guests start at boot',
  hold_unit: 'stopping a unit',
  release_unit: 'starting a unit',
}

export async function runMaintenanceAction(
  { commands }: DowntimeRequest,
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

/** Leaves out an OSD that has been removed, because its ID may now belong to a disk of another node. */
export async function changeMaintenanceNoout(
  request: MaintenanceRequest,
  action: 'set' | 'unset',
  names: readonly string[],
): Promise<void> {
  const { node } = request
  const reading = await readCephFromMember(request, node)
  const report = reading.kind === 'answered' ? reading.report : null
  const own = names.filter((name) => report?.osds.some((osd) => nameOsd(osd) === name && osd.node === node) ?? true)
  await runUpkeepAction(request, report?.queriedNode ?? node, 'change_noout', `${action}-group`, ...own)
}
