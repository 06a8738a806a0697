/** Describes how a change affects the cluster: its guests, devices, pools, storage, users and version. */
import { defineEffect, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'
import { doClaimsOverlap, listGuestClaims, type GuestClaim } from '../../shared/guests/node-ties.ts'
import { proxmoxNodes, proxmoxService, selectGuestsByNameOrTag, type VmOrContainerHost } from '../definition.ts'
import { filterValues, getOwn, unique } from '../../shared/collections.ts'
import { formatStorageOptions } from '../storage.ts'
import { describeAccessChanges } from './access-effects.ts'
import { describeGuestChangeImpact } from './guest-effects.ts'
import { matchOldAndNewGuests, type GuestBeforeAndAfter } from './guest-pairs.ts'
import { describeProtectionChanges } from './protection-effects.ts'
import { describeDestructions, describeReusedVmid, isDestroyed } from './destruction-effects.ts'

const storageAdded = defineEffect('storage-added', 'info', 'Adds the storage', 'storage')
const storageRemoved = defineEffect('storage-removed', 'notice', 'Removes the storage', 'storage')
const repositoryChanged = defineEffect('repository-changed', 'info', 'Switches updates to', 'repository', false)

type Service = Partial<ProxmoxService>

export function describeProxmoxChangeImpact(before: Lab, after: Lab): readonly LabEffect[] {
  const pairs = matchOldAndNewGuests(before, after).filter((pair) => !isDestroyed(after, pair))
  const old: Service = proxmoxService(before) ?? {}
  const next: Service = proxmoxService(after) ?? {}
  const [oldStorages = [], storages = []] = [old, next].map(({ storage = {} }) => Object.keys(storage))
  const hasSameDefaults = JSON.stringify([before.networks, old]) === JSON.stringify([after.networks, next])
  const changed = pairs.filter((pair) => !hasSameDefaults || JSON.stringify(pair.old) !== JSON.stringify(pair.next))
  const removedStorages = setDifference(oldStorages, storages)
  const effects = [
    ...describeDestructions(before, after),
    ...changed.flatMap((pair) => (pair.old === undefined && pair.next ? describeReusedVmid(before, pair.next) : [])),
    ...changed.flatMap((pair) => describeGuestChangeImpact(before, after, pair)),
    ...describeDeviceHandovers(changed),
    ...changed.flatMap((pair) => describePoolChanges(old, next, pair)),
    ...describeProtectionChanges(before, after, pairs),
    ...setDifference(storages, oldStorages).map((id) => storageAdded(id, `The storage ${id} is added.`)),
    ...removedStorages.map((id) => storageRemoved(id, `The storage ${id} is removed. Its data is not deleted.`)),
    ...storages.flatMap((id) => describeStorageOptions(old, next, id)),
    ...describeAccessChanges(old, next, (path) => describeAclPath(after, path) || describeAclPath(before, path)),
  ]
  if (next.repository !== undefined && next.repository !== old.repository)
    effects.push(repositoryChanged(next.repository, `The nodes use the ${next.repository} repositories.`))
  return effects
}

function describeAclPath(lab: Lab, path: string): string {
  const [, kind = '', id] = path.split('/')
  const join = (hosts: readonly { readonly name: string }[]) => hosts.map(({ name }) => name).join(', ')
  if (kind === '') return `${join(proxmoxNodes(lab))} and all guests`
  if (id === undefined) return kind === 'nodes' ? join(proxmoxNodes(lab)) : kind === 'vms' ? 'all guests' : ''
  if (kind === 'vms') return join(Object.values(lab.hosts).filter(({ guest }) => String(guest?.vmid) === id))

  const pool = kind === 'pool' ? getOwn(proxmoxService(lab)?.pools ?? {}, path.slice('/pool/'.length)) : undefined
  return join(selectGuestsByNameOrTag(lab, pool?.guests ?? []))
}

const optionsChanged = defineEffect('storage-options-changed', 'info', 'Changes the options of', 'storage')
const remountNeeded = defineEffect('storage-options-changed', 'notice', 'Changes the mount options of', 'storage')
const snapshotsChanged = defineEffect('storage-options-changed', 'notice', 'Changes the snapshots of', 'storage')

function describeStorageOptions(before: Service, after: Service, id: string): readonly LabEffect[] {
  const [old, next] = [before, after].map(({ storage = {} }) => {
    const found = getOwn(storage, id)
    return found && formatStorageOptions(found)
  })
  if (old === undefined || next === undefined) return []

  const changed = unique([...next.keys(), ...old.keys()]).filter((name) => old.get(name) !== next.get(name))
  return changed.map((name) => {
    const change = next.has(name) ? `gets ${name}: ${next.get(name)}` : `returns to Proxmox VE's default for "${name}"`
    const detail = `The storage ${id} ${change}.`
    // Proxmox VE mounts a share only if it is not mounted yet.
    if (name === 'options' || name === 'smbversion')
      return remountNeeded(
        id,
        `${detail} This takes effect when a node mounts it again. Reboot each node or, while nothing uses the storage there, run: umount /mnt/pve/${id}`,
      )
    if (name === 'snapshot-as-volume-chain')
      return snapshotsChanged(
        id,
        `${detail} The deployment stops if this changes the setting for existing qcow2 disks.`,
      )
    return optionsChanged(id, detail)
  })
}

const handedOver = defineEffect('guest-device-in-use', 'notice', 'Needs two commits to move a device to', 'guest')

/**
 * Warns about a device of a node that one VM gives up in the same commit in which another gets it. No order of steps is
 * enough for that: a swap has none, a postponed restart keeps the device, and `deploy` refuses a disk that is attached.
 */
function describeDeviceHandovers(pairs: readonly GuestBeforeAndAfter[]): readonly LabEffect[] {
  const released = pairs.flatMap(({ old, next }) => listOwnClaims(old, next))
  const effects: LabEffect[] = []
  for (const [host, claim] of pairs.flatMap(({ old, next }) => listOwnClaims(next, old)))
    for (const [{ name, guest }, other] of released) {
      const isConflict = doClaimsOverlap(claim, other) && (claim.isExclusive || other.isExclusive)
      if (!isConflict || guest.node !== host.guest.node || guest.vmid === host.guest.vmid) continue
      const first = guest.create?.restart === false ? `, deploy and reboot ${name}` : ' and deploy'
      const detail = `${host.name} may get ${claim.tie?.what} while ${name} still has it, and then the deployment fails. Use two commits: remove it from ${name}${first}, then add it to ${host.name}.`
      effects.push(handedOver(host.name, detail))
    }
  return effects
}

/** The claims that one version of a guest has, and the other lacks. */
function listOwnClaims(host?: VmOrContainerHost, other?: VmOrContainerHost): [VmOrContainerHost, GuestClaim][] {
  if (host?.guest.type !== 'vm') return []
  const kept = other?.guest.node === host.guest.node ? listGuestClaims(other) : []
  return listGuestClaims(host)
    .filter((claim) => !kept.some(({ resource, id }) => resource === claim.resource && id === claim.id))
    .map((claim) => [host, claim])
}

const joined = defineEffect('pool-joined', 'notice', 'Changes the pool of', 'guest')
const left = defineEffect('pool-left', 'notice', 'Changes the pool of', 'guest')
const poolKept = defineEffect('pool-kept', 'info', 'Keeps the pool of', 'guest')

/** Describes guests that join or leave a pool, because backup jobs and permissions can select guests by their pool. */
function describePoolChanges(before: Service, after: Service, { name, old, next }: GuestBeforeAndAfter): LabEffect[] {
  if (old === undefined) return []
  const previous = listPools(before, old)
  if (next === undefined) return previous.map((pool) => poolKept(name, `${name} stays in the pool ${pool}.`))
  const current = listPools(after, next)
  return [
    ...setDifference(previous, current).map((pool) =>
      left(name, `${name} leaves the pool ${pool}, whose backup jobs and permissions no longer apply to it.`),
    ),
    ...setDifference(current, previous).map((pool) =>
      joined(name, `${name} joins the pool ${pool}, whose backup jobs and permissions then apply to it.`),
    ),
  ]
}

function listPools({ pools = {} }: Service, { name, tags }: VmOrContainerHost): readonly string[] {
  return Object.keys(filterValues(pools, ({ guests = [] }) => [name, ...tags].some((each) => guests.includes(each))))
}

const versionChanged = defineEffect('proxmox-version-changed', 'notice', 'Needs all nodes on', 'version')

export function describePveVersionChange(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [before, after].map((lab) => proxmoxService(lab)?.version)
  if (old === undefined || next === undefined || old === next) return []
  const detail =
    next === 9
      ? "The lab now needs Proxmox VE 9, but quorate does not upgrade the nodes. Upgrade them by hand, one at a time (see quorate's docs/operate/updates.md). No HA file is written until all run Proxmox VE 9 and it has converted the HA groups to rules."
      : `The lab now needs Proxmox VE ${next}, but a node cannot be downgraded. No HA file is written while a node runs version 9.`
  return [versionChanged(`Proxmox VE ${next}`, detail)]
}
