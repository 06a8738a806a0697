/** Tests that the newest backup of a guest can be restored, that it boots, and that its services work. */
import { isManagedHost, type Host } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { failed, FailureError, type Failure } from '../../failure.ts'
import { kindOf } from '../../proxmox/guest-kinds.ts'
import { listClusterGuests, type PveClusterGuestSummary } from '../../proxmox/guests.ts'
import type { OpenWork } from '../../hosts/open-work/list.ts'
import { refuseOpenWork } from '../../hosts/open-work/rules.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { restoreTestTagPrefix, isolateAndStartTestGuest, destroyTestGuest, restoreTestGuest } from './test-guest.ts'
import { findRestorableBackup, type RestoreTestSearch } from './find-backup.ts'
import { probeRestoredGuest } from './probe-test-guest.ts'
import { requireRestoredGuestKeepsRunning } from './watch-other-guest.ts'

export interface RestoreTestRequest extends HostCommands, RestoreTestSearch {
  readonly target: LabRendering
  readonly apply: boolean
  /** A random value that is unique to this run. */
  readonly token: string
  readonly openWork: readonly OpenWork[]
  reportProgress(host: string, detail: string): void
}

export interface RestoreTestResult {
  readonly guest: string
  /** The volume ID of the backup. Null if no backup was found or the node lacks the resources to restore it. */
  readonly backup: string | null
  /** The probes that the restored guest passed. Empty without `apply`. */
  readonly passed: readonly string[]
  /** Probes that were not run, because the VM has no guest agent; may be empty. Absent for all other guests. */
  readonly skipped?: readonly string[]
  /** Set for a guest with `os: other`, whose system and services are not checked. */
  readonly otherSystem?: true
  readonly failure: Failure | null
}

/** Far above the VMIDs that people choose and that Proxmox VE suggests. */
const firstTestVmid = 900_000_000

export async function runRestoreTest(request: RestoreTestRequest, host: Host): Promise<RestoreTestResult> {
  const { commands, target, reportProgress } = request
  let result: RestoreTestResult = { guest: host.name, backup: null, passed: [], failure: null }
  try {
    const clusterGuests = await listClusterGuests(commands, host.guest?.node ?? '')
    const guest = findOriginalGuest(host, clusterGuests, target)
    const backup = await findRestorableBackup(commands, { ...guest, name: host.name }, request)
    const start = { hosts: [backup.node], guest: `the restored ${host.name}` }
    refuseOpenWork(request.openWork, { command: 'restore-test', apply: request.apply, ...start })
    result = { ...result, backup: backup.volume }
    if (backup.offline.length > 0)
      reportProgress(host.name, `${backup.offline.join(', ')} is offline and may have a newer backup`)
    if (!request.apply) return result
    const usedVmids = new Set(clusterGuests.map(({ vmid }) => vmid))
    const testGuest = {
      ...guest,
      node: backup.node,
      vmid: firstTestVmid,
      tag: `${restoreTestTagPrefix}${request.token}`,
    }
    while (usedVmids.has(testGuest.vmid)) testGuest.vmid += 1
    reportProgress(host.name, `restoring ${backup.volume} as guest ${testGuest.vmid} on ${testGuest.node}`)
    try {
      await restoreTestGuest(commands, testGuest, backup)
      await isolateAndStartTestGuest(request, testGuest)
      reportProgress(host.name, 'the restored guest is running without a network')
      if (!isManagedHost(host)) {
        await requireRestoredGuestKeepsRunning(request, testGuest, host.name)
        return { ...result, passed: ['it starts and keeps running'], otherSystem: true }
      }
      return {
        ...result,
        ...(await probeRestoredGuest(request, testGuest, host, target.hosts[host.name]?.parts ?? [])),
      }
    } finally {
      await destroyTestGuest(request, testGuest)
    }
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    return { ...result, failure: error.failure }
  }
}

function findOriginalGuest(
  host: Host,
  clusterGuests: readonly PveClusterGuestSummary[],
  { hosts }: LabRendering,
): PveClusterGuestSummary {
  const now = 'nothing was restored'
  const leftover = clusterGuests.find(({ tags }) => tags.some((tag) => tag.startsWith(restoreTestTagPrefix)))
  if (leftover !== undefined) {
    const { tool } = kindOf(leftover)
    const next = `if you no longer need it: ${tool} stop ${leftover.vmid}; ${tool} destroy ${leftover.vmid}`
    throw failed('restore-unsafe', leftover.node, {
      what: `guest ${leftover.vmid} is left over from an earlier restore test`,
      now,
      next,
    })
  }
  const guest = clusterGuests.find(({ vmid, node }) => vmid === host.guest?.vmid && hosts[node]?.kind === 'node')
  if (guest !== undefined) return guest
  throw failed('guest-missing', host.name, {
    what: `${host.name} does not exist on any node of the lab`,
    now,
    next: 'run "quorate status"',
  })
}
