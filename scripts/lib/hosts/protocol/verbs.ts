/**
 * Every command (verb) of the host script that the deployer calls, with the records of its reply. A test compares this
 * table with the script.
 */
import {
  repeatedRecord,
  requiredRecord,
  optionalRecord,
  eitherField,
  enumField,
  exitCodeField,
  integerField,
  base64TextField,
  problemField,
  nonEmptyField,
  sha256Field,
  optionalLastField,
  base64BytesField,
  nullableField,
  anyTextField,
  commaListField,
  type HostReplyLayout,
  type FieldDecoder,
  type DecodedHostReply,
} from './records.ts'

export interface HostScriptVerb<Reply extends HostReplyLayout = HostReplyLayout> {
  /** The call carries the run's fencing number, and the host refuses it if a newer run has taken over. */
  readonly isFenced: boolean
  readonly reply: Reply
  /** Completes "pve1 refuses to …". */
  readonly purpose: string
}

function unfenced<R extends HostReplyLayout>(purpose: string, reply: R): HostScriptVerb<R> {
  return { isFenced: false, reply, purpose }
}

function fenced<R extends HostReplyLayout>(purpose: string, reply: R): HostScriptVerb<R> {
  return { isFenced: true, reply, purpose }
}

/** Records without fields. `done` is required and confirms success. `flag` is optional and reports a condition. */
const done = requiredRecord({})
const flag = optionalRecord({})

/**
 * The state of a command that runs in its own systemd unit. Once the command has ended, the state is its exit code, or
 * "broken" if it vanished without one.
 */
const jobState = eitherField(enumField('none', 'running', 'broken'), exitCodeField)

/** Decodes a node name and its number of guests, such as "pve1:2". */
const guestCount: FieldDecoder<readonly [node: string, count: number]> = (field) => {
  const [, node, count] = /^([^:]+):(\d{1,9})$/.exec(field ?? '') ?? []
  return node === undefined ? undefined : [node, Number(count)]
}

const leaseHolder = optionalRecord({ leftSeconds: integerField, owner: base64TextField, run: base64TextField })
const keyPairs = repeatedRecord({
  id: nonEmptyField,
  hash: eitherField(enumField('absent'), sha256Field),
  publicHalf: optionalLastField(nonEmptyField),
})
const pendingChanges = repeatedRecord({
  tool: enumField('pct', 'qm'),
  vmid: integerField,
  keys: nonEmptyField,
  /** The guest's node, unless it is the one that replies. */
  node: nullableField(nonEmptyField),
})
const heldUnits = repeatedRecord({ unit: nonEmptyField })
const adoptedFiles = repeatedRecord({ path: nonEmptyField, savedAt: nonEmptyField })
const fileContents = repeatedRecord({
  path: nonEmptyField,
  mode: nonEmptyField,
  owner: nonEmptyField,
  content: base64BytesField,
})
const commandOutputs = repeatedRecord({
  name: nonEmptyField,
  exit: exitCodeField,
  stdout: base64TextField,
  stderr: base64TextField,
})

const guests = repeatedRecord({
  vmid: integerField,
  note: nullableField(nonEmptyField),
  notedName: nullableField(nonEmptyField),
  node: nullableField(nonEmptyField),
  tool: nullableField(enumField('pct', 'qm')),
  name: nullableField(anyTextField),
  lock: nullableField(anyTextField),
  creation: anyTextField,
  identifiers: nullableField(anyTextField),
  recordedIdentifiers: nullableField(anyTextField),
})

/**
 * The record "said" holds the concatenated output of all commands. The "ran" records give the lengths needed to split
 * that output.
 */
const commandResults = {
  ran: repeatedRecord({
    index: integerField,
    exit: exitCodeField,
    stdoutBytes: integerField,
    stderrBytes: integerField,
  }),
  said: optionalRecord({ output: base64BytesField }),
}

