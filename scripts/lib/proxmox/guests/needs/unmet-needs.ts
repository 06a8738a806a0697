/** Asks a node for the storages, the files and the template that a guest needs. */
import { parseGuestVolume } from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import { formatTruncatedList } from '../../../../../renderers/shared/words.ts'
import { nullForFailure } from '../../../failure.ts'
import type { PveQueryRunner } from '../../pvesh.ts'
import { findStorageProblem, type StorageProblem } from '../../storage-problem.ts'
import type { GuestView } from '../../storage-users.ts'
import { listStorageVolumes, queryImageSizeBytes, type PveNodeStorage } from '../../storages.ts'
import { findCloneProblem } from './clone-source.ts'
import type { GuestNeeds } from './list-needs.ts'

export interface ExpectedStorage extends PveNodeStorage {
  /** The run has yet to add or change it, so its state and its files are not known. */
  readonly isPlanned?: true
}

/** The nodes as they are when the guest is created or changed. */
export interface NodeOutlook {
  readonly commands: PveQueryRunner
  isInRun(node: string): boolean
  listStorages(node: string): Promise<readonly ExpectedStorage[]>
  /** All guests of the node's cluster. */
  listGuests(node: string): Promise<readonly GuestView[]>
}

export interface UnmetNeed {
  /** "unknown-file" is one on a planned storage. */
  readonly kind: StorageProblem['kind'] | 'file' | 'unknown-file' | 'clone'
  readonly what: string
  readonly next: string
  /** The file that the guest cannot get. */
  readonly volume?: string
}

/** Listing the storages also mounts those in the network, so that no file is written below an empty mount point. */
export async function findUnmetNeeds(outlook: NodeOutlook, needs: GuestNeeds): Promise<readonly UnmetNeed[]> {
  const { name, node, creation } = needs
  const unmet: UnmetNeed[] = []

  for (const demand of needs.storages.filter((each) => outlook.isInRun(each.node))) {
    const storages = await outlook.listStorages(demand.node)
    const problem = findStorageProblem(storages, name, demand)
    if (problem === null) continue

    const { kind, what, fix } = problem
    const isNewDisk = demand.bytes !== undefined && demand.content !== undefined
    const choice = isNewDisk ? adviseOnOtherStorage(needs, demand, storages) : ''
    unmet.push({ kind, what, next: `${choice}${fix}` })
  }

  for (const volume of needs.files) {
    const problem = await findFileProblem(outlook, needs, volume)
    if (problem !== null) unmet.push({ ...problem, volume })
  }

  if (creation?.clone !== undefined) {
    const problem = findCloneProblem(name, creation, await outlook.listGuests(node), await outlook.listStorages(node))
    if (problem !== null) unmet.push({ kind: 'clone', ...problem })
  }
  return unmet
}

/** The guest's file may name no storage at all, so the advice has the key. */
function adviseOnOtherStorage(
  { name, creation }: GuestNeeds,
  { node, storage, content = '' }: GuestNeeds['storages'][number],
  storages: readonly PveNodeStorage[],
): string {
  const suitable = storages.filter((each) => each.isActive && each.content.includes(content))
  const place = `${creation?.storage === storage ? 'under "create"' : 'for that disk'} in guests/${name}.yaml`

  const [other] = suitable.map(({ id }) => id).toSorted()
  if (other !== undefined) return `write  storage: ${other}  ${place}, or `

  const local = storage === 'local' ? null : findStorageProblem(storages, name, { node, storage: 'local', content })
  return local?.kind === 'content' ? `write  storage: local  ${place}, and ${local.fix}; or ` : ''
}

async function findFileProblem(outlook: NodeOutlook, needs: GuestNeeds, volume: string): Promise<UnmetNeed | null> {
  const { commands } = outlook
  const { name, node, creation } = needs
  const { storage = '' } = parseGuestVolume(volume)
  const folder = volume.slice(0, volume.indexOf('/') + 1)
  const correct = `correct ${volume} in guests/${name}.yaml`

  // Proxmox VE reads a file whatever the storage's content types are, but starts no VM with such an ISO.
  const isBootedIso = creation !== undefined && folder.endsWith(':iso/')
  const storages = await outlook.listStorages(node)
  const problem = findStorageProblem(storages, name, { node, storage, ...(isBootedIso && { content: 'iso' }) })
  if (problem !== null) return { kind: problem.kind, what: problem.what, next: `${correct}, or ${problem.fix}` }

  const next = `${correct}, or upload the file to "${storage}" on ${node}`
  if (storages.some(({ id, isPlanned }) => id === storage && isPlanned === true))
    return { kind: 'unknown-file', what: `${name} needs ${volume}, which ${node} cannot look for yet`, next }

  if ((await queryImageSizeBytes(commands, node, volume).catch(nullForFailure)) !== null) return null

  // The query also fails for a file whose format it cannot tell. An image may be inside an OVA.
  const volumes = (await listStorageVolumes(commands, node, storage, {})).map(({ id }) => id)
  if (volumes.some((id) => `${volume}/`.startsWith(`${id}/`))) return null

  const similar = formatTruncatedList(volumes.filter((id) => id.startsWith(folder)).toSorted(), 10)
  const what = `${name} needs ${volume}, which is not on ${node}; "${storage}" has ${similar || 'no file of that type'}`
  return { kind: 'file', what, next }
}
