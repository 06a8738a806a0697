/** Lists the guests of the lab and of its nodes, with their backups, for `status`. Changes nothing. */
import { runsProxmox } from '../../../../renderers/renderer.ts'
import { parseGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { listExcludedData } from '../../../../renderers/shared/guests/backup-contents.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import type { GuestNameHistory } from '../../bundle/guests/guest-renames.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { kindOf, pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import { findActiveLeavingJob } from '../../proxmox/cluster/config/leaving-jobs.ts'
import { parsePmxcfsMembersFile } from '../../proxmox/cluster/quorum.ts'
import { refreshGuestPower } from '../../proxmox/guest-power.ts'
import { listPublishedGuests, type PublishedGuest } from '../../proxmox/published-guests.ts'
import { describeHaError } from '../../proxmox/ha-states.ts'
import { findGuestBackups, selectBackupsByVmid } from '../../proxmox/backups.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import type { LiveGuest } from '../../hosts/state/host-problems.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import { toGuestState, type GuestState, type OtherGuestStatus } from '../../proxmox/guests/other-guest-status.ts'
import type { InspectionWithStoppedGuests } from '../../proxmox/guests/stopped-guests.ts'
import { nullForFailure } from '../../failure.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import {
  rateBackups,
  assessRebuildReadiness,
  queryBackupEvidence,
  type BackupRating,
  type BackupState,
  type RebuildReadiness,
  type SecretsReader,
} from './rebuild-readiness.ts'
import { indexGuestStates } from '../../hosts/state/guest-state.ts'
import type { ReplacedGuest } from '../../proxmox/guests/identity.ts'

export interface GuestOverview extends GuestState {
  readonly vmid: number
  readonly hasHaError?: true
  /** ISO 8601. Null if no backup was found. */
  readonly lastBackup: string | null
  /** Set if that backup has failed verification. */
  readonly isLastBackupDamaged?: true
  readonly backupState: BackupState
  /** Set if the lab's backup job leaves it out, because it was created empty. */
  readonly areBackupsHeld?: true
  /** Set if it has `backup: false`. */
  readonly isBackupOff?: true
  /** The job that backs it up until it is destroyed. */
  readonly leavingJob?: string
  /** The mounts and disks in its configuration that backups leave out, in words. Absent if there are none. */
  readonly excludedData?: readonly string[]
  /** The keys that change at the guest's next start. */
  readonly pending: readonly string[]
}

export interface GuestsAndBackups {
  /** The lab's guests come first. */
  readonly guests: readonly GuestOverview[]
  /** Null if the lab has no guests, or no node has answered. */
  readonly rebuild: RebuildReadiness | null
  /** The lab's guests, to compare with what the nodes have stored. */
  readonly live: readonly LiveGuest[]
}

type GuestRow = Omit<GuestOverview, 'lastBackup' | 'backupState'>

interface Inspection extends Pick<InspectionWithStoppedGuests, 'facts' | 'unreachable' | 'stopped'> {
  readonly replaced?: readonly ReplacedGuest[]
}

interface GuestSearch extends Inspection {
  readonly commands: PveQueryRunner
  readonly guestOrder: readonly OrderedGuest[]
}

interface FoundGuest extends Pick<OrderedGuest, 'vmid' | 'tool' | 'backup' | 'serves'> {
  readonly row: GuestRow
  readonly isListed: boolean
}

/** `nodes` are the Proxmox VE nodes that have answered. `now` is in milliseconds. */
export async function queryGuestsAndBackups(
  commands: PveQueryRunner,
  target: LabRendering,
  inspection: Inspection,
  nodes: readonly HostFacts[],
  now: number,
  readSecrets?: SecretsReader,
  history?: GuestNameHistory,
): Promise<GuestsAndBackups> {
  const found = await findGuests({ ...inspection, commands, guestOrder: target.guestOrder ?? [] }, nodes)
  if (found.length === 0) return { guests: [], rebuild: null, live: [] }
  const absentNodes = [...inspection.unreachable.keys()].filter((host) => runsProxmox(target.hosts[host]))
  const evidence = await queryBackupEvidence({ commands, target, facts: nodes, absentNodes, readSecrets })
  const states = indexGuestStates(inspection.facts)

  const rated = await mapConcurrently(found, async (guest) => {
    const { name, isInLab } = guest.row
    const sharesVmid = inspection.replaced?.some(({ vmid }) => vmid === guest.vmid) === true
    const owner = { ...guest, name: isInLab ? name : sharesVmid ? name.toLowerCase().replace(/\..*/, '') : null }
    const state = isInLab ? states.get(guest.vmid) : undefined
    const isHeld = state?.areBackupsHeld === true && guest.backup !== undefined
    // Earlier releases did not record the time.
    const since = state?.recovery?.emptySince ?? (isHeld ? Infinity : 0)
    const backups = since === 0 ? evidence.backups : evidence.backups.filter(({ createdAt }) => createdAt >= since)

    // A node that stops answering now must not end the whole report.
    const own = await findGuestBackups(commands, owner, backups, history).catch(nullForFailure)
    const rating = rateBackups(guest, own ?? selectBackupsByVmid(guest, backups), evidence, now)
    const row: GuestRow = isHeld ? { ...guest.row, areBackupsHeld: true } : guest.row
    return { ...guest, ...row, row, rating }
  })
  const labGuests = rated.filter(({ isInLab }) => isInLab)
  return {
    guests: rated.map(({ row, rating }) => addBackups(row, rating)),
    rebuild: labGuests.length === 0 || nodes.length === 0 ? null : assessRebuildReadiness(rated, evidence),
    live: labGuests.map(({ name, node, isListed, hasHaError = false, rating }) => ({
      ...rating,
      name,
      node: isListed ? node : null,
      hasHaError,
    })),
  }
}

function addBackups(row: GuestRow, { own: [newest], state }: BackupRating): GuestOverview {
  return {
    ...row,
    lastBackup: newest?.createdAt ? new Date(newest.createdAt * 1000).toISOString() : null,
    ...(newest?.hasFailedVerification === true && { isLastBackupDamaged: true }),
    backupState: state,
  }
}

async function findGuests(search: GuestSearch, nodes: readonly HostFacts[]): Promise<readonly FoundGuest[]> {
  const oneNodePerCluster = [...new Map(nodes.map((fact) => [pmxcfsInstanceId(fact), fact.host])).values()]
  const clusters = await mapConcurrently(oneNodePerCluster, (node) => listGuests(search, node).catch(nullForFailure))
  const listed = clusters.flatMap((guests) => guests ?? [])
  const labGuests = search.guestOrder
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map((guest) => {
      const { name, vmid, node, isBackupOff } = guest
      // Standalone nodes can use the same VMID.
      const isReplaced = search.replaced?.some((each) => each.name === name) === true
      const candidates = isReplaced ? [] : listed.filter((each) => each.vmid === vmid)
      const entry = candidates.find(({ row }) => row.node === node) ?? candidates[0]
      const isMissing = nodes.some(({ host }) => host === node) && !clusters.includes(null)
      const state = isMissing ? ('missing' as const) : ('unknown' as const)
      const row = {
        vmid,
        node,
        state,
        pending: [],
        ...entry?.row,
        name,
        isInLab: true,
        ...(isBackupOff && { isBackupOff }),
      }
      return { ...guest, row, entry, isListed: entry !== undefined }
    })
  const others = listed.filter((each) => !labGuests.some(({ entry }) => entry === each))
  return [...labGuests, ...others.toSorted((a, b) => a.vmid - b.vmid)]
}

async function listGuests(search: GuestSearch, node: string): Promise<readonly FoundGuest[]> {
  const { commands, guestOrder, facts, unreachable, stopped } = search
  const listed = await listPublishedGuests(commands, node)
  if (listed.length === 0) return []
  const [texts, byNode] = await Promise.all([
    readPmxcfsFiles(commands, node, [...listed.map(pmxcfsGuestPath), 'jobs.cfg', '.members']),
    mapConcurrently([...Map.groupBy(listed, (guest) => guest.node)], async ([home, guests]) =>
      facts.has(home) ? await refreshGuestPower(commands, home, guests) : guests,
    ),
  ])
  const { online } = parsePmxcfsMembersFile(texts.get('.members'))
  // A node outside the lab is never contacted, so only the cluster can say whether it is alive.
  const isSilent = (home: string) => unreachable.has(home) || !(facts.has(home) || online.includes(home))
  const toState = (guest: PublishedGuest): Omit<OtherGuestStatus, 'node'> => {
    const name = guestOrder.find(({ vmid }) => vmid === guest.vmid)?.name ?? ''
    if (stopped.get(name)?.node === guest.node) return { state: 'stopped' }
    // The cluster's list keeps a dead node's guests running for five minutes (pmxcfs 9.1.6).
    if (isSilent(guest.node)) return { state: facts.has(name) ? 'running' : 'unknown' }
    return toGuestState(guest)
  }
  return byNode.flat().map((guest) => {
    const { current, values, pendingKeys, bootedWith } = parseGuestConfig(texts.get(pmxcfsGuestPath(guest)) ?? '')
    const excludedData = listExcludedData(current).map(({ label }) => label)
    const leavingJob = findActiveLeavingJob(texts.get('jobs.cfg') ?? '', guest.vmid)
    const row: GuestRow = {
      name: values.get('hostname') ?? values.get('name') ?? '',
      vmid: guest.vmid,
      isInLab: false,
      node: guest.node,
      ...(values.get('template') === '1' ? { state: 'template' } : toState(guest)),
      ...(describeHaError(guest) !== null && { hasHaError: true }),
      ...(leavingJob !== undefined && { leavingJob }),
      ...(excludedData.length > 0 && { excludedData }),
      pending: [...pendingKeys, ...[...bootedWith.keys()].filter((key) => key.startsWith('ipconfig'))],
    }
    return { vmid: guest.vmid, tool: kindOf(guest).tool, row, isListed: true } as const
  })
}
