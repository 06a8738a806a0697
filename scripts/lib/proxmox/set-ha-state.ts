/** Takes a guest from HA for a while, and gives it back. */
import { requireCommandSuccess, type HostCommandRunner } from '../hosts/command-runner.ts'
import { findClusterGuestByVmid } from './guests.ts'
import { doesHaKeepStopped, formatHaResourceId } from './ha-states.ts'

/**
 * Does nothing if an administrator has destroyed the guest, removed it from HA, or told HA to keep it stopped. `node` is
 * any node of the cluster.
 */
export async function setHaState(
  commands: HostCommandRunner,
  node: string,
  vmid: number,
  state: 'ignored' | 'started',
): Promise<void> {
  const guest = await findClusterGuestByVmid(commands, node, vmid)
  if (guest === undefined || doesHaKeepStopped(guest)) return
  const id = formatHaResourceId(guest)
  const args = ['ha-manager', 'set', id, '--state', state]
  const result = await commands.run(node, args)
  // See update_single_resource_config_inplace in pve-ha-manager 5.2.0, Config.pm.
  if (!`${result.stdout}${result.stderr}`.includes(`no such resource '${id}'`))
    requireCommandSuccess(node, args.join(' '), result)
}
