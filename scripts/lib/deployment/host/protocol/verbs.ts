/** Every verb of the host script that the deployer calls, with the records of its reply. A test compares this table with the script. */
import * as fields from './fields.ts'
import { many, one, optional, type ReplyLayout } from './records.ts'

const { anyText, bytes, either, encodedText, exitCode, integer, listOf, nullable, oneOf, sha256, trailing, word } =
  fields

export interface HostVerb<Reply extends ReplyLayout = ReplyLayout> {
  /** The call carries the run's fencing number, and the host refuses it if a newer run has taken over. */
  readonly isFenced: boolean
  readonly reply: Reply
  /** Completes "pve1 refuses to …". Defaults to 'run "VERB"'. */
  readonly purpose?: string
}

const unfenced = <R extends ReplyLayout>(purpose: string, reply: R): HostVerb<R> => ({
  isFenced: false,
  reply,
  purpose,
})
const fenced = <R extends ReplyLayout>(reply: R): HostVerb<R> => ({ isFenced: true, reply })

/** A record without fields that confirms success, and one that reports a condition. */
const done = one({})
const flag = optional({})

/** The state of a command in a systemd unit of its own: its exit code once it has ended; "broken" if it vanished without one. */
const jobState = either(oneOf('none', 'running', 'broken'), exitCode)

/** "pve1:2". */
const guestCount: fields.FieldDecoder<readonly [node: string, count: number]> = (field) => {
  const [, node, count] = /^([^:]+):(\d{1,9})$/.exec(field ?? '') ?? []
  return node === undefined ? undefined : [node, Number(count)]
}

const leaseHolder = optional({ leftSeconds: integer, owner: encodedText, run: encodedText })
const keyPairs = many({ id: word, hash: either(oneOf('absent'), sha256), publicHalf: trailing(word) })
const pendingChanges = many({ tool: oneOf('pct', 'qm'), vmid: integer, keys: word })
const heldUnits = many({ unit: word })
const adoptedFiles = many({ path: word, savedAt: word })
const fileContents = many({ path: word, mode: word, owner: word, content: bytes })
const commandOutputs = many({ name: word, exit: exitCode, stdout: encodedText, stderr: encodedText })

const guests = many({
  vmid: integer,
  note: nullable(word),
  notedName: nullable(word),
  node: nullable(word),
  tool: nullable(oneOf('pct', 'qm')),
  name: nullable(anyText),
  lock: nullable(anyText),
  creation: anyText,
})

/** "said" is the output of all commands in one piece, which the lengths in "ran" divide. */
const commandResults = {
  ran: many({ index: integer, exit: exitCode, stdoutBytes: integer, stderrBytes: integer }),
  said: optional({ output: bytes }),
}

const haStatus = {
  ha: one({ state: oneOf('none', 'idle', 'armed', 'disarming', 'disarmed', 'unknown') }),
  disarms: flag,
}

const fileStatus = {
  managed: many({
    path: word,
    mode: word,
    owner: word,
    store: word,
    renderHash: word,
    intact: oneOf('yes', 'pending', 'edited', 'mode', 'missing'),
  }),
  path: many({
    path: word,
    content: either(oneOf('absent', 'other'), sha256),
    mode: trailing(word),
    owner: trailing(word),
  }),
  text: many({ path: word, content: bytes }),
  missing: many({ path: word }),
  'half-installed': flag,
}

const hostStatus = {
  root: one({ path: word }),
  clock: one({ uptimeSeconds: integer, boot: word }),
  fence: one({ number: integer }),
  lease: leaseHolder,
  manifest: optional({ json: encodedText }),
  deployed: { ...optional({ json: word }), endsInText: true as const },
  failed: optional({ json: encodedText }),
  generation: many({
    name: word,
    state: oneOf('open', 'staged', 'armed', 'prepared', 'confirmed', 'done', 'reverting', 'reverted'),
    timerSeconds: integer,
  }),
  trouble: many({ generation: word, problem: encodedText, next: oneOf('again', 'given-up') }),
  free: one({ kib: integer }),
  debian: { ...optional({ version: word }), endsInText: true as const },
  'interfaces-new': flag,
  'no-systemd': flag,
  rearm: optional({ step: word, leftSeconds: integer }),
  held: heldUnits,
  pve: optional({
    mount: oneOf('mounted', 'down'),
    cluster: nullable(sha256),
    nodes: listOf(anyText),
    guests: listOf(guestCount),
    formed: nullable(anyText),
    move: jobState,
  }),
  replaced: many({ path: word }),
  'pve-firewall': flag,
  waits: pendingChanges,
  'task-running': flag,
  'upkeep-open': flag,
  'kernel-pin': optional({ pinned: nullable(word), failed: nullable(word) }),
  troubles: optional({ lines: encodedText }),
  'troubles-unknown': flag,
  unavailable: many({ name: word }),
  serial: many({ path: word, number: integer }),
  key: keyPairs,
  guest: guests,
  'other-repository': many({ path: word }),
}

