/**
 * Restores, isolates and destroys the temporary guest of a restore test. This is the only kind of guest that quorate
 * ever destroys.
 */
import { parseGuestConfig, type GuestConfigSetting } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { driveKeyPattern } from '../../../../renderers/shared/guests/disks.ts'
import { failed, type FailureError } from '../../failure.ts'
import { formatTestRestoreCommand } from '../../proxmox/restore-command.ts'
import { Cluster } from '../../proxmox/cluster.ts'
import { pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import type { PveClusterGuestSummary } from '../../proxmox/guests.ts'
import { queryPveBwlimitArgs } from '../../proxmox/limits.ts'
import { runOrFail, queryOrFail, requireCommandSuccess, type HostCommandRunner } from '../../hosts/command-runner.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { findUnsafeOptions } from './guest-config.ts'
import type { RestorableBackup } from './find-backup.ts'

export interface TestGuest extends Pick<PveClusterGuestSummary, 'node' | 'type' | 'vmid'> {
  /** A Proxmox VE tag that is unique to this run. */
  readonly tag: string
}

export const restoreTestTagPrefix = 'quorate-restore-test-'

/** Fails if the VMID has been taken in the meantime. */
export async function restoreTestGuest(
  commands: HostCommandRunner,
  testGuest: TestGuest,
  backup: RestorableBackup,
): Promise<void> {
  const { node, vmid } = testGuest
  const args = [...formatTestRestoreCommand(testGuest, backup), ...(await queryPveBwlimitArgs(commands, node))]
  const result = await commands.run(node, args)
  if (result.exit !== 0 && !result.stdout.includes(`${vmid} already exists`))
    await removeEmptyConfig(commands, testGuest)
  requireCommandSuccess(node, `restoring ${backup.volume}`, result)
}

/**
 * A failed VM restore leaves a configuration file that is empty or contains only "memory: 128" (qemu-server 9.2.6).
 * That file lacks this run's tag and refers to no disk.
 */
async function removeEmptyConfig(commands: HostCommandRunner, testGuest: TestGuest): Promise<void> {
  const { exit, stdout } = await commands.query(testGuest.node, onConfigFile(testGuest, 'cat "$file"'))
  if (
    exit !== 0 ||
    parseGuestConfig(stdout).current.some(({ key, value }) => key !== 'lock' && `${key}: ${value}` !== 'memory: 128')
  )
    return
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
  if (remaining.length > 0)
    throw testGuestError(
      testGuest,
      `the restored guest is not isolated, because it still has ${remaining.join(', ')}`,
      'the restored guest was not started',
    )
  await cluster.start(testGuest, 'starting the restored guest')
}

export async function destroyTestGuest(context: HostCommands, testGuest: TestGuest): Promise<void> {
  const { commands } = context
  // A failed restore leaves nothing to destroy.
  if ((await commands.query(testGuest.node, onConfigFile(testGuest, 'test -e "$file"'))).exit === 1) return
  await readTaggedConfig(commands, testGuest)
  await new Cluster(context, testGuest.node).destroy(testGuest)
}

async function readTaggedConfig(
  commands: HostCommandRunner,
  testGuest: TestGuest,
): Promise<readonly GuestConfigSetting[]> {
  const argv = onConfigFile(testGuest, 'cat "$file"')
  const text = await queryOrFail(commands, testGuest.node, argv, "reading the restored guest's configuration")
  const { current } = parseGuestConfig(text)
  if (current.some(({ key, value }) => key === 'tags' && value === testGuest.tag)) return current
  throw testGuestError(
    testGuest,
    `guest ${testGuest.vmid} does not have this run's tag`,
    'the guest was left unchanged',
  )
}

/** Returns a command that runs the script with the guest's configuration file in $file. */
function onConfigFile(guest: TestGuest, script: string): readonly string[] {
  const path = pmxcfsGuestPath(guest)
  return ['sh', '-c', `file=\${QUORATE_ROOT-}/etc/pve/$1; ${script}`, 'sh', path]
}

function testGuestError(testGuest: TestGuest, what: string, now: string): FailureError {
  return failed('restore-unsafe', testGuest.node, {
    what,
    now,
    next: `check whether someone else is working on guest ${testGuest.vmid}, then run again`,
  })
}
