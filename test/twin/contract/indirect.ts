/** What the scan cannot decide by itself. Paths are the ends of source paths. */
import { listWords, shellWords } from './scan.ts'

/** The commands that a call with a variable subcommand or path stands for, read from the callers in the same file. */
export type Resolve = (code: string) => readonly (readonly string[])[]

const none: Resolve = () => []

/** The words that follow each use of a shell function. */
const callsOf = (code: string, name: string) =>
  [...code.matchAll(new RegExp(String.raw`\b${name} (.*)`, 'g'))].map(([, rest = '']) => shellWords(rest))

const forBothKinds = (words: (kind: string) => readonly string[]) => ['lxc', 'qemu'].map(words)

const guestChanges: Resolve = (code) =>
  callsOf(code, 'run_guest_command').flatMap(([command = '*', api = '*', ...options]) => [
    ['pct', command, ...options],
    command === 'resize' ? ['qm', 'disk', 'resize'] : ['qm', command, ...options],
    ...forBothKinds((kind) => ['pvesh', 'set', `/nodes/*/${kind}/*/${api}`, ...options]),
  ])

const power: Resolve = (code) =>
  callsOf(code, 'run_power_command').flatMap(([, , command = '*', ...options]) => [
    ['tool', command, ...options],
    ...forBothKinds((kind) =>
      command === 'status'
        ? ['pvesh', 'get', `/nodes/*/${kind}/*/status/current`]
        : ['pvesh', 'create', `/nodes/*/${kind}/*/status/${command}`, ...options],
    ),
  ])

/** By file and signature. `none`: it is not a call, or its callers are found by their API paths. */
export const indirect: Readonly<Record<string, Readonly<Record<string, Resolve>>>> = {
  'cluster/backups.ts': {
    'pvesh get /nodes/*/storage*': (code) =>
      [...code.matchAll(/listed\(node(?=,)/g)].map(({ 0: start, index }) => {
        return ['pvesh', 'get', `/nodes/*/storage${listWords(code.slice(index + start.length))[0]}`]
      }),
  },
  'cluster/leave.ts': {
    'pvecm *': (code) =>
      [...code.matchAll(/\btell\(tools, \w+, \[(?:'(\w+)')?/g)].map(([, word = '*']) => ['pvecm', word]),
  },
  'cluster/api.ts': { 'pvesh get *': none },
  'guests/volumes.ts': {
    'pvesh get /nodes/*/storage/*/content/*': () => [['pvesh', 'get', '/nodes/*/storage/*/content/*']],
  },
  // cluster_tell, which only cluster/leave.ts uses.
  'host-script/cluster.sh': { 'pvecm *': none },
  'host-script/cluster-leave.sh': { pveproxy: none },
  'host-script/cluster-status.sh': { pvecm: none },
  'host-script/update-guest.sh': { 'pvesh set /nodes/*/*/*/*': guestChanges },
  'host-script/replication.sh': {
    'pvesh * /cluster/replication*': (code) =>
      callsOf(code.replaceAll(" '' ", ' - '), 'call_replication_api').map(([method = '*', path, ...options]) => {
        return ['pvesh', method, `/cluster/replication${path === '-' ? '' : path}`, ...options]
      }),
  },
  'host-script/high-availability.sh': {
    'ha-manager crm-command *': (code) =>
      callsOf(code, 'send_crm_command').map((words) => ['ha-manager', 'crm-command', ...words]),
  },
  'host-script/ha-status.sh': { 'ha-manager': none },
  'host-script/inspect.sh': { 'pve-firewall': none },
  'host-script/restart-guest.sh': {
    'pvesh create */*': power,
    'pvesh get */current': none,
    'pvesh get /nodes/*/*/*/status': none,
  },
  'host-script/state-differences.sh': { 'proxmox-firewall /': none },
  'node-image/read-node-image.ts': { 'pvecm sshd': none, 'pct pveam': none, 'pveam pvesh': none, 'pvesh qm *': none },
  'state/guest-facts.ts': { 'pct qm': none },
  'state/inspect.ts': { 'pve-firewall': none },
  'upkeep/guests.ts': {
    'pct --restart': () => [['pct', 'migrate', '--restart']],
    'qm --online': () => [['qm', 'migrate', '--online', '--with-local-disks']],
  },
  'upkeep/kernel-trial-boot.sh': { 'proxmox-boot-tool': none },
  'haproxy/listening.ts': { pveproxy: none },
  'proxmox/health.py': { 'pvesh get *': none, 'pct move-volume': none, 'qm disk move': none },
}

/** Texts that name a command without a row, by file: advice for a person, or a sentence about the program. */
export const advice: Readonly<Record<string, readonly string[]>> = {
  'cli/verbs/hosts.ts': ['pve-firewall @HOST'],
  'cluster/form.ts': ['pvecm says', 'pvecm status'],
  'cluster/join.ts': ['pvecm says'],
  'corosync/device-change.ts': ['pvecm qdevice remove', 'pvecm qdevice setup'],
  'corosync/transition.ts': ['pvecm', 'pvecm qdevice remove.'],
  'corosync/witness-part.ts': ['pvecm qdevice setup'],
  'effects/guest-effects.ts': ['pct move-volume', 'qm disk move'],
  'ha/backup-problems.ts': ['proxmox-backup-client key'],
  'guests/make.ts': ['pvesm free'],
  'guests/unmade.ts': ['pvesm list', 'qmrestore', 'tool unlock'],
  'host-script/update-guest.sh': ['qm resize'],
  'host-script/high-availability.sh': ['ha-manager does'],
  'proxmox/health.py': ['ha-manager set', 'pvesr status'],
  'pve/check-pve-firewall.ts': ['pve-firewall compile'],
  'pve/dropped-flow-findings.ts': ['pve-firewall @*'],
  'restore/find-backup.ts': ['pvesm status'],
  'step/quorum-gate.ts': ['pvecm status'],
  'text/replacement-text.ts': ['ha-manager set', 'qmrestore'],
  'twin/limits.ts': ['pvecm of'],
  'upkeep/guest-status.ts': ['pvestatd'],
  'upkeep/guests.ts': ['ha-manager set', 'pvesr status'],
}

/** Its paths are examples of permissions, and not calls. */
export const withoutApiCalls = 'renderers/proxmox/path-problems.ts'

/** Below /etc/pve: folders, patterns, files that only quorate writes, and files of which only the existence matters. */
export const notProxmoxFiles =
  /^(?:\*|\*\.cfg|ha\/\*\.cfg|priv|nodes(?:\/(?:\*+|NODE|lxc|qemu-server)){0,2}|nodes\/-\/.*|storage\.cfg\.new|notifications\.cfg|nodes\/\*\/pveproxy-ssl\.pem|(?:quorate|replaced)(?:\/.*)?)$/
