/**
 * Shuts a guest down, backs it up and destroys it. The record names each stage before it begins. Every attempt makes a new
 * backup, because nothing proves that the disks are unchanged since an earlier one.
 */
import { isDeepStrictEqual } from 'node:util'
import { omitUndefined, unlessEmpty } from '../../../../renderers/shared/collections.ts'
import { isGuestVolumeKey, parseGuestVolume } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { listSshRouteEndpoints } from '../../bundle/ssh-route.ts'
import type { LockedRun } from '../../engine/run.ts'
import { asFailure, reasonOf, refused, reworded } from '../../failure.ts'
import { writeDestructionRecord, type DestructionRecord } from '../../hosts/client/destructions.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import type { GuestDestruction } from '../../hosts/state/guest-state.ts'
import { refuseIfStopped } from '../../hosts/stop.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { kindOf } from '../../proxmox/guest-kinds.ts'
import { isStopped, queryGuestPower } from '../../proxmox/guest-power.ts'
import { queryNewestGuestTask } from '../../proxmox/guests.ts'
import {
  isStartedByHa,
  mergeReferences,
  readGuestReferences,
  removeGuestReferences,
} from '../../proxmox/guests/guest-references.ts'
import { armStartTimer, destroyAndRecord, disarmStartTimer } from '../../proxmox/guests/remove-guest.ts'
import { doesHaKeepStopped } from '../../proxmox/ha-states.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { createFinalBackup, findTimeAfterLastBackup, secureFinalBackup } from './final-backup.ts'
import type { DoomedGuest } from './doomed-guest.ts'
import { assertPoolsCanSpare, listFormerPools } from './former-groups.ts'
import { warnAboutLeftVolumes } from './left-volumes.ts'
import { refuseUndestroyable } from './obstacles.ts'
import { findGuestNow, releaseBackup, settleDestruction } from './settle-destruction.ts'

/** HA's managers run every ten seconds, and a regular backup may hold the guest's lock. */
const releaseSeconds = 600

export type EarlierDestruction = Pick<GuestDestruction, 'stage' | 'record'>

/** One attempt to destroy a guest. */
interface Attempt {
  readonly run: LockedRun
  readonly facts: LabFacts
  readonly guest: DoomedGuest
  /** What is recorded, or about to be. */
  record: DestructionRecord
}

/**
 * `earlier` is the VMID's record, if any. Returns that of the destroyed guest. After a failure, a guest that is still whole
 * runs again if it did before.
 */
export async function destroyGuest(
  run: LockedRun,
  facts: LabFacts,
  guest: DoomedGuest,
  earlier: EarlierDestruction | undefined,
): Promise<DestructionRecord> {
  const pools = unlessEmpty(listFormerPools(run, facts, guest.name, earlier?.record))
  const record = omitUndefined({ ...(await createRecord(run, guest, earlier)), pools })
  const attempt: Attempt = { run, facts, guest, record }
  try {
    await saveRecord(attempt, {})
    await refuseIfStillNeeded(attempt)
    await shutDown(attempt)
    const lastStart = await queryLastStart(attempt)
    await backUp(attempt)

    await confirmUnchanged(attempt, lastStart)
    await refuseIfStillNeeded(attempt)
    await saveRecord(attempt, { state: 'removing' })
    await removeGuestReferences(run, guest, attempt.record.references ?? {})
    await destroyAndRecord(run.commands, guest, attempt.record)
    await warnAboutLeftVolumes(run, guest.name, guest)
    return { ...attempt.record, state: 'destroyed' }
  } catch (error) {
    if (asFailure(error).exit === 5) throw error
    return await recoverFromFailure(attempt, error)
  }
}

