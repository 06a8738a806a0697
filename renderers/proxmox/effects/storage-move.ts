/** Says what happens to the disks of a guest that gets another node and another storage in one change. */
import { canCopyVolumeOffline } from '../../shared/guests/storage-transfer.ts'
import { findStorageDefinition } from '../definition.ts'
import { resolveGuestStorage } from '../../shared/guests/storage-servers.ts'
import { pveStorageType } from '../storage.ts'
import type { GuestChange } from './guest-pairs.ts'

interface StoragePair {
  readonly from: string
  readonly to: string
}

/** Null if the guest stays on its node, or all its disks stay on their storages. The review omits this if the move is refused. */
export function describeStorageMove(change: GuestChange): string | null {
  const { old, next } = change
  const { node } = next.host.guest
  if (old.host.guest.node === node) return null

  const first = findFirstDiskMove(change)
  const pairs = [...(first === null ? [] : [first]), ...listOtherDiskMoves(change)]
  if (pairs.length === 0) return null

  const findOld = (id: string) => findStorageDefinition(old.lab, id)
  const needsQemu = ({ from, to }: StoragePair) => {
    const [source, target] = [findOld(from), findStorageDefinition(next.lab, to)]
    return (
      source !== undefined &&
      target !== undefined &&
      !canCopyVolumeOffline(pveStorageType(source), pveStorageType(target))
    )
  }

  const sentences = pairs.map(({ from, to }) =>
    from === first?.from && findOld(from) === undefined
      ? `If ${node} lacks ${from}, its disks there are copied to ${to}. Otherwise they stay on ${from}.`
      : `Its disks on ${from} are copied to ${to}.`,
  )
  if (pairs.some(needsQemu) && next.host.guest.type === 'vm') sentences.push('That needs the VM to be running.')
  return [...new Set(sentences)].join(' ')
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
