/** Says what happens to the disks of a guest that gets another node and another storage in one change. */
import { canCopyVolumeOffline } from '../../shared/guests/storage-transfer.ts'
import { findStorageDefinition } from '../definition.ts'
import { resolveGuestStorage } from '../../shared/guests/storage-servers.ts'
import { isSharedStorage, pveStorageType } from '../storage.ts'
import type { GuestChange } from './guest-pairs.ts'

interface StoragePair {
  readonly from: string
  readonly to: string
}

export interface StorageMove {
  /** Sentences about the disks. */
  readonly detail: string
  /** Set if the deployment is refused. */
  readonly isBlocked: boolean
}

/** Null if the guest stays on its node, or all its disks stay on their storages. */
export function describeStorageMove(change: GuestChange): StorageMove | null {
  const { name, old, next } = change
  const { node, type } = next.host.guest
  if (old.host.guest.node === node) return null

  const first = findFirstDiskMove(change)
  const pairs = [...(first === null ? [] : [first]), ...listOtherDiskMoves(change)]
  if (pairs.length === 0) return null

  const findOld = (id: string) => findStorageDefinition(old.lab, id)
  const isShared = ({ from }: StoragePair) => findOld(from) !== undefined && isSharedStorage(findOld(from)!)
  const needsQemu = ({ from, to }: StoragePair) => {
    const [source, target] = [findOld(from), findStorageDefinition(next.lab, to)]
    return (
      source !== undefined &&
      target !== undefined &&
      !canCopyVolumeOffline(pveStorageType(source), pveStorageType(target))
    )
  }

  const live = pairs.find(needsQemu)
  const byHand = 'First move its disks by hand to a storage that both nodes have.'
  const block = (reason: string, advice = byHand) => ({
    detail: `${name} cannot migrate to ${node}, because ${reason}. ${advice}`,
    isBlocked: true,
  })
  if (pairs.some(isShared)) return block('a migration does not copy the disks on a shared storage')
  if (old.host.guest.lossMinutes !== undefined) return block('HA cannot change its storage', 'Remove "survives" first.')
  if (live !== undefined && (type === 'lxc' || old.host.guest.create.tpm !== undefined))
    return block(`Proxmox VE cannot copy its ${type === 'lxc' ? 'disks' : 'TPM state'} from ${live.from} to ${live.to}`)

  const sentences = pairs.map(({ from, to }) =>
    from === first?.from && findOld(from) === undefined
      ? `If ${node} lacks ${from}, its disks there are copied to ${to}. Otherwise they stay on ${from}.`
      : `Its disks on ${from} are copied to ${to}.`,
  )
  if (live !== undefined) sentences.push('That needs the VM to be running.')
  return { detail: [...new Set(sentences)].join(' '), isBlocked: false }
}

/** The hosts do not record the storage of the first disk, so that disk moves only if the new node lacks its storage. */
export function findFirstDiskMove({ old, next }: GuestChange): StoragePair | null {
  const { node } = next.host.guest
  const [from, to] = [resolveGuestStorage(old.lab, old.host), resolveGuestStorage(next.lab, next.host)]
  if (from === to || old.host.guest.node === node) return null

  const definition = findStorageDefinition(next.lab, from) ?? findStorageDefinition(old.lab, from)
  const isOnNode = definition !== undefined && (definition.nodes?.includes(node) ?? true)
  return isOnNode ? null : { from, to }
}

function listOtherDiskMoves({ old, next }: GuestChange): readonly StoragePair[] {
  const [before, after] = [old, next].map(({ host }) => ({ ...host.guest.create.disks, ...host.guest.create.mounts }))

  return Object.entries(after ?? {}).flatMap(([place, { storage: to }]) => {
    if (before?.[place] === undefined || to === undefined) return []
    const from = before[place].storage ?? resolveGuestStorage(old.lab, old.host)
    return from === to ? [] : [{ from, to }]
  })
}
