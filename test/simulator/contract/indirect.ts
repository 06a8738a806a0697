/** The cases that the scan cannot decide by itself. Paths are suffixes of source paths. */
import growDisk from '../../../scripts/lib/host-script/grow-disk.sh'
import { shellWords } from './scan.ts'

/**
 * Resolves a call with a variable subcommand or path to the actual commands, by reading the callers in the same file.
 */
export type CallResolver = (code: string) => readonly (readonly string[])[]

const none: CallResolver = () => []

/** Returns the arguments of each call of a shell function. */
const findShellCalls = (code: string, name: string) =>
  [...code.matchAll(new RegExp(String.raw`\b${name} (.*)`, 'g'))].map(([, rest = '']) => shellWords(rest))

const forBothKinds = (words: (kind: string) => readonly string[]) => ['lxc', 'qemu'].map(words)

const guestChanges: CallResolver = (code) =>
  findShellCalls(`${code}\n${growDisk.text}`, 'run_guest_command').flatMap(([command = '*', api = '*', ...options]) => [
    ['pct', command, ...options],
    command === 'resize' ? ['qm', 'disk', 'resize'] : ['qm', command, ...options],
    ...forBothKinds((kind) => ['pvesh', 'set', `/nodes/*/${kind}/*/${api}`, ...options]),
  ])

const power: CallResolver = (code) =>
  findShellCalls(code, 'run_power_command').flatMap(([, , command = '*', ...options]) => [
    ['tool', command, ...options],
    ...forBothKinds((kind) =>
      command === 'status'
        ? ['pvesh', 'get', `/nodes/*/${kind}/*/status/current`]
        : ['pvesh', 'create', `/nodes/*/${kind}/*/status/${command}`, ...options],
    ),
  ])

/**
 * Keyed by file and signature. `none` means that the match is not a call, or that its callers are found by their API
 * paths.
 */
