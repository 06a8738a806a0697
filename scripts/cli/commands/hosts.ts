import { type AddCommand, withHostOptions } from './add-command.ts'

/** Registers the commands that connect to hosts. `onDeploy` is called when a deployment begins. */
export function addHostCommands(add: AddCommand, onDeploy: () => void): void {
  const loadDeploy = async () => {
    const { deploy } = await import('../../deploy.ts')
    onDeploy()
    return deploy
  }
  withHostOptions(
    add(
      'deploy',
      'deploy the lab to its hosts; without --apply, only show what would be done',
      'deploy --apply',
      loadDeploy,
    ),
  )
    .option('--apply', 'make the changes', false)
    .option('--at <rev>', 'deploy this commit; an older one returns the hosts to it')
    .option('--only <host...>', 'these hosts only', [])
    .option(
      '--cells <host...>',
      'change only the cells of these hosts, while other cells may be deployed at the same time; a cell is a group of hosts that does not depend on the others ("plan --json" lists them)',
      [],
    )
    .option('--without <host...>', 'treat these hosts as down, and deploy to the others if that is safe', [])
    .option('--adopt', 'replace files that exist on the hosts already and were not written by quorate', false)
    .option('--override <host:path...>', 'overwrite these files, even though somebody has edited them', [])
    .option(
      '--accept-outage <group...>',
      'let these groups fall below their minimum; with way@HOST, let the SSH access to HOST change in a single step; with ports@HOST, close ports of HOST that are in use; with pve-firewall@HOST, add flows that the Proxmox VE firewall drops there; with address@NODE, give its name another address in /etc/hosts',
      [],
    )
    .option(
      '--accept-loss <what...>',
      'with backups@VMID, let the new retention prune existing backups; with storage@ID, remove or move a storage that is in use; with settings@NODE, let a joining node lose its users and keys',
      [],
    )
    .option(
      '--accept-key <name...>',
      'accept that these keys, which their hosts make themselves, are not the ones that were deployed',
      [],
    )
    .option('--postpone-restarts', 'restart no guest; what then waits for its next start is listed', false)
    .option('--backup-first', 'back up guests whose disks change, before the first step', false)
    .option('--keep', 'after a failed step, do not take the earlier steps back', false)
    .option('--reviewed <digest>', 'deploy only if the rollout has this digest, which "plan" shows')
    .option(
      '--artifacts <path...>',
      'files and folders that others will see: the run fails if a secret is in them at the end',
      [],
    )

  const loadDrift = async () => (await import('../../drift.ts')).drift
  withHostOptions(add('drift', 'compare the hosts with what was last deployed', 'drift', loadDrift)).option(
    '--host <name...>',
    'these hosts only',
    [],
  )

  const loadImport = async () => (await import('../../import.ts')).importHosts
  add('import', 'write a lab from the configuration of running hosts', importExample, loadImport)
    .argument('<host...>', 'each as NAME=ADDRESS, or a name that can be looked up; nodes, and guests behind them')
    .option('--out <dir>', 'the folder for the new lab: empty, or one that does not exist yet', 'lab')
    .option('--user <name>', 'who logs in', 'root')
    .option('--port <number>', 'TCP port of sshd', '22')
    .option('--identity <file>', 'private key for SSH; without it, the keys of the SSH agent')
    .option('--known-hosts <file>', "the hosts' pinned keys (default: known_hosts in the new lab's folder)")

  const loadStatus = async () => (await import('../../status.ts')).status
  withHostOptions(add('status', 'show what is deployed on each host', 'status', loadStatus)).option(
    '--host <name...>',
    'these hosts only',
    [],
  )

  const loadTrust = async () => (await import('../../trust.ts')).trust
  withHostOptions(
    add('trust', "show the hosts' SSH keys, and pin those that you have compared", trustExample, loadTrust),
  )
    .argument('[host...]', 'HOST shows its key, HOST=SHA256:… pins it; without any, the keys of all hosts are shown')
    .option(
      '--fingerprint <fingerprint>',
      "pins the key of the one host that is named, if it has this fingerprint; read it on the host's own console",
    )
    .option('--confirmed <file>', 'the same for many hosts: a file with a line for each, its name and its fingerprint')
    .option('--from <file>', 'copy the keys that this file already has for the hosts, for example ~/.ssh/known_hosts')
    .option('--replace <host...>', 'remove pinned keys that these hosts no longer have', [])

  const loadRelease = async () => (await import('../../release.ts')).release
  withHostOptions(
    add(
      'release',
      'stop managing hosts, and leave them as they are; without --apply, only show what would be done',
      'release pve3',
      loadRelease,
    ),
  )
    .argument('<host...>', 'the hosts; all their files and units stay as they are')
    .option('--apply', 'make the changes', false)

  addReplace(add, onDeploy)
  addRestoreTest(add)
  addUpkeep(add)

  const loadKeep = async () => (await import('../../keep.ts')).keep
  const keepSummary = 'save an encrypted copy of what is needed to rebuild the nodes, outside the lab'
  withHostOptions(add('keep', keepSummary, 'keep --to /srv/kept', loadKeep))
    .requiredOption('--to <dir>', 'the folder for the copies, on a machine that is not in the lab')
    .option('--now', 'also copy nodes whose newest copy is young enough (lab.yaml, keep:)', false)
}

