/** Finds whoever else would lose data with a guest's volumes: other guests, and storages that lie in such a volume. */
import {
  findOtherOwner,
  findVolumeOwner,
  listConfiguredVolumes,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { PveSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { queryOrFail } from '../../hosts/command-runner.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import printPathAliasesScript from '../../proxmox/print-path-aliases.sh'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import type { ClusterStorageUses, ConfiguredGuest } from '../../proxmox/storage-users.ts'
import { findVolumeAtPath, formatDatasetPath } from '../../proxmox/volume-paths.ts'
import type { DoomedGuest, Obstacle } from './doomed-guest.ts'

type VolumeOwner = Pick<DoomedGuest, 'name' | 'vmid' | 'config'>

/** Pure. */
export function findSharedVolumes(guest: VolumeOwner, { guests, storages }: ClusterStorageUses): readonly Obstacle[] {
  const { name, vmid, config } = guest
  const obstacles: Obstacle[] = []
  for (const other of guests.filter((each) => each.vmid !== vmid)) {
    const used = other.uses.find(({ source }) => isDeletedWith(vmid, source))
    if (used !== undefined) obstacles.push(describeUse(name, other, used.source, used.path))
  }

  for (const storage of storages.values()) {
    const volume = findVolumeAtPath(storages, findStoragePath(storage))
    if (volume === undefined || !isDeletedWith(vmid, volume)) continue
    const next = `move the storage "${storage.id}" out of ${name}'s volume, or remove it, in an earlier deployment`
    obstacles.push({ what: `the storage "${storage.id}" is in its volume ${volume}`, next })
  }

  for (const volume of listConfiguredVolumes(config.current)) {
    const owner = findOtherOwner(volume, vmid)
    if (owner !== undefined)
      obstacles.push({ what: `it shares ${volume.source} with guest ${owner}`, next: `remove ${volume.key} from it` })
  }
  return obstacles
}

/** Asks `nodes` where the other guests' paths lead, because a link or a mount may end in one of the guest's volumes. */
export async function findIndirectUses(
  commands: PveQueryRunner,
  { name, vmid }: VolumeOwner,
  { guests, storages }: ClusterStorageUses,
  nodes: readonly string[],
): Promise<readonly Obstacle[]> {
  const others = guests.filter((each) => each.vmid !== vmid && nodes.includes(each.node))
  const uses = others.flatMap((user) => user.otherPaths.map((path) => ({ user, path })))

  const found = await mapConcurrently([...Map.groupBy(uses, ({ user }) => user.node)], async ([node, onNode]) => {
    const argv = ['sh', '-c', printPathAliasesScript.text, 'sh', ...onNode.map(({ path }) => path)]
    const lines = (await queryOrFail(commands, node, argv, "resolving the guests' paths")).split('\n')

    return onNode.flatMap(({ user, path }, position) => {
      const aliases = lines.filter((line) => line.startsWith(`${position}\t`)).map((line) => line.replace(/^\d+\t/, ''))
      const paths = aliases.map((alias) => (alias.startsWith('/') ? alias : formatDatasetPath(alias)))
      const volume = paths
        .flatMap((each) => findVolumeAtPath(storages, each) ?? [])
        .find((id) => isDeletedWith(vmid, id))
      return volume === undefined ? [] : [describeUse(name, user, volume, path)]
    })
  })
  return found.flat()
}

/** The volume of a linked clone has that of its template in front. */
function isDeletedWith(vmid: number, source: string): boolean {
  const isBase = new RegExp(`:(?:${vmid}/)?base(?:vol)?-${vmid}-`)
  return findVolumeOwner({ source }) === vmid || isBase.test(source)
}

function findStoragePath({ type, value }: PveSection): string {
  return type === 'zfspool' ? formatDatasetPath(value('pool')) : value('path')
}

function describeUse(
  owner: string,
  { vmid, names: [name] }: ConfiguredGuest,
  volume: string,
  path: string | undefined,
): Obstacle {
  const user = name === undefined ? `guest ${vmid}` : `guest ${vmid} (${name})`
  return {
    what: `${user} needs its volume ${volume}${path === undefined ? '' : ` for ${path}`}`,
    next: `move that data to a volume of guest ${vmid} alone, or remove it from that guest's configuration; if this commit does that, first deploy it with --without ${owner}`,
  }
}
