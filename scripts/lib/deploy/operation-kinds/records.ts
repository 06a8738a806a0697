/** Keeps quorate's records on the hosts up to date: which guests exist, what is deployed, and which recoveries ended. */
import type { LabRendering } from '../../bundle/rendering.ts'
import { markGuestsAsCreated, markGuestsAsReleased } from '../../hosts/client/proxmox-guests.ts'
import type { OperationKind } from '../../engine/operation-kind.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import {
  listVolumeRecordUpdates,
  listUpdatesOfInspectedGuests,
  planStoppedGuestRecords,
  writeGuestRecords,
} from '../../engine/guest-records.ts'
import { updateHostManifests } from '../../engine/host-records.ts'
import { writeRecoveryRecords } from '../../hosts/client/recovery.ts'
import { indexGuestStates, listGuestStatesOnHost } from '../../hosts/state/guest-state.ts'
import { defineBookkeeping } from './define.ts'
import { listVmidsWithHeldBackups } from '../../engine/held-parts.ts'
import { isLeftOut } from '../../engine/left-out.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { raiseFenceIfPossible } from '../../hosts/lease/with-lease.ts'
import { listFullHosts } from '../../hosts/state/readiness.ts'
import { listGuestVmids } from '../../bundle/guests/guest-vmids.ts'
import { pmxcfsInstanceId } from '../../hosts/state/pmxcfs-sharing.ts'
import { indexGuestIdentities, isRecordedGuest } from '../../proxmox/guests/identity.ts'
import { reasonOf } from '../../failure.ts'

/**
 * Records existing guests that no deployment created. If such a guest is lost later, the record stops quorate from
 * replacing it with an empty one.
 */
export const guestRecords: OperationKind = {
  plan: ({ run, facts }) =>
    [...findUnrecordedGuests(facts, run.target)].map(([node, guests]) =>
      defineBookkeeping('record-guests', node, {
        title: 'record its existing guests',
        done: 'recorded its existing guests',
        when: 'before-rollout',
        run: ({ run: { session } }) => markGuestsAsCreated(session, node, guests),
      }),
    ),
}

/** Returns, by node, the VMID and name of each guest that has no record yet or is recorded under an old name. */
function findUnrecordedGuests(facts: LabFacts, { guests = {} }: LabRendering): ReadonlyMap<string, [number, string][]> {
  const byNode = new Map<string, [number, string][]>()
  const identities = indexGuestIdentities(facts)

  for (const [name, { vmid, tool }] of Object.entries(guests)) {
    const identity = identities.identify({ name, vmid, tool })
    // A file with the VMID of a recorded guest renames that guest, unless `refuseTakeovers` has ended the run.
    const isRenamed = identity.kind === 'other' && isRecordedGuest(identity.state)
    if (identity.kind !== 'own' && !isRenamed) continue

    const { node } = identity.status
    const isRecorded = identity.state.managedAs === name || identity.state.kind === 'creating'
    if (facts.has(node) && !isRecorded) byNode.set(node, [...(byNode.get(node) ?? []), [vmid, name]])
  }
  return byNode
}

/** Records which guests have left the lab. The record stays, so that such a guest is recognized while it exists. */
export const releasedGuests: OperationKind = {
  plan({ run: planned, facts, state }) {
    if (planned.only.length > 0 || state === null || (state.rollout.byHand ?? []).length > 0) return []

    return [...findDepartedGuests(facts, planned.target)].map(([node, guests]) =>
      defineBookkeeping('release-guests', node, {
        title: 'record which guests have left the lab',
        done: 'recorded which guests have left the lab',
        when: 'after-rollout',
        // /etc/pve may be read-only in a run without some nodes.
        run: ({ run }) =>
          markGuestsAsReleased(run.session, node, guests).catch((error: unknown) => {
            reportWarningsOnce(run, [`${node} could not record which guests have left the lab (${reasonOf(error)})`])
            return 'tolerated-failure' as const
          }),
      }),
    )
  },
}