export const indirectCalls: Readonly<Record<string, Readonly<Record<string, CallResolver>>>> = {
  'ceph/touched-nodes.ts': { 'pve-firewall': none, 'proxmox-firewall': none },
  'proxmox/cluster/change-membership.ts': {
    'pvecm *': (code) =>
      [...code.matchAll(/\brunPvecmWithRetries\(\s*tools,\s+\w+,\s+\[(?:'(\w+)')?/g)].map(([, word = '*']) => [
        'pvecm',
        word,
      ]),
  },
  'guests/guest-references.ts': {
    'pvesh delete /cluster/replication/*': () => [['pvesh', 'delete', '/cluster/replication/*', '--keep']],
    'pvesh set /cluster/replication/*': () => [['pvesh', 'set', '/cluster/replication/*', '--delete']],
  },
  'ssh/list-idle-guests.sh': { 'pct *': none, 'qm *': none },
  'open-work/destructions.ts': { 'pct qm': none },
  'proxmox/pvesh.ts': { 'pvesh get *': none },
  'proxmox/storages.ts': {
    'pvesh get /nodes/*/storage/*/content/*': () => [['pvesh', 'get', '/nodes/*/storage/*/content/*']],
  },
  'proxmox/restore-command.ts': {
    'pvesh set /nodes/*/storage/*/content/*': () => [['pvesh', 'set', '/nodes/*/storage/*/content/*', '--protected']],
  },
  // These only recognise the program's name.
  'host-script/base.sh': { qmrestore: none },
  'host-script/probe.sh': { qmrestore: none },
  'host-script/task.sh': { qmrestore: none },
  // This is cluster_tell, which only change-membership.ts uses.
  'host-script/cluster.sh': { 'pvecm *': none },
  'host-script/cluster-leave.sh': { pveproxy: none },
  'host-script/cluster-status.sh': { pvecm: none },
  'host-script/update-guest.sh': { 'pvesh set /nodes/*/*/*/*': guestChanges },
  'host-script/replication.sh': {
    'pvesh * /cluster/replication*': (code) =>
      findShellCalls(code.replaceAll(" '' ", ' - '), 'call_replication_api').map(([method = '*', path, ...options]) => {
        return ['pvesh', method, `/cluster/replication${path === '-' ? '' : path}`, ...options]
      }),
  },
  'host-script/high-availability.sh': {
    'ha-manager crm-command *': (code) =>
      findShellCalls(code, 'send_crm_command').map((words) => ['ha-manager', 'crm-command', ...words]),
  },
  'host-script/ha-status.sh': { 'ha-manager': none },
  'host-script/inspect.sh': { 'pve-firewall': none },
  'host-script/restart-guest.sh': {
    'pvesh create */*': power,
    'pvesh get */current': none,
    'pvesh get /nodes/*/*/*/status': none,
  },
  'host-script/state-differences.sh': { 'proxmox-firewall /': none },
  'node-image/image.ts': { 'pvecm sshd': none, 'pct pveam': none, 'pveam pvesh': none, 'pvesh qm *': none },
  'protocol/verbs.ts': { 'pct qm': none, 'pve-firewall': none },
  'state/inspect.ts': { 'pve-firewall': none },
  'rollout/outage-names.ts': { 'pve-firewall address': none },
  'upkeep/kernel-trial-boot.sh': { 'proxmox-boot-tool': none },
  'boot-checks/boot-checks.ts': { 'proxmox-boot-tool': none },
  'boot/essential-units.ts': { 'pve-firewall': none },
  'haproxy/listen-problems.ts': { pveproxy: none },
  'program/guests.py': { 'pvesh get /nodes/': none },
  'program/tasks.py': { qmrestore: none },
  'health/health.py': { 'pct move-volume': none, 'qm disk move': none },
  'health/storage-health.py': { 'pvesh get *': none, pvesh: none },
}

/**
 * Messages that mention a command without a row in the contract table, by file. They are advice for the user or
 * sentences about the program.
 */
export const commandsInMessages: Readonly<Record<string, readonly string[]>> = {
  'cli/commands/hosts.ts': ['pve-firewall @HOST'],
  'boot/next-boot-changes.ts': ['proxmox-boot-tool'],
  'ceph/cluster.ts': ['pveceph mon', 'pveceph mgr', 'pveceph mds'],
  'ceph/problems.ts': ['pveceph mon', 'pveceph pool'],
  'refusals/node-resources.ts': ['pvesh set /cluster/sdn'],
  'proxmox/cluster/change-membership.ts': ['pvecm reported', 'pvecm status'],
  'corosync/setting-changes.ts': ['pvecm qdevice remove', 'pvecm qdevice setup'],
  'corosync/transition.ts': ['pvecm', 'pvecm qdevice remove.'],
  'corosync/parts.ts': ['pvecm qdevice setup'],
  'effects/ignored-edits.ts': ['pct restore'],
  'guests/sub-options.ts': ['pvesm set'],
  'guests/user-data.ts': ['pct enter'],
  'proxmox/storage-option-problems.ts': ['pvesm set'],
  'proxmox/backup-jobs.ts': ['proxmox-backup-client key'],
  'config/review-accounts.ts': ['pveum passwd', 'pveum user'],
  'effects/access-effects.ts': ['pveum user'],
  'proxmox/guests/creation-checks.ts': ['pvesm status'],
  'proxmox/storage-problem.ts': ['pvesm set', 'pvesm status'],
  'guest-needs/check-needs.ts': ['pvesm status'],
  'health/storages.ts': ['pvesm list'],
  'faults/describe-faults.ts': ['pvesm status'],
  'destruction/destroy-guest.ts': ['tool unlock'],
  'backup/scan-volume.sh': ['pct fsck'],
  'guests/guest-references.ts': ['pvesr status'],
  'deploy/step-obstacles.ts': ['tool unlock'],
  'proxmox/guests/removed-guests.ts': ['pvesr delete', 'pvesr list', 'tool unlock'],
  'proxmox/cluster/plan-membership.ts': ['pvesr delete'],
  'proxmox/guests/stopped-guests.ts': ['tool unlock'],
  'formats/guest-commands.ts': ['tool unlock'],
  'cli/advice-notes.ts': ['qmrestore', 'ha-manager'],
  'host-script/create-guest.sh': ['pct or'],
  'host-script/update-guest.sh': ['qm resize'],
  'host-script/update-mounts.sh': ['pct reported'],
  'host-script/high-availability.sh': ['ha-manager failed'],
  'health/health.py': ['ha-manager set', 'pvesr status'],
  'health/storage-health.py': ['pvesm status'],
  'proxmox/storages.ts': ['pvesm status'],
  'proxmox-firewall/check-pve-firewall.ts': ['pve-firewall compile'],
  'proxmox-firewall/dropped-flow-findings.ts': ['pve-firewall @*'],
  'restore-test/find-backup.ts': ['pvesm status'],
  'restore/choose-backup.ts': ['pvesm status'],
  'repository/questions.ts': ['pvesm status'],
  'step/quorum-gate.ts': ['pvecm status'],
  'text/replacement-text.ts': ['ha-manager set', 'qmrestore'],
  'rehearsal/limitations.ts': ['pvecm on'],
  'proxmox/migrate-guest.ts': ['pvesr status'],
  'upkeep/guest-operations.ts': ['pvestatd'],
  'upkeep/drain-node.ts': ['ha-manager set', 'pvesr status'],
  'upkeep/return-guests.ts': ['pvesr status'],
}

/** The paths in this file are examples of permissions, not API calls. */
export const withoutApiCalls = 'renderers/proxmox/acl-path-problems.ts'

/**
 * Below /etc/pve: folders, patterns, files that only quorate writes, and files of which only the existence matters. The
 * benchmark's ansible.cfg only looks like one of them.
 */
export const notProxmoxFiles =
  /^ansible\.cfg$|^priv\/quorate-|^priv\/storage\/\*\.enc$|^(?:\*|\*\.cfg|ha\/\*\.cfg|priv|nodes(?:\/(?:\*+|NODE|lxc|qemu-server)){0,2}|nodes\/-\/.*|(?:jobs|storage)\.cfg\.new|lxc\/VMID\.conf|notifications\.cfg|nodes\/\*\/pveproxy-ssl\.pem|(?:quorate|replaced)(?:\/.*)?)$/