function addUpkeep(add: AddCommand): void {
  const load = async () => (await import('../../upkeep.ts')).keepUp
  const summary = 'update and restart the hosts, one at a time; without --apply, only show what is pending'
  withHostOptions(add('upkeep', summary, 'upkeep --apply', load))
    .option('--apply', 'make the changes; an update cannot be taken back', false)
    .option('--only <host...>', 'these hosts only; the others keep the same versions for their turn', [])
    .option('--without <host...>', 'treat these hosts as down, and update the others if that is safe', [])
    .option('--accept-outage <group...>', 'let these groups fall below their minimum', [])
    .option('--fresh', 'fetch the newest packages, even if hosts have kept older ones for their turn', false)
    .option('--postpone-restarts', 'restart no host', false)
    .option(
      '--power-switch-tried',
      'boot a new kernel even where a power cycle would not bring the old one back',
      false,
    )
    .option('--retry-kernel', 'try a kernel again that did not boot', false)
    .option('--backup-first', 'back up each guest that has "backup" in its file, before its turn', false)
    .option('--unattended', 'nobody is watching: keep to what lab.yaml says under "upkeep"', false)
}

function addRestoreTest(add: AddCommand): void {
  const load = async () => (await import('../../restore-test.ts')).testRestores
  const summary =
    "restore a guest's newest backup beside it, try it, and remove it; without --apply, only see that there is room"
  withHostOptions(add('restore-test', summary, 'restore-test wiki --apply', load))
    .argument('[guest...]', 'without any, all that have "backup" in their file')
    .option('--apply', 'restore it', false)
}

function addReplace(add: AddCommand, onDeploy: () => void): void {
  const load = async () => {
    const { replace } = await import('../../replace.ts')
    onDeploy()
    return replace
  }
  const summary =
    'put a new server into the place of a node that is gone for good; without --apply, only show what would be done'
  withHostOptions(add('replace', summary, 'replace pve2 --off-for-good --apply', load))
    .argument('<node>', 'the node; its file in the lab has the address of the new server')
    .option('--off-for-good', 'the old server is off, and never starts again with its old disks', false)
    .option('--apply', 'make the changes', false)
    .option('--at <rev>', 'bring the hosts to this commit, after a deployment that did not end well')
    .option('--without <host...>', 'treat these hosts as down, too', [])
    .option('--adopt', 'replace files that exist on the new server already and were not written by quorate', false)
    .option('--accept-outage <group...>', 'let these groups fall below their minimum', [])
    .option('--accept-loss <what...>', 'accept these losses, as in deploy', [])
}

const trustExample = 'trust pve1 --fingerprint SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU'
const importExample = 'import pve1=198.51.100.11 pve2=203.0.113.12 pve3=192.0.2.13'