/** By a node that has their records. */
function findDepartedGuests(facts: LabFacts, target: LabRendering): ReadonlyMap<string, [number, string][]> {
  const inLab = new Set(listGuestVmids(target).values())
  const byNode = new Map<string, [number, string][]>()
  const seen = new Set<string>()

  for (const fact of facts.values()) {
    for (const { vmid, managedAs } of listGuestStatesOnHost(fact)) {
      const id = `${pmxcfsInstanceId(fact)} ${vmid}`
      if (managedAs === null || inLab.has(vmid) || seen.has(id)) continue
      seen.add(id)
      byNode.set(fact.host, [...(byNode.get(fact.host) ?? []), [vmid, managedAs]])
    }
  }
  return byNode
}

/** Records on each host what is deployed there, even if none of its files changed. */
export const hostRecords: OperationKind = {
  async plan({ run: planned, facts: inspected, state: expected, hasWork }) {
    const stoppedGuests = await planStoppedGuestRecords(planned, inspected)
    const volumes = expected === null ? [] : listVolumeRecordUpdates(planned, expected)
    if (!hasWork && stoppedGuests.length + volumes.length === 0) return []
    // A run that fails or is killed records nothing afterwards.
    const urgent = volumes.filter(({ isUrgent }) => isUrgent)
    const recordVolumes = defineBookkeeping('record-volumes', 'all hosts', {
      title: "record the guests' volumes",
      done: "recorded the guests' volumes",
      when: 'before-rollout',
      run: async ({ run }) => ((await writeGuestRecords(run, urgent)) ? {} : 'tolerated-failure'),
    })
    const recordState = defineBookkeeping('record-state', 'all hosts', {
      title: 'record what is deployed',
      done: 'recorded what is deployed',
      when: 'after-rollout',
      async run({ run, state }) {
        for (const host of listFullHosts(state.facts)) await raiseFenceIfPossible(run, host)
        const facts = await updateHostManifests(run, state)
        warnAboutFullDisks(run, facts)
        const updated = listVolumeRecordUpdates(run, { ...state, facts })
        const records = [...stoppedGuests, ...updated, ...listUpdatesOfInspectedGuests(run, facts)]
        const isComplete = await writeGuestRecords(run, records)

        const hasWritten = run.progress.recorded.size + records.length > 0
        return {
          ...(!hasWritten && { status: 'nothing-to-do' }),
          ...(!isComplete && { status: 'tolerated-failure' }),
          update: (context) => ({ ...context, state: { ...context.state, facts } }),
        }
      },
    })
    return urgent.length === 0 ? [recordState] : [recordVolumes, recordState]
  },
}

function warnAboutFullDisks(run: DeploymentRun, facts: LabFacts): void {
  for (const host of listFullHosts(facts)) {
    const inVm =
      run.target.guests?.[host]?.tool === 'qm' ? ' and its file system, which cloud-init grows at a reboot' : ''
    reportWarningsOnce(run, [
      `the disk of ${host} is full, so a run that writes there is refused; free some space, or enlarge the disk${inVm}`,
    ])
  }
}

/** Records that restored and recreated guests are up to date, so that later changes to them count as drift again. */
export const finishedRecoveries: OperationKind = {
  plan({ run: planned, facts }) {
    const { target, only, progress } = planned
    if (only.length > 0) return []
    const states = indexGuestStates(facts)
    return (target.guestOrder ?? []).flatMap(({ name, vmid, backup }) => {
      const state = states.get(vmid)
      if (state?.recovery === undefined) return []

      const { kind, node, recovery, areBackupsHeld } = state
      const isBackedUp = backup !== undefined && !listVmidsWithHeldBackups(progress).includes(vmid)
      const isFinished = kind === 'restored' || (areBackupsHeld && isBackedUp)
      if (!isFinished || node === null || !facts.has(node) || isLeftOut(planned, name)) return []
      return defineBookkeeping('finish-recovery', name, {
        title: 'record that its recovery is finished',
        done: 'recorded that its recovery is finished',
        when: 'after-rollout',
        queue: 'recoveries',
        run: ({ run }) => writeRecoveryRecords(run.session, node, [[vmid, { ...recovery, state: 'done' }]]),
      })
    })
  },
}