const haStatus = {
  ha: requiredRecord({ state: enumField('none', 'idle', 'armed', 'disarming', 'disarmed', 'unknown') }),
  disarms: flag,
  'ha-timeout': optionalRecord({ message: nonEmptyField }),
}

const fileStatus = {
  managed: repeatedRecord({
    path: nonEmptyField,
    mode: nonEmptyField,
    owner: nonEmptyField,
    store: nonEmptyField,
    renderHash: nonEmptyField,
    intact: enumField('yes', 'pending', 'edited', 'mode', 'missing'),
  }),
  path: repeatedRecord({
    path: nonEmptyField,
    // Empty if the file cannot be read, as happens while pmxcfs restarts. That differs from every expected hash.
    content: eitherField(enumField('absent', 'other', ''), sha256Field),
    mode: optionalLastField(anyTextField),
    owner: optionalLastField(anyTextField),
    ownerIds: optionalLastField(anyTextField),
  }),
  symlink: repeatedRecord({ path: nonEmptyField, target: base64TextField }),
  packaged: repeatedRecord({ path: nonEmptyField }),
  'packaged-unit': repeatedRecord({ name: nonEmptyField }),
  text: repeatedRecord({ path: nonEmptyField, content: base64BytesField }),
  missing: repeatedRecord({ path: nonEmptyField }),
  'half-installed': flag,
  'install-failed': flag,
}

const hostStatus = {
  root: requiredRecord({ path: nonEmptyField }),
  clock: requiredRecord({ uptimeSeconds: integerField, boot: nonEmptyField }),
  fence: requiredRecord({ number: integerField }),
  lease: leaseHolder,
  manifest: optionalRecord({ json: base64TextField }),
  deployed: { ...optionalRecord({ json: nonEmptyField }), endsInText: true as const },
  failed: optionalRecord({ json: base64TextField }),
  'left-out': optionalRecord({ json: base64TextField }),
  generation: repeatedRecord({
    name: nonEmptyField,
    state: enumField('open', 'staged', 'armed', 'prepared', 'confirmed', 'done', 'reverting', 'reverted'),
    timerSeconds: integerField,
  }),
  trouble: repeatedRecord({
    generation: nonEmptyField,
    problem: problemField,
    next: enumField('again', 'given-up'),
  }),
  free: requiredRecord({ kib: integerField }),
  debian: { ...optionalRecord({ version: nonEmptyField }), endsInText: true as const },
  'interfaces-new': flag,
  'no-systemd': flag,
  'address-wait': flag,
  rearm: optionalRecord({ step: nonEmptyField, leftSeconds: integerField }),
  held: heldUnits,
  // "starts" at boot for certain. Otherwise "installable" if "systemctl enable" would link it, and "static" if not.
  unit: repeatedRecord({
    name: nonEmptyField,
    state: enumField('starts', 'installable', 'static', 'masked', 'missing'),
  }),
  // `parent` pulls `unit` in. With "install", it does so only once `unit` is enabled.
  'unit-parent': repeatedRecord({
    unit: nonEmptyField,
    kind: enumField('link', 'install', 'trigger', 'dependency', 'alias'),
    parent: nonEmptyField,
  }),
  pve: optionalRecord({
    mount: enumField('mounted', 'down'),
    cluster: nullableField(sha256Field),
    nodes: commaListField(anyTextField),
    guests: commaListField(guestCount),
    formed: nullableField(anyTextField),
    move: jobState,
  }),
  replaced: repeatedRecord({ path: nonEmptyField }),
  'major-version': optionalRecord({ number: integerField }),
  'ha-groups': flag,
  'left-cluster': repeatedRecord({ cluster: nonEmptyField }),
  'pve-firewall': flag,
  ceph: optionalRecord({ networks: base64TextField }),
  'ceph-daemon': repeatedRecord({ name: nonEmptyField }),
  waits: pendingChanges,
  'next-boot': repeatedRecord({ subject: nonEmptyField }),
  created: repeatedRecord({ path: nonEmptyField }),
  leftover: repeatedRecord({ path: nonEmptyField }),
  'unit-origin': repeatedRecord({ unit: nonEmptyField, origin: enumField('disabled', 'enabled', 'stopped') }),
  'sshd-reduced': flag,
  'task-running': flag,
  'upkeep-open': optionalRecord({ json: base64TextField }),
  'shutting-down': flag,
  'startup-problems': optionalRecord({ lines: base64TextField }),
  'upkeep-noout': optionalRecord({ osds: base64TextField }),
  maintenance: optionalRecord({ json: base64TextField }),
  'kernel-pin': optionalRecord({ pinned: nullableField(nonEmptyField), failed: nullableField(nonEmptyField) }),
  troubles: optionalRecord({ lines: base64TextField }),
  health: optionalRecord({ writtenAt: nullableField(integerField), now: integerField, lines: base64TextField }),
  unavailable: repeatedRecord({ name: nonEmptyField }),
  serial: repeatedRecord({ path: nonEmptyField, number: integerField }),
  key: keyPairs,
  guest: guests,
  creating: repeatedRecord({ vmid: integerField }),
  destruction: repeatedRecord({
    vmid: integerField,
    node: nullableField(nonEmptyField),
    name: nullableField(nonEmptyField),
    marker: nullableField(nonEmptyField),
    json: nonEmptyField,
  }),
  recovery: repeatedRecord({ vmid: integerField, node: nullableField(nonEmptyField), json: nonEmptyField }),
  relocation: repeatedRecord({
    vmid: integerField,
    kind: nonEmptyField,
    names: commaListField(anyTextField),
    slot: nullableField(anyTextField),
  }),
  'guest-files': repeatedRecord({ vmid: integerField, header: nonEmptyField }),
  'ssh-keys': optionalRecord({ json: base64TextField }),
  'left-ssh-key': repeatedRecord({ user: nonEmptyField, key: base64TextField }),
  'restored-guest': repeatedRecord({ vmid: integerField }),
  'managed-folder': repeatedRecord({
    path: nonEmptyField,
    state: enumField('folder', 'absent', 'orphan', 'blocked'),
    link: nullableField(anyTextField),
  }),
  'no-account': repeatedRecord({ user: nonEmptyField }),
  'newer-repository': flag,
  'stopped-guests': optionalRecord({ json: base64TextField }),
  'other-repository': repeatedRecord({ path: nonEmptyField }),
}

