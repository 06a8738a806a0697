/** Registers the commands that connect to hosts. */
import { Option, type Command } from 'commander'
import type { TrustCommandOptions } from '../../commands/trust.ts'
import type { MaintenanceAction } from '../../lib/procedures/maintenance/run-maintenance.ts'
import type { ExitCode } from '../../lib/failure.ts'
import type { HostTransport } from '../host-transport.ts'
import type { TerminalOutput } from '../terminal.ts'
import { withLabAndSshOptions, type CliCommandHandler, type RegisterCliCommand } from './add-command.ts'

/** Registers a command that connects to the hosts of the lab in --lab. */
type RegisterHostCliCommand = <Options extends { readonly lab: string }>(
  name: string,
  summary: string,
  example: string,
  load: () => Promise<(options: Options, terminal: TerminalOutput, transport: HostTransport) => Promise<ExitCode>>,
) => Command

export function registerHostCliCommands(addCommand: RegisterCliCommand): void {
  const add = withAdviceNotes(withLabAndSshOptions(addCommand))
  const loadDeploy = async () => (await import('../../commands/deploy.ts')).runDeployCommand
  add('deploy', 'deploy the lab to its hosts (a dry run without --apply)', 'deploy --apply', loadDeploy)
    .option('--apply', 'make the changes', false)
    .option('--verbose', 'in a dry run, list the steps wave by wave, with the reasons for their order', false)
    .option('--at <rev>', 'deploy this commit: an older one to roll back, or that of another branch than the main one')
    .option('--only <host...>', 'limit to these hosts', [])
    .option(
      '--cells <host...>',
      'deploy only the cells that contain these hosts, so that other cells can be deployed in parallel. A cell is a set of hosts that does not depend on any others ("plan --json" lists them)',
      [],
    )
    .option('--without <host...>', 'treat these hosts as down, and deploy to the others if that is safe', [])
    .option('--adopt', 'overwrite existing files that quorate did not write', false)
    .option('--override <host:path...>', 'overwrite these files even though they were edited on the host', [])
    .option(
      '--accept-outage <group...>',
      'allow these groups of redundant hosts, such as corosync, to fall below their minimum. To override other safety checks, pass ceph (interrupt Ceph although it is unhealthy or does not answer), way@HOST (change the SSH port or address without keeping the old one), ports@HOST (close ports that are in use), pve-firewall@HOST (add flows that the Proxmox VE firewall drops), address@NODE (change its address in /etc/hosts) or watchdog (turn on HA before corosync has run for 14 days without losing a node)',
      [],
    )
    .option('--accept-ceph-check <name...>', 'continue despite these Ceph health checks, such as OSD_NEARFULL', [])
    .option(
      '--accept-loss <what...>',
      "allow data loss: backups@VMID (existing backups are pruned, or the guest loses its last backup job), data@APP (an application starts without its existing data), key@ID (replace a storage's encryption key that backups need), storage@ID (remove or move a storage that is in use) or settings@NODE (a joining node loses its users and keys)",
      [],
    )
    .option('--accept-key <name...>', 'accept that these host-generated keys have changed since they were deployed', [])
    .option('--postpone-restarts', 'do not reboot guests; list the changes that need a reboot instead', false)
    .option('--backup-first', 'back up guests before their disks change', false)
    .option(
      '--create-empty <guest...>',
      'create these guests without their data, although they are lost or may have backups',
      [],
    )
    .option('--keep', 'if a step fails, do not roll back the earlier steps', false)
    .addOption(timeLimitOption('start no further step after this time; the next run continues'))
    .option('--reviewed <digest>', 'deploy only if the rollout matches this whole digest from "plan --json"')
    .option(
      '--artifacts <path...>',
      'files and folders that will be published; the run fails if they contain a secret when it ends',
      [],
    )

  const loadDrift = async () => (await import('../../commands/drift.ts')).runDriftCommand
  const drift = add('drift', 'find changes made on the hosts, and what does not work', 'drift', loadDrift)
  drift.option('--host <name...>', 'limit to these hosts', [])

  const loadPull = async () => (await import('../../commands/pull.ts')).runPullCommand
  add('pull', 'copy changes from the Proxmox VE web interface into the lab', 'pull --apply', loadPull)
    .argument('[guest...]', 'limit to these guests, by name or VMID')
    .option('--apply', "write the lab's files, instead of only showing the diff", false)

  const loadImport = async () => (await import('../../commands/import.ts')).runImportCommand
  const importExample = 'import pve1=198.51.100.11 pve2=203.0.113.12 pve3=192.0.2.13'
  addCommand('import', 'write only a lab folder from existing hosts', importExample, loadImport)
    .argument('<host...>', 'the nodes and guests to import, each as NAME=ADDRESS or a resolvable name')
    .option('--out <dir>', 'a new or empty folder for the lab', 'lab')
    .option('--user <name>', 'SSH user', 'root')
    .option('--port <number>', 'SSH port', '22')
    .option('--identity <file>', 'SSH private key (default: the keys that ssh uses)')
    .option('--known-hosts <file>', "pinned SSH host keys (default: known_hosts in the new lab's folder)")

  const loadStatus = async () => (await import('../../commands/status.ts')).runStatusCommand
  const status = add('status', 'show what is deployed, and what does not work', 'status', loadStatus)
  status.option('--host <name...>', 'limit to these hosts', [])

  const loadTrust = async (): Promise<CliCommandHandler<TrustCommandOptions>> => {
    const { runTrustCommand } = await import('../../commands/trust.ts')
    // It reads host keys with a scanner of its own, instead of the transport.
    return (options, terminal) => runTrustCommand(options, terminal)
  }
  const trustExample = 'trust pve1 --fingerprint SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU'
  add('trust', 'show SSH host keys, and pin those that you have verified', trustExample, loadTrust)
    .argument('[host...]', "HOST shows that host's key, and HOST=SHA256:… pins it (default: show all hosts' keys)")
    .option(
      '--fingerprint <fingerprint>',
      "pin the named host's key if it has this fingerprint, which you read on the host's console",
    )
    .option('--confirmed <file>', 'pin several keys, from a file with a host name and a fingerprint on each line')
    .option('--from <file>', "copy the hosts' keys from this file, such as ~/.ssh/known_hosts")
    .option('--replace <host...>', 'remove pinned keys that these hosts no longer have', [])

  const loadRelease = async () => (await import('../../commands/release.ts')).runReleaseCommand
  const releaseSummary = 'stop managing hosts, and leave them running (a dry run without --apply)'
  add('release', releaseSummary, 'release pve3', loadRelease)
    .argument('<host...>', 'the hosts to release; their files and units are left in place')
    .option('--apply', 'make the changes', false)

  addReplace(add)
  addRestoreAndRebuild(add)
  addShutdownAndStartup(add)
  addRestoreTest(add)
  addUpkeep(add)
  addMaintenance(add)

  const loadNotify = async () => (await import('../../commands/notify.ts')).runNotifyCommand
  add('notify', 'send a test alert (a dry run without --apply)', 'notify --apply', loadNotify)
    .option('--apply', 'send a test message from each node to each target', false)
    .option('--host <name...>', 'limit to these nodes', [])

  const loadPeer = async () => (await import('../../commands/peer.ts')).runPeerCommand
  add('peer', "print a device's WireGuard profiles, one per node", 'peer laptop', loadPeer)
    .argument('<name>', 'a name under "peers" in services/wireguard.yaml')
    .option('--host <node...>', 'limit to these nodes', [])
    .option('--private-key <file>', "insert the device's private key from this file, which is outside the repository")
    .option('--out <dir>', 'write the profiles to this folder, as NODE.conf; existing files are never overwritten')

  const loadKeep = async () => (await import('../../commands/keep.ts')).runKeepCommand
  add('keep', "back up the nodes' configuration to a machine outside the lab", 'keep --to /srv/kept', loadKeep)
    .requiredOption('--to <dir>', 'backup folder, on a machine that is not part of the lab')
    .option('--now', 'back up every node, even if its last backup is recent enough (see "keep" in lab.yaml)', false)
}

