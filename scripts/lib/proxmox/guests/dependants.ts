/**
 * Shuts down the guests that use a host's storage, and starts them again. The caller records the list on the hosts
 * before it stops them. Stopping and starting can both be repeated with the same list.
 */
import { findStorageDependants, listStorageUsers, type StorageUsers } from '../../bundle/guests/storage-dependants.ts'
import { failed, reasonOf } from '../../failure.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { isStopped, queryGuestPower, type GuestPower } from '../guest-power.ts'
import { findClusterGuest, listClusterGuests, queryNewestGuestTask, type GuestSummary } from '../guests.ts'
import { describeHaError, doesHaKeepStopped, doesHaLetRun } from '../ha-states.ts'
import { listNodeStorages } from '../storages.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { Cluster } from '../cluster.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { runOrFail, queryOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'
import { malformedReplyError } from '../../hosts/call-errors.ts'
import type { PveQueryRunner } from '../pvesh.ts'
import { isStuck } from '../run-state.ts'

/** Plain data, which can be stored as JSON. */
export interface Dependant {
  readonly name: string
  readonly vmid: number
  /** The storages that must be active before it starts. */
  readonly storages: readonly string[]
  /** Whether HA managed it before it was stopped. */
  readonly isHa: boolean
  /** Its node, if that is not in the cluster of the node that keeps the record. */
  readonly node?: string
}

export interface DependantTools extends HostCommands {
  readonly reportProgress: (host: string, detail: string) => void
  /** No guest is started there. */
  readonly nodeInMaintenance?: string | undefined
}

interface StartOptions {
  /** How long to wait for a storage, before the timeout factor. */
  readonly storageSeconds?: number
  readonly onStarted?: (dependant: Dependant) => Promise<void>
}

const waitSeconds = { idle: 600, ha: 120, storage: 600 }

/**
 * Lists the running dependants of `hosts`, which are guests or nodes, in the order in which they start. Waits until
 * none is being backed up or migrated. `node` is any node of the cluster. Guests on `absentNodes` are left out.
 */
export async function listRunningDependants(
  tools: DependantTools,
  node: string,
  lab: StorageUsers,
  hosts: readonly string[],
  absentNodes: readonly string[] = [],
): Promise<readonly Dependant[]> {
  const wanted = findStorageDependants(lab, hosts)
  if (wanted.length === 0) return []
  const running: Dependant[] = []
  const subject = `the guests that depend on ${hosts.join(', ')}`
  const blocker = await new Cluster(tools, node).waitFor(subject, waitSeconds.idle, async (guests) => {
    running.length = 0
    for (const { name, vmid, uses = {}, node: home, clusterNodes = [node] } of wanted) {
      const isRemote = !clusterNodes.includes(node)
      const guest = isRemote
        ? await findClusterGuest(tools.commands, home, vmid)
        : guests.find((each) => each.vmid === vmid)
      if (guest === undefined || absentNodes.includes(guest.node)) continue
      const power = await queryGuestPower(tools.commands, guest)
      const activity = describeActivity(guest, power)
      if (activity !== null) return `${name} ${activity}`
      if (isStopped(power)) continue
      running.push({ name, vmid, storages: Object.keys(uses), isHa: guest.ha !== '', ...(isRemote && { node: home }) })
    }
    return null
  })
  if (blocker === null) return running
  const what = `${subject} cannot be shut down: ${blocker}`
  const next = 'wait until that has ended, or fix it, and run again'
  throw failed('dependant-not-stopped', node, { what, now: 'no guest was shut down', next, exit: 3 })
}

/** HA may be about to start a stopped guest, unless that is its requested state. */
function describeActivity(guest: GuestSummary, power: GuestPower): string | null {
  const { lock, ha } = guest
  const staysStopped = ha === '' || doesHaKeepStopped(guest) || describeHaError(guest) !== null
  if (isStopped(power)) return staysStopped ? null : `is stopped, with the HA state "${ha}"`
  if (lock !== '') return `is locked (${lock})`
  if (isStuck(power)) return `is halted by QEMU (${power.runState})`
  return doesHaLetRun(guest) ? null : `is running, with the HA state "${ha}"`
}

/** Returns both lists as one, in the order in which the guests start. Only a record knows that HA managed a guest. */
export function mergeDependants(
  lab: StorageUsers,
  recorded: readonly Dependant[],
  running: readonly Dependant[],
): readonly Dependant[] {
  const order = listStorageUsers(lab)
  const position = (guest: Dependant) => order.findIndex(({ vmid }) => vmid === guest.vmid)
  const isSame = (a: Dependant, b: Dependant) => a.vmid === b.vmid && a.node === b.node
  const kept = recorded.map((guest) => running.find((each) => isSame(each, guest) && each.isHa) ?? guest)
  const added = running.filter((guest) => !recorded.some((each) => isSame(each, guest)))
  return [...kept, ...added].toSorted((a, b) => position(a) - position(b))
}

/** Stops them in reverse order, never by force. HA ignores them meanwhile, because it kills a VM that is slow to stop. */
export async function stopDependants(tools: DependantTools, node: string, guests: readonly Dependant[]): Promise<void> {
  for (const dependant of guests.toReversed()) {
    const problem = await stopDependant(tools, dependant.node ?? node, dependant)
    if (problem === null) continue
    const { name } = dependant
    throw failed('dependant-not-stopped', name, {
      what: `${name} did not shut down: ${problem}`,
      now: `${name} was not stopped by force, and the server of its storage was not restarted`,
      next: `shut down ${name} yourself, run again, and start it afterwards`,
      exit: 3,
    })
  }
}

async function stopDependant(tools: DependantTools, node: string, dependant: Dependant): Promise<string | null> {
  const { commands } = tools
  const { name, vmid, isHa } = dependant
  const cluster = new Cluster(tools, node)
  let guest = await findClusterGuest(commands, node, vmid)
  if (guest === undefined) return null
  if (isHa) {
    await cluster.setHaState(vmid, 'ignored')
    const blocker = await cluster.waitFor(`HA to release ${name}`, waitSeconds.ha, (guests) => {
      guest = guests.find((each) => each.vmid === vmid)
      return guest === undefined || guest.ha === '' || doesHaKeepStopped(guest) ? null : 'HA has not released it'
    })
    if (blocker !== null || guest === undefined) return blocker
  }
  const power = await queryGuestPower(commands, guest)
  if (isStopped(power)) return null
  // A shutdown would tell HA to keep it stopped. The next run records that HA manages it.
  if (guest.ha !== '') return 'it has meanwhile joined HA'
  tools.reportProgress(name, 'shutting down, because its storage is about to be unavailable')
  await cluster.shutDown(guest.node, [{ ...power, node: guest.node, type: guest.type, vmid }])
  if (isStopped(await queryGuestPower(commands, guest))) return null
  return truncateOutput((await queryNewestGuestTask(commands, guest))?.error ?? 'it is still running', 200)
}

/** Starts each once its storages are active, and returns it to HA. A guest that fails does not hold up the others. */
export async function startDependants(
  tools: DependantTools,
  node: string,
  dependants: readonly Dependant[],
  { storageSeconds = waitSeconds.storage, onStarted }: StartOptions = {},
): Promise<void> {
  const problems = new Map<string, string>()
  for (const dependant of dependants) {
    const seconds = problems.size === 0 ? storageSeconds : Math.min(storageSeconds, 60)
    const problem = await startDependant(tools, dependant.node ?? node, dependant, seconds).catch(reasonOf)
    if (problem === null) await onStarted?.(dependant)
    else problems.set(dependant.name, problem)
  }
  if (problems.size === 0) return
  const names = [...problems.keys()].join(', ')
  const ignored = dependants.filter(({ name, isHa }) => isHa && problems.has(name)).map(({ name }) => name)
  throw failed('dependant-not-started', names, {
    what: [...problems].map(([name, problem]) => `${name} was not started again: ${problem}`).join('; '),
    now: `still shut down: ${names}${ignored.length === 0 ? '' : `; HA ignores ${ignored.join(', ')}`}`,
    next: `fix that and run again, which starts ${names}; ${ifOnlyTooSlow}`,
  })
}

async function startDependant(
  tools: DependantTools,
  node: string,
  { name, vmid, storages, isHa }: Dependant,
  storageSeconds: number,
): Promise<string | null> {
  const cluster = new Cluster(tools, node)
  const isToStart = (each: GuestSummary) => each.vmid === vmid && !doesHaKeepStopped(each)
  let guest = (await listClusterGuests(tools.commands, node)).find(isToStart)
  if (guest === undefined) return null
  if (guest.node === tools.nodeInMaintenance)
    return `${guest.node} is in maintenance until "quorate maintenance end ${guest.node} --apply"`
  if (!(await queryGuestPower(tools.commands, guest)).isRunning) {
    const blocker = await cluster.waitFor(`the storage of ${name}`, storageSeconds, async (guests) => {
      guest = guests.find(isToStart)
      if (guest === undefined) return null
      const found = await listNodeStorages(tools.commands, guest.node)
      const offline = found.find(({ id, isActive }) => storages.includes(id) && !isActive)
      return offline === undefined ? null : `the storage "${offline.id}" is not active on ${guest.node}`
    })
    if (blocker !== null || guest === undefined) return blocker
    tools.reportProgress(name, `starting on ${guest.node}`)
    await cluster.start(guest)
  }
  if (isHa) await cluster.setHaState(vmid, 'started')
  return null
}

/** A node's record of the guests that a run has shut down for the restart of their storage server. */
const recordPath = '/var/lib/quorate/stopped-guests'
const setFile = `file="\${QUORATE_ROOT-}${recordPath}"`
const readScript = `${setFile}; [ ! -e "$file" ] || cat "$file"`
const writeScript = `${setFile}; printf '%s\\n' "$1" >"$file.new" && sync "$file.new" && mv -f "$file.new" "$file"`
const removeScript = `${setFile}; rm -f "$file"`

export async function readStoppedDependants(commands: PveQueryRunner, node: string): Promise<readonly Dependant[]> {
  const text = await queryOrFail(commands, node, ['sh', '-c', readScript], `reading ${recordPath}`)
  try {
    return (JSON.parse(text || '[]') as readonly Dependant[]).map(({ name, vmid, storages, isHa, node: home }) => {
      return { name, vmid, storages: storages.map(String), isHa, ...(home !== undefined && { node: home }) }
    })
  } catch (error) {
    const next = 'start the guests that should be running, check that HA does not ignore them, and remove the file'
    throw malformedReplyError(node, `${recordPath} is damaged`, error, next)
  }
}

export async function writeStoppedDependants(
  commands: HostCommandRunner,
  node: string,
  guests: readonly Dependant[],
): Promise<void> {
  const args = guests.length === 0 ? [removeScript] : [writeScript, 'sh', JSON.stringify(guests)]
  await runOrFail(commands, node, ['sh', '-c', ...args], `writing ${recordPath}`)
}
