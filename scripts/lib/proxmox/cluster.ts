/** Starts, stops, configures and awaits the guests of a cluster, and tells HA what to do with them. */
import { parsePveSectionsById } from '../../../renderers/shared/formats/parse-pve-sections.ts'
import { runOrFail, requireCommandSuccess } from '../hosts/command-runner.ts'
import { readPmxcfsFiles } from '../hosts/read-pmxcfs.ts'
import type { HostCommands } from '../hosts/hosts.ts'
import { waitUntilClear } from '../hosts/wait-until-clear.ts'
import { kindOf, type LocatedGuest } from './guest-kinds.ts'
import { type GuestPower } from './guest-power.ts'
import { findClusterGuest, listClusterGuests, type GuestSummary } from './guests.ts'
import { doesHaKeepStopped, formatHaResourceId } from './ha-states.ts'
import { isPaused } from './run-state.ts'

/** An operating system ignores the power button while it wakes up. */
const wakeUpMs = 5000

/** A method throws a FailureError if its command fails. `what` replaces the command in that message. */
export class Cluster {
  readonly #hosts: HostCommands
  readonly #member: string

  /** `member` is the node that answers for the cluster. A command for a guest runs on the guest's node. */
  constructor(hosts: HostCommands, member: string) {
    this.#hosts = hosts
    this.#member = member
  }

  async start(guest: LocatedGuest, what?: string): Promise<void> {
    await this.#run(guest.node, [kindOf(guest).tool, 'start', String(guest.vmid)], what)
  }

  /** Keeps their configured order and delays, as a boot does. Succeeds even if a guest does not start. */
  async startInOrder(node: string, vmids: readonly number[]): Promise<void> {
    await this.#run(node, ['pvesh', 'create', `/nodes/${node}/startall`, '--force', '1', '--vms', vmids.join(',')])
  }

  /**
   * Keeps their configured order and timeouts, and never uses force. Succeeds even if a guest keeps running. For a guest
   * that HA manages, it tells HA to keep it stopped.
   */
  async shutDown(node: string, guests: readonly (LocatedGuest & GuestPower)[]): Promise<void> {
    for (const guest of guests) await this.#wakeIfPaused(guest)
    const vmids = guests.map(({ vmid }) => vmid).join(',')
    await this.#run(node, ['pvesh', 'create', `/nodes/${node}/stopall`, '--force-stop', '0', '--vms', vmids])
  }

  /** Returns before the VM is started again. `seconds` limits its shutdown. */
  async rebootVm(vm: LocatedGuest & GuestPower, seconds: number): Promise<void> {
    await this.#wakeIfPaused(vm)
    await this.#run(vm.node, ['qm', 'reboot', String(vm.vmid), '--timeout', String(seconds)])
  }

  async destroy(guest: LocatedGuest): Promise<void> {
    // Ignore the result, because stopping fails for a stopped guest, and destroying fails for a running one anyway.
    await this.#hosts.commands.run(guest.node, [kindOf(guest).tool, 'stop', String(guest.vmid)])
    await this.#run(guest.node, [kindOf(guest).tool, 'destroy', String(guest.vmid)])
  }

  async unlock(guest: LocatedGuest): Promise<void> {
    await this.#run(guest.node, [kindOf(guest).tool, 'unlock', String(guest.vmid)])
  }

  async configure(guest: LocatedGuest, options: readonly string[], what?: string): Promise<void> {
    if (options.length > 0)
      await this.#run(guest.node, [kindOf(guest).tool, 'set', String(guest.vmid), ...options], what)
  }

  async moveVmDisk({ node, vmid }: LocatedGuest, slot: string, storage: string): Promise<void> {
    await this.#run(node, ['qm', 'disk', 'move', String(vmid), slot, storage, '--delete', '1'])
  }

  async freeVolume(node: string, volume: string): Promise<void> {
    await this.#run(node, ['pvesm', 'free', volume])
  }

  /** Lists the guests until no blocker remains, or returns the last one. */
  waitFor(
    awaited: string | { readonly problem: string },
    seconds: number,
    findBlocker: (guests: readonly GuestSummary[]) => Promise<string | null> | string | null,
  ): Promise<string | null> {
    const poll = async () => await findBlocker(await listClusterGuests(this.#hosts.commands, this.#member))
    return waitUntilClear(this.#hosts, awaited, seconds, poll)
  }

  /**
   * Does nothing if an administrator has removed the guest from HA, has destroyed it, or has told HA to keep it stopped.
   * With `isRestore`, only the first counts: the guest may not exist yet, and it is meant to run again.
   */
  async setHaState(vmid: number, state: 'ignored' | 'started', { isRestore = false } = {}): Promise<void> {
    const guest = isRestore
      ? await this.readHaResource(vmid)
      : await findClusterGuest(this.#hosts.commands, this.#member, vmid)
    if (guest === undefined || (isRestore ? guest.ha === state : doesHaKeepStopped(guest))) return
    const id = formatHaResourceId({ type: guest.type, vmid })
    const args = ['ha-manager', 'set', id, '--state', state]
    const result = await this.#hosts.commands.run(this.#member, args)
    // See update_single_resource_config_inplace in pve-ha-manager 5.2.0, Config.pm.
    if (!`${result.stdout}${result.stderr}`.includes(`no such resource '${id}'`))
      requireCommandSuccess(this.#member, args.join(' '), result)
  }

  /** `ha` is the requested state. Undefined if HA does not have the guest. */
  async readHaResource(vmid: number): Promise<Pick<GuestSummary, 'type' | 'ha'> | undefined> {
    const files = await readPmxcfsFiles(this.#hosts.commands, this.#member, ['ha/resources.cfg'])
    const resource = parsePveSectionsById(files.get('ha/resources.cfg') ?? '').get(String(vmid))
    return resource && { type: resource.type === 'ct' ? 'lxc' : 'qemu', ha: resource.get('state') ?? 'started' }
  }

  /** Only queues the request. */
  async enterHaMaintenance(node: string): Promise<void> {
    await this.#run(node, ['ha-manager', 'crm-command', 'node-maintenance', 'enable', node])
  }

  async leaveHaMaintenance(node: string): Promise<void> {
    await this.#run(node, ['ha-manager', 'crm-command', 'node-maintenance', 'disable', node])
    // The command is only queued, and the HA managers run every ten seconds.
    await this.#hosts.clock.sleep(30_000)
  }

  /** Lets a paused or sleeping VM continue, so that it can shut down cleanly. */
  async #wakeIfPaused(guest: LocatedGuest & GuestPower): Promise<void> {
    if (!isPaused(guest)) return
    await this.#run(guest.node, ['qm', 'resume', String(guest.vmid)])
    await this.#hosts.clock.sleep(wakeUpMs)
  }

  async #run(node: string, args: readonly string[], what?: string): Promise<void> {
    await runOrFail(this.#hosts.commands, node, args, what)
  }
}