function addReplace(add: RegisterHostCliCommand): void {
  const load = async () => (await import('../../commands/replace.ts')).runReplaceCommand
  const summary = 'replace a dead node (a dry run without --apply)'
  const replace = add('replace', summary, 'replace pve2 --off-for-good --apply', load)
    .argument('<node>', "the node to replace; its file in the lab must have the new server's address")
    .option('--off-for-good', 'confirm that the old server is off and will never boot from its old disks again', false)
    .option('--apply', 'make the changes', false)
    .option('--at <rev>', 'deploy this commit, after a failed deployment')
    .option('--without <host...>', 'also treat these hosts as down', [])
    .option('--adopt', 'overwrite existing files on the new server that quorate did not write', false)
  addDeployOverrides(replace)
}

function addRestoreAndRebuild(add: RegisterHostCliCommand): void {
  const loadRestore = async () => (await import('../../commands/restore.ts')).runRestoreCommand
  const restoreSummary = 'restore missing guests from their backups (a dry run without --apply)'
  addRecoveryOptions(add('restore', restoreSummary, 'restore wiki --apply', loadRestore))
    .argument('<guest...>', 'the guests to restore; one that exists is never overwritten')
    .option('--backup <volume>', 'restore this backup, whatever its name, size or verification')
    .option('--without <host...>', 'treat these hosts as down', [])

  const loadRebuild = async () => (await import('../../commands/rebuild.ts')).runRebuildCommand
  const rebuildSummary = 'rebuild the lab on new nodes (a dry run without --apply)'
  addRecoveryOptions(add('rebuild', rebuildSummary, 'rebuild --off-for-good --apply', loadRebuild))
    .option(
      '--off-for-good',
      'confirm that the old servers are off and will never boot from their old disks again',
      false,
    )
    .option('--from <dir>', 'first restore storages, keys, snippets and mappings from the node backups of "keep"')
    .option('--create-empty <guest...>', 'create these guests without their data, instead of restoring them', [])
}