export const hostScriptVerbs = {
  // Inspection
  inspect: unfenced('be inspected', { ...hostStatus, ...haStatus, ...fileStatus }),
  look: unfenced('be inspected', fileStatus),
  fencing: unfenced('be inspected', haStatus),
  show: unfenced('show files', { live: fileContents, written: fileContents }),
  sockets: unfenced('list its sockets', {
    output: commandOutputs,
    client: requiredRecord({ connection: nullableField(nonEmptyField) }),
  }),
  pvefirewall: unfenced('show its firewall', { output: commandOutputs }),

  // The deployment lease and the fencing number
  lease: unfenced('grant the lock', {
    fence: requiredRecord({ number: integerField }),
    held: leaseHolder,
    pending: optionalRecord({ seconds: integerField }),
  }),
  fence: unfenced('raise the fencing number', { fence: requiredRecord({ number: integerField }), held: leaseHolder }),

  // Commands
  probe: unfenced('run probes', commandResults),
  ask: unfenced('run a query', {
    ended: requiredRecord({ exit: exitCodeField, stdout: base64TextField, stderr: base64TextField }),
  }),
  task: fenced('start a command', {}),
  tasked: unfenced('report the status of its command', {
    running: optionalRecord({ log: base64TextField }),
    ended: optionalRecord({ exit: exitCodeField, output: base64TextField }),
  }),

  // The phases of a step
  open: fenced('receive the new files', {
    folder: requiredRecord({ path: nonEmptyField }),
    script: optionalRecord({ hash: sha256Field }),
  }),
  stage: fenced('store the new files', { staged: done }),
  validate: unfenced('check the new files', {
    checked: requiredRecord({ on: enumField('real', 'copy') }),
    ...commandResults,
  }),
  discard: fenced('discard the uploaded files', { discarded: done }),
  arm: fenced('set its rollback timer', { armed: requiredRecord({ seconds: integerField }) }),
  begin: fenced("start the step's first actions", { begun: done }),
  activate: fenced('activate', {
    activated: done,
    off: repeatedRecord({ vmid: integerField }),
    waits: pendingChanges,
    skipped: repeatedRecord({ index: integerField }),
    tolerated: repeatedRecord({ index: integerField, problem: problemField }),
  }),
  prepare: fenced('wait for the leading host', { prepared: done }),
  hold: fenced("stop the step's units", { held: done }),
  confirm: fenced('confirm the step', { confirmed: done, kept: adoptedFiles }),
  settle: fenced('finish the confirmed step', { confirmed: done }),
  revert: fenced('roll the step back', {
    reverted: optionalRecord({ by: enumField('deployer', 'already') }),
    stuck: optionalRecord({
      problem: problemField,
      on: enumField('files', 'units', 'state'),
      retrySeconds: integerField,
    }),
    // A full disk may have cut the journal's line off before the path.
    left: repeatedRecord({ path: anyTextField }),
    lost: repeatedRecord({ path: anyTextField }),
    unrestored: repeatedRecord({ age: enumField('new', 'old'), problem: problemField }),
  }),

  // quorate's own state
  record: fenced('record its files as deployed', { confirmed: done }),
  prune: fenced('delete old versions of its files', { pruned: done }),
  failed: fenced("store the run's result", { kept: done }),
  keys: fenced('generate its keys', { key: keyPairs, imported: repeatedRecord({ id: nonEmptyField }) }),
  release: fenced("remove quorate's state", {
    state: flag,
    // A full disk may have joined two lines of the host's list.
    kept: { ...repeatedRecord({ path: nonEmptyField, was: nullableField(anyTextField) }), endsInText: true as const },
    released: flag,
  }),

  // Packages
  repository: fenced('change its apt sources', {}),
  packages: fenced('install packages', { begun: done }),
  installing: unfenced('report the status of its package installation', {
    installing: requiredRecord({
      state: enumField('running', 'plan', 'install', 'lost'),
      exit: optionalLastField(exitCodeField),
    }),
    log: optionalRecord({ text: base64TextField }),
    plan: optionalRecord({ text: base64TextField }),
    room: optionalRecord({ neededKib: integerField, freeKib: integerField }),
    running: repeatedRecord({ name: nonEmptyField }),
    held: heldUnits,
  }),
  held: fenced('disable the units of new packages', { changed: repeatedRecord({}) }),
  enable: fenced('repair its units', {
    repaired: repeatedRecord({ command: nonEmptyField }),
    unrepaired: repeatedRecord({ command: nonEmptyField, error: base64TextField }),
    inactive: repeatedRecord({ unit: nonEmptyField }),
  }),

  // Proxmox VE: HA
  'note-ha': fenced('prepare to disarm HA', { noted: requiredRecord({ seconds: integerField }) }),
  'disarm-ha': fenced('disarm HA', { told: flag, failed: optionalRecord({ reason: base64TextField }) }),
  'arm-ha': fenced('rearm HA', { told: done }),
  'drop-ha': fenced('rearm HA', { dropped: done }),
  'forget-ha': fenced('cancel the timer that rearms HA', { dropped: done }),

  // Proxmox VE: guests
  make: fenced('create a guest', { making: done }),
  made: fenced('create a guest', {
    making: requiredRecord({ state: jobState, output: base64TextField }),
    guest: guests,
  }),
  seen: fenced('update its record of guests', { seen: done }),
  relocations: fenced('update its record of moving guests', { relocations: done }),
  guestfiles: fenced("write a guest's files", { guestfiles: done }),
  recovery: fenced('update its record of backups and restores', { recovered: done }),
  configure: fenced('configure the restored guest', { configured: done }),
  unarchive: fenced('restore its files', {
    added: repeatedRecord({ kind: enumField('file', 'storage'), name: nonEmptyField }),
  }),
  jobs: fenced('update the backup jobs', { jobs: done }),
  stop: fenced('shut a guest down', { stopped: done }),
  vendor: fenced('write the cloud-init files', { written: repeatedRecord({}), vendor: done }),

  // Proxmox VE: the cluster
  parse: unfenced("run Proxmox VE's parsers", {
    parsed: flag,
    complaint: repeatedRecord({ file: nonEmptyField, message: base64TextField }),
  }),
  'cluster-move': fenced('create or join the cluster', { moving: done }),
  'cluster-moved': fenced('create or join the cluster', {
    move: requiredRecord({ state: jobState, output: base64TextField }),
  }),
  'cluster-settled': fenced('finish creating or joining the cluster', {}),
  'cluster-restart': fenced('restart corosync and pve-cluster', { restarted: done }),
  'cluster-tell': fenced('change the cluster', {
    told: requiredRecord({ exit: exitCodeField, output: base64TextField }),
  }),
  'cluster-enter': fenced("copy the deployer's SSH key", { enters: requiredRecord({ file: nonEmptyField }) }),
  'cluster-key': fenced("show root's public SSH key", { key: requiredRecord({ line: base64TextField }) }),
  'cluster-let': fenced("authorize another node's SSH key", {}),
  'cluster-known': fenced("update root's known_hosts", {}),
  'cluster-save': fenced('back up /etc/pve', {}),
  'cluster-leave': fenced('leave the cluster', { left: done }),
  'cluster-revoke': fenced("revoke another node's SSH key", {}),
  'cluster-forget': fenced("delete the cluster's secrets", {
    deleted: repeatedRecord({ kind: enumField('cluster', 'vpn', 'certificates', 'copies') }),
    kept: repeatedRecord({ path: nonEmptyField }),
  }),
  'cluster-rescue': fenced("move the lost node's guests", { rescued: done }),
  'cluster-certificates': fenced('export the certificates of the quorum device', {
    certificates: optionalRecord({ archive: base64BytesField }),
  }),
  'cluster-certify': fenced('import the certificates of the quorum device', {}),

  // The quorum device
  'cluster-request': fenced('request a certificate from the quorum device', {
    request: requiredRecord({ content: base64BytesField }),
    signed: optionalRecord({ archive: base64BytesField }),
  }),
  'cluster-accept': fenced('import the certificate', {}),
  'cluster-device': fenced('change its quorum device', { configured: flag, running: flag }),
  qnetd: unfenced('act as a quorum device', { signed: optionalRecord({ archive: base64BytesField }) }),
} as const

export type VerbName = keyof typeof hostScriptVerbs
export type VerbReply<Verb extends VerbName> = DecodedHostReply<(typeof hostScriptVerbs)[Verb]['reply']>

/** Calls that change nothing, and are repeated after a timeout. For "probe" and "ask", that depends on the command. */
export const readOnlyVerbs: ReadonlySet<VerbName> = new Set<VerbName>([
  'inspect',
  'look',
  'fencing',
  'show',
  'sockets',
  'pvefirewall',
  'tasked',
  'installing',
  'made',
  'parse',
  'cluster-moved',
])

/** Completes "waiting for pve1 to …". Defaults to the verb's purpose. */
export const awaitedActivities: Readonly<Partial<Record<VerbName, string>>> = {
  inspect: 'report its state',
  look: 'report the state of its files',
  fencing: 'report the state of HA',
  probe: 'pass its health checks',
  activate: "install the files and run the step's actions",
  tasked: 'finish a running command',
  installing: 'install packages',
}
