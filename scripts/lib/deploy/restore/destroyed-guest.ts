/** What the restore of a guest that quorate has destroyed adds to an ordinary one. */
import type { GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { omitUndefined } from '../../../../renderers/shared/collections.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import type { OrderedGuest } from '../../../../renderers/shared/model/ordered-guest.ts'
import { haResourcesPath } from '../../bundle/guests/withhold-guests.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import {
  writeDestructionRecord,
  type DestructionRecord,
  type GuestReferences,
} from '../../hosts/client/destructions.ts'
import { indexCoManagedFiles } from '../../hosts/state/setting-drift.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { restoreGuestReferences } from '../../proxmox/guests/guest-references.ts'
import { listDisks } from '../../proxmox/restore-command.ts'
import { readGuestViews } from '../../proxmox/storage-users.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import type { RestoreContext } from './request.ts'
import type { GuestRestore, RestoreOperation } from './restore-backup.ts'

/** Leaves out what the lab sets for the guest, because the deployment writes that. */
export function selectReferencesToRestore(
  { hosts }: LabRendering,
  { vmid }: OrderedGuest,
  { references = {} }: DestructionRecord,
): GuestReferences {
  const files = [...indexCoManagedFiles(Object.values(hosts))]
  const hasEntry = (isFile: (path: string) => boolean, name: RegExp) =>
    files.some(([path, { entries = {} }]) => isFile(path) && Object.keys(entries).some((each) => name.test(each)))
  const setsHa = hasEntry((path) => path === haResourcesPath, new RegExp(`^${vmid}$`))
  const setsPool = hasEntry((path) => path === '/etc/pve/user.cfg', new RegExp(`^pool \\S+ ${vmid}$`))
  const setsReplication = hasEntry((path) => isConfigOfGuest(path, vmid), /^copies$/)

  return omitUndefined({
    ...references,
    ...(setsHa && { ha: undefined, haRules: undefined }),
    ...(setsPool && { pool: undefined }),
    ...(setsReplication && { replication: undefined }),
  })
}

/** Runs between the restore and the first start. Afterwards, "destroy" applies to the guest again. */
export function restoreReferences({ guest, config }: GuestRestore, record: DestructionRecord): RestoreOperation {
  return {
    kind: 'restore-references',
    title: 'give it the pool, permissions and jobs that it had',
    done: 'gave it the pool, permissions and jobs that it had',
    duration: typicalTime('hostCommands'),
    async run(context) {
      const references = selectReferencesToRestore(context.target, guest, record)
      await reattachNodeDisks(context, guest, config)
      const warnings = await restoreGuestReferences(context, guest, references)
      for (const detail of warnings) context.report({ kind: 'warning', detail })
      await writeDestructionRecord(context.session, guest.node, guest.vmid, { ...record, state: 'returned' })
      return warnings.length === 0 ? {} : { done: 'gave it only a part of the pool, permissions and jobs that it had' }
    },
  }
}

/**
 * A restore leaves out a passed-through disk that is not in the backup. It returns if its path is the same after every
 * boot, and no other guest has it by now.
 */
async function reattachNodeDisks(
  context: RestoreContext,
  guest: OrderedGuest,
  config: readonly GuestConfigSetting[],
): Promise<void> {
  const disks = listDisks(config).filter(
    ({ source, isInBackup }) => !isInBackup && source.startsWith('/dev/disk/by-id/'),
  )
  if (disks.length === 0) return

  const used = (await readGuestViews(context.commands, guest.node)).flatMap(({ view }) => [...view].flat())
  const free = disks.filter(({ source }) => !used.some((text) => text.includes(source))).map(({ key }) => key)
  const options = config.filter(({ key }) => free.includes(key)).flatMap(({ key, value }) => [`--${key}`, value])
  await new Cluster(context, guest.node).configure(
    guest,
    options,
    `attaching the disks of ${guest.node} to ${guest.name}`,
  )
}