function addRecoveryOptions(command: Command): Command {
  command
    .option('--apply', 'make the changes', false)
    .option('--before <time>', 'use the newest backups from before this time, such as 2026-12-24T18:00')
    .option('--storage <id>', 'put all disks on this storage (default: where each was)')
    .option('--beside <guest...>', 'restore these guests although some of their volumes have survived', [])
    .option(
      '--accept-incomplete <guest...>',
      'start these guests although they lack a disk, bind-mounted data or their firewall',
      [],
    )
  return addDeployOverrides(command)
}

/** For the commands that end with a deployment. */
function addDeployOverrides(command: Command): Command {
  return command
    .option('--override <host:path...>', 'overwrite edited files, as in deploy', [])
    .option('--accept-outage <group...>', 'allow outages, as in deploy', [])
    .option('--accept-ceph-check <name...>', 'continue despite these Ceph health checks, as in deploy', [])
    .option('--accept-loss <what...>', 'allow data loss, as in deploy', [])
}

function addShutdownAndStartup(add: RegisterHostCliCommand): void {
  const loadShutdown = async () => (await import('../../commands/shutdown.ts')).runShutdownCommand
  const summary = 'switch the whole lab off (a dry run without --apply)'
  add('shutdown', summary, 'shutdown --apply --confirm home', loadShutdown)
    .option('--apply', 'shut down the guests, and power off the nodes', false)
    .option('--confirm <lab>', "the lab's name, which --apply needs")
    .option('--without <host...>', 'nodes that are already off', [])

  const loadStartup = async () => (await import('../../commands/startup.ts')).runStartupCommand
  add('startup', 'finish starting the lab, or undo a shutdown', 'startup --apply', loadStartup)
    .option('--apply', 'start the guests that were running, and arm HA', false)
    .option('--without <host...>', 'do not wait for these nodes, and let HA recover their guests', [])
}