async function createRecord(
  run: LockedRun,
  guest: DoomedGuest,
  previous: EarlierDestruction | undefined,
): Promise<DestructionRecord> {
  const { name, tool, config } = guest
  const { stage, record: earlier } = previous ?? {}
  const unfinished = stage === 'stopping' || stage === 'removing' ? earlier : undefined
  if (unfinished !== undefined) await disarmStartTimer(run.commands, guest)
  if (unfinished?.backup !== undefined) await releaseBackup(run, guest.node, unfinished.backup)
  const kept = unfinished === undefined && earlier?.backup !== undefined ? [earlier.backup] : []
  const failed = unfinished ?? (stage === 'not-begun' || stage === 'called-off' ? earlier : undefined)

  return omitUndefined({
    state: 'stopping',
    name,
    tool,
    pveName: config.values.get(kindOf(guest).nameKey),
    at: new Date(run.clock.now()).toISOString(),
    wasRunning: unfinished?.wasRunning === true || (await queryGuestPower(run.commands, guest)).isRunning,
    attemptsSince: failed?.attemptsSince ?? (await findTimeAfterLastBackup(run, guest)),
    earlierBackups: unlessEmpty([...(earlier?.earlierBackups ?? []), ...kept]),
    references: mergeReferences(unfinished?.references, await readGuestReferences(run, guest)),
    risks: failed?.risks,
    pruning: earlier?.name === name ? earlier.pruning : undefined,
  })
}

async function saveRecord(attempt: Attempt, changes: Partial<DestructionRecord>): Promise<void> {
  const { run, guest } = attempt
  attempt.record = { ...attempt.record, ...changes }
  await run.keepLease()
  await writeDestructionRecord(run.session, guest.node, guest.vmid, attempt.record)
}

/** Also after the backup, because the guest can still be started again if another member has failed meanwhile. */
async function refuseIfStillNeeded({ run, record: { name, wasRunning, pools = [] } }: Attempt): Promise<void> {
  if (wasRunning === true) await assertPoolsCanSpare(run, { name, pools })
}

async function shutDown({ run, facts, guest, record }: Attempt): Promise<void> {
  const { commands } = run
  const { name, node, tool, vmid } = guest
  const cluster = new Cluster(run, node)
  if (isStartedByHa(record.references)) await cluster.setHaState(vmid, 'ignored')
  await waitUntilReleased(run, guest)

  const power = await queryGuestPower(commands, guest)
  if (isStopped(power)) return

  run.report({ kind: 'guest', host: name, detail: 'shutting down, to be destroyed' })
  await armStartTimer(commands, guest, guest.config)
  await cluster.shutDown(node, [{ ...guest, ...power }])
  await refuseUnreachableNodes(run, facts, name)
  await disarmStartTimer(commands, guest)

  if (isStopped(await queryGuestPower(commands, guest))) return
  const next = `shut it down from inside, or stop it with "${tool} stop ${vmid}" on ${node}, and deploy again`
  throw refused('guests-still-running', name, { what: `${name} did not shut down`, next })
}

/** Until HA has noticed that the guest has left it, it would start the guest again. */
async function waitUntilReleased(run: LockedRun, { name, node, tool, vmid }: DoomedGuest): Promise<void> {
  const blocker = await new Cluster(run, node).waitFor(
    `${name} to be free of HA and locks`,
    releaseSeconds,
    (guests) => {
      const guest = guests.find((each) => each.vmid === vmid)
      if (guest === undefined) return null
      if (guest.lock !== '') return `it is locked (${guest.lock})`
      return guest.ha === '' || doesHaKeepStopped(guest) ? null : `HA still manages it (${guest.ha})`
    },
  )
  if (blocker === null) return

  const next = `see "ha-manager status" and the tasks of ${node}; if no task holds a lock, run "${tool} unlock ${vmid}"; then deploy again`
  throw refused('guest-state-changed', name, { what: `${name} cannot be shut down: ${blocker}`, next })
}

