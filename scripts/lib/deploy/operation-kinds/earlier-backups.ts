/** Protects the earlier backups of a guest that a revert takes into a job which would prune them. */
import { isSharedStorageSection, isStorageOnNode } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { formatTruncatedList } from '../../../../renderers/shared/words.ts'
import type { DeployOperation, OperationKind } from '../../engine/operation-kind.ts'
import { asFailure, reworded } from '../../failure.ts'
import { runOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'
import type { BackupProtection } from '../../proxmox/cluster/config/prune-check.ts'
import { formatProtectCommand } from '../../proxmox/restore-command.ts'
import { listStorageVolumes } from '../../proxmox/storages.ts'
import { typicalTime } from '../../rollout/typical-times.ts'
import { defineOperation } from './define.ts'

/** Runs before the restore, because the backups of a restored guest may pass for those of its job. */
export const earlierBackups: OperationKind = {
  plan: ({ run, state }) =>
    (state?.pruning ?? [])
      .flatMap(({ protections }) => protections)
      .map((each) => {
        const guest = run.target.guestOrder?.find(({ vmid }) => String(vmid) === each.vmid)
        return planProtection(guest?.name ?? each.vmid, each)
      }),
}

function planProtection(name: string, protection: BackupProtection): DeployOperation {
  const { vmid, job, storage, volumes } = protection
  const backups = `its earlier backups from the job ${job} (${formatTruncatedList(volumes, 3)})`

  return defineOperation('protect-backups', `${name} on ${storage.id}`, {
    title: `protect ${backups}`,
    done: `protected ${backups}`,
    notDone: 'its earlier backups are not protected',
    hosts: [name],
    when: 'before-rollout',
    queue: 'restores',
    duration: typicalTime('hostCommands'),

    async run({ run }) {
      await protectBackups(run.commands, protection).catch((error: unknown) => {
        throw reworded(asFailure(error), {
          now: `${name} has not joined the job ${job}, and its backups are intact`,
          next: `let "${storage.id}" protect ${volumes.length} more backups (max-protected-backups), or write  backup: false  in guests/${name}.yaml, and deploy again; to let the job prune them, add --accept-loss backups@${vmid}`,
        })
      })
    },
  })
}

async function protectBackups(commands: HostCommandRunner, protection: BackupProtection): Promise<void> {
  const { vmid, storage, nodes, volumes } = protection
  const owners = nodes.filter((node) => isStorageOnNode(storage, node))

  for (const node of isSharedStorageSection(storage) ? owners.slice(0, 1) : owners) {
    const found = await listStorageVolumes(commands, node, storage.id, { content: 'backup', vmid: Number(vmid) })
    for (const { id } of found.filter((each) => volumes.includes(each.id)))
      await runOrFail(commands, node, formatProtectCommand(node, storage.id, id), `protecting ${id}`)
  }
}
