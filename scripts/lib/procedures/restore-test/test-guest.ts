/**
 * Restores, isolates and destroys the temporary guest of a restore test. This is the only kind of guest that quorate
 * ever destroys.
 */
import {
  parseGuestConfig,
  findVolumeOwner,
  isGuestVolumeKey,
  parseGuestVolume,
  type GuestConfigSetting,
} from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { driveKeyPattern } from '../../../../renderers/shared/guests/disks.ts'
import { failed, type FailureError } from '../../failure.ts'
import { formatTestRestoreCommand } from '../../proxmox/restore-command.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import type { GuestSummary } from '../../proxmox/guests.ts'
import { queryPveBwlimitArgs } from '../../proxmox/limits.ts'
import { runOrFail, queryOrFail, requireCommandSuccess, type HostCommandRunner } from '../../hosts/command-runner.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { RestorableBackup } from './find-backup.ts'

export interface TestGuest extends Pick<GuestSummary, 'node' | 'type' | 'vmid'> {
  /** A Proxmox VE tag that is unique to this run. */
  readonly tag: string
}

export const restoreTestTagPrefix = 'quorate-restore-test-'

/** Fails if the VMID has been taken in the meantime. */
export async function restoreTestGuest(hosts: HostCommands, guest: TestGuest, backup: RestorableBackup): Promise<void> {
  const { commands } = hosts
  const { node, vmid } = guest
  const args = [...formatTestRestoreCommand(guest, backup), ...(await queryPveBwlimitArgs(commands, node))]
  const result = await commands.run(node, args)
  if (result.exit !== 0 && !result.stdout.includes(`${vmid} already exists`)) await removeEmptyConfig(commands, guest)
  requireCommandSuccess(node, `restoring ${backup.volume}`, result)
}

/**
 * A failed VM restore leaves a configuration file that is empty or contains only "memory: 128" (qemu-server 9.2.6).
 * That file lacks this run's tag and refers to no disk.
 */
async function removeEmptyConfig(commands: HostCommandRunner, testGuest: TestGuest): Promise<void> {
  const { exit, stdout } = await commands.query(testGuest.node, onConfigFile(testGuest, 'cat "$file"'))
  const isStubLine = ({ key, value }: GuestConfigSetting) => key === 'lock' || `${key}: ${value}` === 'memory: 128'
  if (exit !== 0 || !parseGuestConfig(stdout).current.every(isStubLine)) return
  await commands.run(testGuest.node, onConfigFile(testGuest, 'rm -f "$file"'))
}

/**
 * Edits the file directly, because no Proxmox VE command can remove raw LXC options. $2 is a pattern for the
 * lines to delete.
 */
const deleteLinesScript = String.raw`sed -E -e '/^\[/,$d' -e "/$2/d" "$file" >"$file.tmp.quorate" && mv "$file.tmp.quorate" "$file"`

/**
 * Starts the guest only after rereading its configuration confirms that it has no access to the node or any network.
 */
export async function isolateAndStartTestGuest(context: HostCommands, testGuest: TestGuest): Promise<void> {
  const { commands } = context
  const { node, vmid } = testGuest
  const config = await readTaggedConfig(commands, testGuest)
  const cluster = new Cluster(context, node)
  // Proxmox VE also frees the volume. Otherwise it would outlast the VM, and the next restore with this VMID would fail.
  const drive = config.find(({ key, value }) => driveKeyPattern.test(key) && value.includes(`vm-${vmid}-cloudinit`))
  if (drive !== undefined) await cluster.configure(testGuest, ['--delete', drive.key])
  const keys = findUnsafeOptions(config, vmid)
  const pattern = `^[[:space:]]*(${['parent', ...keys].join('|').replaceAll('.', '[.]')})[[:space:]]*[:=]`
  const argv = [...onConfigFile(testGuest, deleteLinesScript), pattern]
  await runOrFail(commands, node, argv, 'isolating the restored guest')
  const remaining = findUnsafeOptions(await readTaggedConfig(commands, testGuest), vmid)
  const what = `the restored guest is not isolated, because it still has ${remaining.join(', ')}`
  if (remaining.length > 0) throw testGuestError(testGuest, what, 'the restored guest was not started')
  await cluster.start(testGuest, 'starting the restored guest')
}

/**
 * The options that give no access to anything outside the guest (pct.conf(5), qm.conf(5)). Options added by later
 * versions are not trusted.
 */
const isolatedOptions = new Set(
  `acpi agent arch balloon bios boot bootdisk cmode console cores cpu cpulimit cpuunits entrypoint env features hostname keyboard kvm localtime
  lxc.idmap machine memory meta name numa onboot ostype protection scsihw smbios1 sockets swap tablet tags timezone tty unprivileged vcpus vga vmgenid`.split(
    /\s+/,
  ),
)

/**
 * Returns the keys that could give access outside the guest: NICs, bind mounts, raw LXC options, hook scripts, devices,
 * `args`, disks of other guests, and all unknown options. `vmid` is the VMID of the restored guest.
 */
function findUnsafeOptions(config: readonly GuestConfigSetting[], vmid: number): readonly string[] {
  const isIsolated = ({ key, value }: GuestConfigSetting) =>
    isGuestVolumeKey(key)
      ? findVolumeOwner(parseGuestVolume(value)) === vmid
      : isolatedOptions.has(key) || (/^serial\d$/.test(key) && value === 'socket')
  return unique(config.filter((line) => !isIsolated(line)).map(({ key }) => key))
}

export async function destroyTestGuest(context: HostCommands, testGuest: TestGuest): Promise<void> {
  const { commands } = context
  // A failed restore leaves nothing to destroy.
  if ((await commands.query(testGuest.node, onConfigFile(testGuest, 'test -e "$file"'))).exit === 1) return
  await readTaggedConfig(commands, testGuest)
  await new Cluster(context, testGuest.node).destroy(testGuest)
}

async function readTaggedConfig(commands: HostCommandRunner, guest: TestGuest): Promise<readonly GuestConfigSetting[]> {
  const argv = onConfigFile(guest, 'cat "$file"')
  const text = await queryOrFail(commands, guest.node, argv, "reading the restored guest's configuration")
  const { current } = parseGuestConfig(text)
  if (current.some(({ key, value }) => key === 'tags' && value === guest.tag)) return current
  throw testGuestError(guest, `guest ${guest.vmid} does not have this run's tag`, 'the guest was left unchanged')
}

/** Returns a command that runs the script with the guest's configuration file in $file. */
function onConfigFile(guest: TestGuest, script: string): readonly string[] {
  const path = pmxcfsGuestPath(guest)
  return ['sh', '-c', `file=\${QUORATE_ROOT-}/etc/pve/$1; ${script}`, 'sh', path]
}

function testGuestError({ node, vmid }: TestGuest, what: string, now: string): FailureError {
  const next = `check whether someone else is working on guest ${vmid}, then run again`
  return failed('restore-unsafe', node, { what, now, next })
}
