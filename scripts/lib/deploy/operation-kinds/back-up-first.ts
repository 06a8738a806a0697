/** Implements `deploy --backup-first`: backs up the guests whose disks the rollout changes. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { isDiskKey } from '../../../../renderers/shared/guests/keys.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { transferTime } from '../../rollout/typical-times.ts'
import { backUpGuest, findBackupJob } from '../../proxmox/guests/back-up-guest.ts'
import type { DeployOperation, OperationKind, PlanInput } from '../../engine/operation-kind.ts'

export const backUpFirst: OperationKind = {
  plan({ run, facts, state }) {
    if (run.backupFirst !== true || state === null) return []
    const existing = [...facts.values()].flatMap(({ guests = [] }) => guests).filter(({ tool }) => tool !== null)
    return Object.entries(state.target.guests ?? {}).flatMap(([host, { node, vmid }]) => {
      const isChanged = listDiskLines(state.before, vmid) !== listDiskLines(state.target.hosts, vmid)
      const backupNode = facts.has(node) ? node : existing.find((guest) => guest.vmid === vmid)?.node
      const exists = existing.some((guest) => guest.vmid === vmid)
      return isChanged && exists && backupNode != null ? [backUp(run, host, backupNode, vmid)] : []
    })
  },
}

function backUp(planned: PlanInput['run'], host: string, node: string, vmid: number): DeployOperation {
  return {
    kind: 'back-up-guest',
    subject: host,
    title: 'back up before its disks change',
    done: 'backed up',
    hosts: [],
    when: 'before-rollout',
    queue: 'backups',
    duration: transferTime('backup', host),
    async check() {
      await findBackupJob(planned.commands, node, vmid)
    },
    async run({ run }) {
      run.report({ kind: 'guest', host, detail: 'backing up before its disks are changed' })
      await backUpGuest(run.commands, node, vmid)
    },
  }
}

/** Looks on every node, because the same commit may move the guest. */
function listDiskLines(bundles: PerHost<HostConfigBundle>, vmid: number): string {
  const file = Object.values(bundles)
    .flatMap(({ parts }) => parts.flatMap(({ files }) => files))
    .find(({ path }) => isConfigOfGuest(path, vmid))
  return Object.entries(file?.entries ?? {})
    .flatMap(([key, line]) => (isDiskKey(key) ? [line] : []))
    .toSorted()
    .join('\n')
}