function addRestoreTest(add: RegisterHostCliCommand): void {
  const load = async () => (await import('../../commands/restore-test.ts')).runRestoreTestCommand
  add('restore-test', 'test guest backups (a dry run without --apply)', 'restore-test wiki --apply', load)
    .argument('[guest...]', 'the guests to test (default: all that the lab backs up)')
    .addOption(timeLimitOption('test no further guest after this time'))
    .option(
      '--apply',
      'restore the latest backup as a temporary guest, test it and remove it; a dry run only checks for free space',
      false,
    )
}

function addUpkeep(add: RegisterHostCliCommand): void {
  const load = async () => (await import('../../commands/upkeep.ts')).runUpkeepCommand
  const summary = 'install package updates on the hosts, and reboot them in turn (a dry run without --apply)'
  add('upkeep', summary, 'upkeep --apply', load)
    .option('--apply', 'install the updates, which cannot be rolled back', false)
    .option('--only <host...>', 'limit to these hosts; the others get the same package versions later', [])
    .option('--without <host...>', 'treat these hosts as down, and update the others if that is safe', [])
    .option(
      '--accept-outage <group...>',
      "allow these groups to fall below their minimum; with ceph, continue although Ceph is unhealthy or does not answer; with a node's name, continue although its pools are unhealthy",
      [],
    )
    .option('--accept-ceph-check <name...>', 'continue despite these Ceph health checks, such as OSD_NEARFULL', [])
    .option('--fresh', 'download the latest packages instead of installing those from an earlier run', false)
    .option('--postpone-restarts', "do not reboot any host; Ceph's daemons are still restarted", false)
    .option(
      '--power-switch-tried',
      'confirm that you have tested the power switch and rescue system of your provider, so that a new kernel may be booted without a fallback',
      false,
    )
    .option('--retry-kernel', 'retry a kernel that failed to boot', false)
    .option('--backup-first', 'before updating a guest that the lab backs up, back it up once more', false)
    .addOption(timeLimitOption('update no further host after this time'))
    .option('--unattended', 'follow the "upkeep" settings in lab.yaml, for scheduled runs', false)
}

function addMaintenance(add: RegisterHostCliCommand): void {
  addMaintenanceAction(add, 'start', 'empty a node so that it can be powered off')
    .option(
      '--accept-outage <group...>',
      'allow these groups to fall below their minimum. To override other safety checks, pass ceph (continue although Ceph is unhealthy or does not answer), guest@NAME (shut down an HA guest that fits on no other node) or way@NAME (shut down a guest that is a router)',
      [],
    )
    .option('--accept-ceph-check <name...>', 'continue despite these Ceph health checks, such as OSD_NEARFULL', [])
    .option('--hold-alerts <hours>', "hold back the node's alerts for this long, instead of 24 hours")
  addMaintenanceAction(add, 'end', 'bring back a node and its guests').option(
    '--accept-outage <group...>',
    "do not wait for these groups to be healthy; the node's name stands for its own services and pools",
    [],
  )
}

function addMaintenanceAction(add: RegisterHostCliCommand, action: MaintenanceAction, summary: string): Command {
  const load = async () => (await import('../../commands/maintenance.ts')).runMaintenanceCommand.bind(null, action)
  const name = `maintenance ${action}`
  return add(name, `${summary} (a dry run without --apply)`, `${name} pve2 --apply`, load)
    .argument('<node>', 'the node')
    .option('--apply', 'make the changes', false)
    .option('--without <host...>', 'treat these other hosts as down', [])
}

/** The workflows use the variable, because an older quorate ignores it after a revert. */
function timeLimitOption(description: string): Option {
  return new Option('--time-limit <minutes>', description).env('QUORATE_TIME_LIMIT')
}

function withAdviceNotes(add: RegisterCliCommand): RegisterHostCliCommand {
  return (name, summary, example, load) =>
    add(name, summary, example, async () => {
      const [run, { runWithAdviceNotes }] = await Promise.all([load(), import('../advice-notes.ts')])
      return (options: Parameters<typeof run>[0], terminal) =>
        runWithAdviceNotes(options.lab, terminal, (watched, transport) => run(options, watched, transport))
    })
}
