/**
 * Finds the volumes that a migration cannot copy. Pure. Based on pve-container 6.1.10 (LXC/Migrate.pm) and qemu-server
 * 9.2.6 (QemuMigrate.pm).
 */
import {
  findOtherOwner,
  listConfiguredVolumes,
  type GuestConfigSetting,
} from '../../../../../renderers/shared/formats/parse-guest-config.ts'
import {
  parsePveStorageCfg,
  isSharedStorageSection,
} from '../../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { sumBy } from '../../../../../renderers/shared/collections.ts'
import type { GuestMigrationPrecheckFacts, MigrationObstacle } from './migration-precheck.ts'

type Facts = GuestMigrationPrecheckFacts

export function findDiskObstacles(facts: Facts): readonly MigrationObstacle[] {
  const local = listLocalVolumes(facts, facts.config.current)
  const isos = local.filter(({ source }) => source.includes(':iso/')).map(({ key }) => key)
  const iso = `it has an ISO from a local storage in its drive (${isos.join(', ')})`
  return [
    ...(isos.length === 0 ? [] : [{ kind: 'device', what: iso } as const]),
    ...findOwnerObstacles(facts, local),
    ...findSpaceObstacles(facts, local),
    ...findSnapshotObstacles(facts),
  ]
}

function listLocalVolumes({ files, target }: Facts, settings: readonly GuestConfigSetting[]) {
  const sections = parsePveStorageCfg(files.get('storage.cfg') ?? '')
  return listConfiguredVolumes(settings).flatMap(({ storage: id, ...volume }) => {
    const [section, onTarget] = [sections.get(id ?? ''), target.storages.find((storage) => storage.id === id)]
    const isShared = section === undefined ? onTarget?.isShared === true : isSharedStorageSection(section)
    const [type, hasVolumeChains] = [
      section?.type ?? onTarget?.type,
      section?.isSet('snapshot-as-volume-chain') === true,
    ]
    return id === undefined || isShared ? [] : [{ ...volume, storage: id, type, hasVolumeChains }]
  })
}

type LocalVolume = ReturnType<typeof listLocalVolumes>[number]

function findOwnerObstacles({ guest }: Facts, volumes: readonly LocalVolume[]): readonly MigrationObstacle[] {
  return volumes.flatMap((volume) => {
    const owner = findOtherOwner(volume, guest.vmid)
    const what = `its ${volume.key} is the local volume ${volume.source}, which belongs to guest ${owner}`
    return owner === undefined ? [] : [{ kind: 'device', what } as const]
  })
}

function findJobToTarget({ guest, jobs, target }: Facts) {
  return jobs.find((job) => job.vmid === guest.vmid && job.target === target.name && !job.isDisabled)
}

function findSpaceObstacles(facts: Facts, volumes: readonly LocalVolume[]): readonly MigrationObstacle[] {
  if (findJobToTarget(facts)?.hasReplica === true) return []
  return facts.target.storages.flatMap(({ id, isActive, freeBytes }) => {
    const storageVolumes = volumes.filter(({ storage }) => storage === id)
    const bytes = sumBy(storageVolumes, ({ sizeBytes }) => sizeBytes || 0)
    const what = `the storage ${id} on ${facts.target.name} does not have ${Math.ceil(bytes / 2 ** 30)} GiB free`
    return storageVolumes.length === 0 || !isActive || bytes <= freeBytes ? [] : [{ kind: 'space', what } as const]
  })
}

function findSnapshotObstacles(facts: Facts): readonly MigrationObstacle[] {
  const { guest, config } = facts
  const isLive = guest.type === 'qemu' && guest.isRunning
  const hasJob = facts.jobs.some(({ vmid, target }) => vmid === guest.vmid && target === facts.target.name)
  const canCopyOffline = ({ type, source, hasVolumeChains }: LocalVolume) =>
    type === 'zfspool' || (guest.type === 'qemu' && source.endsWith('.qcow2') ? !hasVolumeChains : type === 'btrfs')
  const isReplicated = ({ type, properties }: LocalVolume) =>
    hasJob && type === 'zfspool' && properties.get('replicate') !== '0'
  return [...config.snapshots].flatMap(([name, settings]): readonly MigrationObstacle[] => {
    const disks = listLocalVolumes(facts, settings).filter(({ properties }) => properties.get('media') !== 'cdrom')
    const stuck = disks.find((disk) => !canCopyOffline(disk))
    if (stuck !== undefined)
      return [{ kind: 'snapshot', what: `Proxmox VE cannot migrate its snapshot "${name}" on ${stuck.storage}` }]
    const what = `its snapshot "${name}" is not replicated, so it can migrate only while it is shut down`
    return isLive && !disks.every(isReplicated) ? [{ kind: 'snapshot', what }] : []
  })
}