/** An open connection may outlive the router or the VPN that a new one needs. */
async function refuseUnreachableNodes(run: LockedRun, facts: LabFacts, name: string): Promise<void> {
  const nodes = Object.values(run.target.hosts).filter(({ host, kind }) => kind === 'node' && facts.has(host))
  await mapConcurrently(nodes, async ({ host, way }) => {
    const logIn = async () => {
      const errors = await mapConcurrently(listSshRouteEndpoints(way), (each) => run.session.testLogin(host, each))
      return errors.includes(null) ? null : (errors[0]?.failure.what ?? null)
    }
    const problem = await waitUntilClear(run, `${host} to accept a new connection`, 20, logIn, [host])
    if (problem === null) return

    const next = `make sure that ${host} can be reached without ${name}, and deploy again`
    throw refused('host-unreachable', host, { what: `while ${name} is stopped, no login works: ${problem}`, next })
  })
}

/** The ID of a task, or undefined. A backup starts a VM's process, but no such task. */
async function queryLastStart({ run, guest }: Attempt): Promise<string | undefined> {
  return (await queryNewestGuestTask(run.commands, guest, guest.tool === 'pct' ? 'vzstart' : 'qmstart'))?.id
}

async function backUp(attempt: Attempt): Promise<void> {
  const { run, guest } = attempt
  if (guest.backupStorage === undefined) return

  refuseIfStopped(run, guest.name)
  run.report({ kind: 'guest', host: guest.name, detail: `making its final backup on ${guest.backupStorage}` })
  const backup = await createFinalBackup(run, guest, guest.backupStorage)
  await saveRecord(attempt, { backup })
  await secureFinalBackup(run, guest, backup)
}

/** A backup may take hours, in which an administrator may have started, edited or migrated the guest. */
async function confirmUnchanged(attempt: Attempt, lastStart: string | undefined): Promise<void> {
  const { run, facts, guest } = attempt
  const { commands } = run
  const current = await findGuestNow(commands, guest.node, guest.vmid)
  const hasSameDisks = ({ config }: Pick<DoomedGuest, 'config'>) =>
    isDeepStrictEqual(listIdentifyingSettings(config), listIdentifyingSettings(guest.config))

  const isUnchanged =
    current?.node === guest.node &&
    hasSameDisks(current) &&
    isStopped(await queryGuestPower(commands, guest)) &&
    (await queryLastStart(attempt)) === lastStart
  if (!isUnchanged) {
    const what = `${guest.name} was started, edited or migrated after it had been shut down`
    throw refused('guest-state-changed', guest.name, { what, next: 'deploy again, which makes a new backup' })
  }

  await refuseUndestroyable(
    run,
    facts,
    { ...guest, config: current.config, finalBackup: attempt.record.backup },
    await listNodeStorages(commands, guest.node),
  )
  await refuseUnreachableNodes(run, facts, guest.name)
  refuseIfStopped(run, guest.name)
}

/** The name and the volumes, with pending changes, because a shutdown applies those. */
function listIdentifyingSettings({ values }: DoomedGuest['config']): readonly string[] {
  const settings = [...values].filter(([key]) => isGuestVolumeKey(key) || key === 'hostname' || key === 'name')
  return settings.map(([key, value]) => `${key} ${parseGuestVolume(value).source}`).toSorted()
}

/** Throws, unless the guest turns out to be destroyed. */
async function recoverFromFailure({ run, guest, record }: Attempt, error: unknown): Promise<DestructionRecord> {
  const { name, node, vmid } = guest
  const cause = asFailure(error)
  const next = `${cause.failure.next}; a revert takes ${name} back into the lab`

  const settled = await settleDestruction(run, { node, vmid, record }).catch((later: unknown) => {
    const state = record.state === 'removing' ? 'may be partly destroyed' : 'was not destroyed, but may be stopped'
    const backup = record.state === 'removing' && record.backup !== undefined ? `; its backup is ${record.backup}` : ''
    throw reworded(cause, { now: `${name} ${state} (${reasonOf(later)})${backup}`, next })
  })
  if (settled.state === 'destroyed') return settled

  const power = record.wasRunning === true ? 'is running' : 'stays stopped'
  throw reworded(cause, { now: `${name} was not destroyed, and ${power} outside the lab`, next })
}
