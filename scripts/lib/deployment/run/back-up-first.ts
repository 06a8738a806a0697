/** Implements `deploy --backup-first`: backs up the guests whose disks the rollout changes. */
import type { PerHost } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { backUpGuest } from '../proxmox-guests/back-up-guest.ts'
import { createHostCommandRunner } from '../host/command-runner.ts'
import type { RolloutState } from '../step/rollout-state.ts'
import type { LockedDeploymentRun } from './run.ts'
import { refuseAfterTimeLimit } from './time-limit.ts'

export async function backUpGuestsBeforeDiskChanges(
  run: LockedDeploymentRun,
  { before, target, facts }: RolloutState,
): Promise<void> {
  const commands = createHostCommandRunner(run.session, run.clock, run.keepLease)
  for (const [host, { node, vmid }] of Object.entries(target.guests ?? {})) {
    const exists = facts.get(node)?.guests?.some((guest) => guest.vmid === vmid && guest.tool !== null) === true
    if (!exists || diskConfigLines(before, node, vmid) === diskConfigLines(target.hosts, node, vmid)) continue
    refuseAfterTimeLimit(run, `backing up ${host}`)
    run.report({ kind: 'guest', host, detail: 'backing up before its disks are changed' })
    await backUpGuest(commands, node, vmid)
  }
}

function diskConfigLines(bundles: PerHost<HostConfigBundle>, node: string, vmid: number): string {
  const file = bundles[node]?.parts.flatMap(({ files }) => files).find(({ path }) => path.endsWith(`/${vmid}.conf`))
  return Object.values(file?.entries ?? {})
    .filter((line) => /^(disk:|mount\/)/.test(line))
    .toSorted()
    .join('\n')
}
