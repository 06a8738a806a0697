/** Describes how a change affects Proxmox VE guests, storage and users. */
import { defineEffect, serviceDefinition, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'
import { describeAccessChanges } from './access-effects.ts'
import { describeBackupStorageChanges } from './backup-storage-effects.ts'
import { describeDeviceHandovers } from './device-handovers.ts'
import { describeGuestChangeImpact } from './guest-effects.ts'
import { matchOldAndNewGuests } from './guest-pairs.ts'
import { describePoolChanges } from './pool-effects.ts'
import { describeBackupAndHaChanges } from './protection-effects.ts'

const storageAdded = defineEffect('storage-added', 'info', 'Adds the storage', 'storage')
const storageRemoved = defineEffect('storage-removed', 'notice', 'Removes the storage', 'storage')
const repositoryChanged = defineEffect('repository-changed', 'info', 'Switches updates to', 'repository', false)

type Service = Partial<ProxmoxService>

export function describeProxmoxChangeImpact(before: Lab, after: Lab): readonly LabEffect[] {
  const pairs = matchOldAndNewGuests(before, after)
  const [old = {}, next = {}] = [before, after].map((lab) => serviceDefinition<Service>(lab, 'proxmox') ?? {})
  const [oldStorages = [], storages = []] = [old, next].map(({ storage = {} }) => Object.keys(storage))
  const { repository } = next
  const hasSameDefaults = JSON.stringify([before.networks, old]) === JSON.stringify([after.networks, next])
  const changed = pairs.filter((pair) => !hasSameDefaults || JSON.stringify(pair.old) !== JSON.stringify(pair.next))
  return [
    ...changed.flatMap((pair) => describeGuestChangeImpact(before, after, pair)),
    ...describeDeviceHandovers(changed),
    ...changed.flatMap((pair) => describePoolChanges(before, after, pair)),
    ...describeBackupStorageChanges(before, after, pairs),
    ...describeBackupAndHaChanges(before, after, pairs),
    ...setDifference(storages, oldStorages).map((id) => storageAdded(id, `The storage ${id} is added.`)),
    ...setDifference(oldStorages, storages).map((id) =>
      storageRemoved(id, `The storage ${id} is removed. Its data is not deleted.`),
    ),
    ...describeAccessChanges(old, next),
    ...(repository === undefined || repository === old.repository
      ? []
      : [repositoryChanged(repository, `The nodes use the ${repository} repositories.`)]),
  ]
}
