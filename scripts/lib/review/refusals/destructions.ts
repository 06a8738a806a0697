/** Predicts which guests with "destroy" a deployment refuses to destroy. Pure. */
import { parsePveStorageCfg } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { listHostIps } from '../../../../renderers/shared/guests/storage-servers.ts'
import type { GuestDestructionPlan } from '../../bundle/guests/destruction-plans.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import type { DoomedGuest, Obstacle } from '../../deploy/destruction/doomed-guest.ts'
import {
  cannotDestroyError,
  describeGaps,
  findLabTransferLimit,
  findLackOfTime,
  findProtection,
  findServedStorages,
  findVotes,
  listConfiguredGaps,
  otherGuestError,
  sumDiskSizes,
} from '../../deploy/destruction/obstacle-rules.ts'
import type { FailureError } from '../../failure.ts'
import { defaultTransferLimit } from '../../proxmox/transfer-limit.ts'
import { readClusterFile, type DeployedGuest } from './deployed-guests.ts'
import type { PlannedChange, Prediction } from './prediction.ts'

/** The file of such a guest changes nothing on it, so the facts are those of its old file. */
export function predictDestructionRefusals(change: PlannedChange): readonly Prediction[] {
  return Object.entries(change.after.guestsToDestroy ?? {}).flatMap(([name, plan]) => {
    const old = change.deployed.find(plan.vmid)
    return (old && predictRefusal(change, name, plan, old)) ?? []
  })
}

function predictRefusal(
  change: PlannedChange,
  name: string,
  plan: GuestDestructionPlan,
  old: DeployedGuest,
): Prediction | null {
  const { before, after } = change
  const { node } = old.host.guest
  const predict = (error: FailureError, remark?: string): Prediction => {
    return { error, verb: 'destroy', subject: name, noun: 'guest', replaces: ['guest-destroyed'], remark }
  }

  const owner = old.host.name
  if (owner !== name || old.tool !== plan.tool) {
    const remark = `To destroy that guest, write  destroy: ${owner}  in its unchanged file, guests/${owner}.yaml.`
    return predict(otherGuestError(name, plan.vmid, { name: owner, node }), remark)
  }

  const guest: DoomedGuest = { ...plan, name, node, config: old.config }
  const hasBackup = plan.backupStorage !== undefined
  const limit = findLabTransferLimit(after, node) ?? findLabTransferLimit(before, node)
  const slowness = hasBackup ? findSlowBackup(change, guest, limit ?? defaultTransferLimit) : []
  const obstacles = [
    ...findProtection(guest),
    ...findUsers(change, guest, [name, ...plan.addresses, ...listHostIps(old.host)]),
    ...(hasBackup ? describeGaps(guest, listConfiguredGaps(guest)) : []),
    ...(limit === undefined ? [] : slowness),
  ]
  if (obstacles.length > 0) {
    // The same commit destroys it if the obstacle is removed by hand.
    const loss = hasBackup
      ? `Once that is resolved, ${name} is destroyed with all its disks, after a final backup.`
      : `It has "finalBackup: false", so its data is lost once it can be destroyed.`
    return predict(cannotDestroyError(name, obstacles), loss)
  }

  if (slowness.length === 0) return null
  const unless = 'the datacenter has a bandwidth limit of its own that is high enough'
  return { ...predict(cannotDestroyError(name, slowness)), unless, isUncertain: true }
}

/** The checks run before the steps, and again after them. */
function findUsers({ before, after }: PlannedChange, guest: DoomedGuest, names: readonly string[]): Obstacle[] {
  const { name, node } = guest
  const served = [before, after].map((lab) =>
    findServedStorages(guest, names, parsePveStorageCfg(readClusterFile(lab, node, 'storage.cfg'))),
  )
  const groups = Object.values(before.hosts).flatMap((bundle) => bundle.groups)
  return [
    ...(served.find(({ length }) => length > 0) ?? []),
    ...findVotes(name, names, groups, readClusterFile(before, node, 'corosync.conf')),
  ]
}

/** Only the node knows the size of a container's files, and only the run knows its time limit. */
function findSlowBackup({ after }: PlannedChange, guest: DoomedGuest, kibPerSecond: number): readonly Obstacle[] {
  const { tool, node } = guest
  const bytes = tool === 'qm' ? sumDiskSizes(guest) : 0
  const limits = { timeoutFactor: timeoutFactor(after, node), runMinutes: Infinity }
  return findLackOfTime({ tool, bytes, isOnServer: false, kibPerSecond, ...limits })
}