export const hostVerbs = {
  // Inspection
  inspect: unfenced('be inspected', { ...hostStatus, ...haStatus, ...fileStatus }),
  look: unfenced('be inspected', fileStatus),
  fencing: unfenced('be inspected', haStatus),
  show: unfenced('show files', { live: fileContents, written: fileContents }),
  sockets: unfenced('list its sockets', { output: commandOutputs, client: one({ connection: nullable(word) }) }),
  pvefirewall: unfenced('show its firewall', { output: commandOutputs }),

  // The lease and the fence
  lease: unfenced('grant the lock', {
    fence: one({ number: integer }),
    held: leaseHolder,
    pending: optional({ seconds: integer }),
  }),
  fence: unfenced('raise the fencing number', { fence: one({ number: integer }), held: leaseHolder }),

  // Commands
  probe: unfenced('run probes', commandResults),
  ask: unfenced('run a query', { ended: one({ exit: exitCode, stdout: encodedText, stderr: encodedText }) }),
  task: fenced({}),
  tasked: unfenced('report the status of its command', {
    running: flag,
    ended: optional({ exit: exitCode, output: encodedText }),
  }),

  // The phases of a step
  open: fenced({ folder: one({ path: word }) }),
  stage: fenced({ staged: done }),
  validate: unfenced('check the new files', { checked: one({ on: oneOf('real', 'copy') }), ...commandResults }),
  discard: fenced({ discarded: done }),
  arm: fenced({ armed: one({ seconds: integer }) }),
  begin: fenced({ begun: done }),
  activate: fenced({ activated: done, off: many({ vmid: integer }), waits: pendingChanges }),
  prepare: fenced({ prepared: done }),
  hold: fenced({ held: done }),
  confirm: fenced({ confirmed: done, kept: adoptedFiles }),
  settle: fenced({ confirmed: done }),
  revert: fenced({
    reverted: optional({ by: oneOf('deployer', 'already') }),
    stuck: optional({ problem: encodedText, on: oneOf('files', 'units', 'state'), retrySeconds: integer }),
    left: many({ path: word }),
    lost: many({ path: word }),
  }),

  // quorate's own state
  record: fenced({ confirmed: done }),
  prune: fenced({ pruned: done }),
  failed: fenced({ kept: done }),
  keys: fenced({ key: keyPairs }),
  release: fenced({ state: flag, kept: many({ path: word, was: nullable(word) }), released: flag }),

  // Packages
  repository: fenced({}),
  packages: fenced({ begun: done }),
  installing: unfenced('report the status of its package installation', {
    installing: one({ state: oneOf('running', 'plan', 'install', 'lost'), exit: trailing(exitCode) }),
    log: optional({ text: encodedText }),
    plan: optional({ text: encodedText }),
    room: optional({ neededKib: integer, freeKib: integer }),
    running: many({ name: word }),
    held: heldUnits,
  }),
  held: fenced({}),

  // Proxmox VE: HA
  'note-ha': fenced({ noted: one({ seconds: integer }) }),
  'disarm-ha': fenced({ told: flag, failed: optional({ reason: encodedText }) }),
  'arm-ha': fenced({ told: done }),
  'drop-ha': fenced({ dropped: done }),
  'forget-ha': fenced({ dropped: done }),

  // Proxmox VE: guests
  make: fenced({ making: done }),
  made: fenced({ making: one({ state: jobState, output: encodedText }), guest: guests }),
  seen: fenced({ seen: done }),
  stop: fenced({ stopped: done }),
  volumes: unfenced("list the guests' volumes", {
    volume: many({ node: word, folder: oneOf('lxc', 'qemu-server'), vmid: word, volume: word }),
  }),

  // Proxmox VE: the cluster
  parse: unfenced("run Proxmox VE's parsers", { parsed: flag, complaint: many({ file: word, message: encodedText }) }),
  'cluster-move': fenced({ moving: done }),
  'cluster-moved': fenced({ move: one({ state: jobState, output: encodedText }) }),
  'cluster-settled': fenced({}),
  'cluster-restart': fenced({ restarted: done }),
  'cluster-tell': fenced({ told: one({ exit: exitCode, output: encodedText }) }),
  'cluster-enter': fenced({ enters: one({ file: word }) }),
  'cluster-key': fenced({ key: one({ line: encodedText }) }),
  'cluster-let': fenced({}),
  'cluster-known': fenced({}),
  'cluster-save': fenced({}),
  'cluster-leave': fenced({ left: done }),
  'cluster-revoke': fenced({}),
  'cluster-rescue': fenced({ rescued: done }),
  'cluster-certificates': fenced({ certificates: optional({ archive: bytes }) }),
  'cluster-certify': fenced({}),
} as const
