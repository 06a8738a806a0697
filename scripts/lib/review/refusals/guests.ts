/** Predicts which guests a deployment refuses to create or to change. Pure. */
import type { GuestCreationPlan } from '../../../../renderers/renderer.ts'
import { parseGuestConfigPath } from '../../../../renderers/shared/guests/config-path.ts'
import { listHostIps } from '../../../../renderers/shared/guests/storage-servers.ts'
import { refused } from '../../failure.ts'
import {
  findManualPackages,
  identityChangedError,
  isSameIdentity,
  manualPackagesError,
} from '../../proxmox/guests/creation-rules.ts'
import {
  changesReplication,
  findHardwareConflict,
  hardwareConflictError,
  storageMismatchError,
} from '../../proxmox/guests/hardware-conflicts.ts'
import { adviseOnSuccessor, givesUpAddress, listNicAddresses } from '../../proxmox/guests/needs/nic-addresses.ts'
import type { DeployedGuest } from './deployed-guests.ts'
import { listMoves } from './moves.ts'
import type { PlannedChange, Prediction } from './prediction.ts'

interface ChangingGuest {
  readonly name: string
  readonly plan: GuestCreationPlan
  /** Undefined if the old lab does not have its VMID. */
  readonly old: DeployedGuest | undefined
}

export function predictGuestRefusals(change: PlannedChange): readonly Prediction[] {
  const { before, after, changes, deployed, effects } = change
  const changed = new Set(changes.map(({ path }) => parseGuestConfigPath(path)?.vmid))
  const byVmid = new Map(Object.values(before.guests ?? {}).map((plan) => [plan.vmid, plan]))
  const moving = new Set(listMoves(change).map(({ host }) => host))
  const created = new Set(effects.filter(({ kind }) => kind === 'guest-created').map(({ subject }) => subject))
  const owners = new Map(deployed.hosts.flatMap((host) => listHostIps(host).map((ip) => [ip, host.guest.vmid])))

  return Object.entries(after.guests ?? {}).flatMap(([name, plan]): Prediction | readonly Prediction[] => {
    const previous = before.guests?.[name] ?? byVmid.get(plan.vmid)
    if (previous !== undefined && !isSameIdentity(previous, plan)) {
      const error = identityChangedError([{ host: name, previous, next: plan }])
      const unless = `${name} has not been deployed with its old VMID and type`
      return { error, verb: 'change the VMID or type of', subject: name, noun: 'guest', replaces: 'all', unless }
    }
    if (!changed.has(plan.vmid)) return []

    const guest = { name, plan, old: deployed.find(plan.vmid) }
    const isNew = previous === undefined && created.has(name)
    if (previous === undefined && !isNew) return []
    return [
      ...(isNew ? predictManualPackages(change, name) : predictHardwareRefusals(guest, moving.has(name))),
      ...predictUsedAddresses(change, guest, owners),
    ]
  })
}

function predictManualPackages({ before, after }: PlannedChange, name: string): readonly Prediction[] {
  const needed = findManualPackages(after, name)
  if (needed === null) return []

  // The first deployment of an imported lab finds its guests.
  const isUncertain = Object.keys(before.hosts).length === 0
  const unless = isUncertain ? `${name} exists already` : undefined
  return [{ error: manualPackagesError([needed]), verb: 'create', subject: name, noun: 'guest', unless, isUncertain }]
}

function predictHardwareRefusals({ name, plan, old }: ChangingGuest, isMoving: boolean): readonly Prediction[] {
  if (old === undefined) return []

  const { storage, deployed, wanted, host } = old
  const about = { subject: name, noun: 'guest', unless: 'that was already done in Proxmox VE' }
  const predictions: Prediction[] = []
  if (
    storage !== undefined &&
    storage !== plan.storage &&
    changesReplication(deployed.get('copies'), wanted.get('copies'))
  )
    predictions.push({
      ...about,
      error: storageMismatchError(name, plan.storage, storage),
      verb: 'change the replication of',
    })

  const conflict = findHardwareConflict(old, isMoving)
  if (conflict === undefined) return predictions

  // "quorate pull" writes the new storage of a disk that was moved in the web interface.
  const isOnlyStorage = findHardwareConflict(old, true) === undefined
  // Of a VM that quorate has not created, the old lab may have had the wrong slots.
  const { existing, clone, diskGiB } = host.guest.create ?? {}
  const hasUnknownSlots =
    host.guest.type === 'vm' && diskGiB === undefined && (existing === true || clone !== undefined)

  const error = hardwareConflictError(name, conflict)
  const isUncertain = isOnlyStorage || hasUnknownSlots
  return [...predictions, { ...about, error, verb: 'change the disks of', isUncertain }]
}

/** `owners` has the VMID for each address of the old lab's guests. */
function predictUsedAddresses(
  { after, deployed }: PlannedChange,
  { name, plan, old }: ChangingGuest,
  owners: ReadonlyMap<string, number>,
): readonly Prediction[] {
  return listNicAddresses(deployed.listWantedLines(plan.vmid)).flatMap(({ ip, nic, bridge }) => {
    const vmid = owners.get(ip)
    const holder = vmid === undefined || vmid === plan.vmid ? undefined : deployed.find(vmid)
    if (holder === undefined) return []
    const staying = Object.values(after.guests ?? {}).find((each) => each.vmid === vmid)
    if (givesUpAddress(holder, staying, ip)) return []

    // Only the address of a new guest is pinged, and so found in a guest that sets it by itself.
    const isConfigured = listNicAddresses(holder.actual).some((each) => each.ip === ip && each.nic === nic)
    const isLeaving = after.guestOrder?.some((each) => each.vmid === vmid) !== true
    if (!isConfigured && (old !== undefined || !isLeaving)) return []

    const owner = holder.host.name
    const free = isLeaving ? `destroy ${owner}` : `reboot ${owner} with its new address`
    const isDoomed = after.guestsToDestroy?.[owner]?.vmid === vmid
    const error = refused('address-in-use', name, {
      what: `${name} would get ${ip} on ${bridge}, but ${owner} still has that address`,
      next: isDoomed
        ? adviseOnSuccessor(name, owner)
        : `write another address in guests/${name}.yaml, or ${free} in an earlier deployment`,
    })
    const verb = old === undefined ? 'create' : 'change the address of'
    const isUncertain = holder.host.guest.create?.boot === false
    return { error, verb, subject: name, noun: 'guest', unless: `${owner} is stopped`, isUncertain }
  })
}
