/** Tests that the newest backup of a guest can be restored, that it boots, and that its services work. */
import { isManagedHost, type Host, type Probe } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { failed, FailureError, nullForFailure, type Failure } from '../../failure.ts'
import { kindOf } from '../../proxmox/guest-kinds.ts'
import {
  listClusterGuests,
  formatPingCommand,
  runInGuest,
  findClusterGuest,
  type GuestSummary,
} from '../../proxmox/guests.ts'
import type { OpenWork } from '../../hosts/open-work/list.ts'
import { refuseOpenWork } from '../../hosts/open-work/rules.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { excuseFailingServices, isContainerProbe, listFailingServices } from '../../hosts/container-problems.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'
import { whileWaiting } from '../../waits.ts'
import {
  restoreTestTagPrefix,
  isolateAndStartTestGuest,
  destroyTestGuest,
  restoreTestGuest,
  type TestGuest,
} from './test-guest.ts'
import { findRestorableBackup, notRestoredError, type RestoreTestSearch } from './find-backup.ts'

export interface RestoreTestRequest extends HostCommands, RestoreTestSearch {
  readonly target: LabRendering
  readonly apply: boolean
  /** A random value that is unique to this run. */
  readonly token: string
  readonly openWork: readonly OpenWork[]
  reportProgress(host: string, detail: string): void
}

export interface RestoreTestResult {
  readonly guest: string
  /** The volume ID of the backup. Null if no backup was found or the node lacks the resources to restore it. */
  readonly backup: string | null
  /** The probes that the restored guest passed. Empty without `apply`. */
  readonly passed: readonly string[]
  /** Probes that were not run, because the VM has no guest agent; may be empty. Absent for all other guests. */
  readonly skipped?: readonly string[]
  /** Set for a guest with `os: other`, whose system and services are not checked. */
  readonly otherSystem?: true
  readonly failure: Failure | null
}

/** Far above the VMIDs that people choose and that Proxmox VE suggests. */
const firstTestVmid = 900_000_000

export async function runRestoreTest(request: RestoreTestRequest, host: Host): Promise<RestoreTestResult> {
  const { commands, target, reportProgress } = request
  let result: RestoreTestResult = { guest: host.name, backup: null, passed: [], failure: null }
  try {
    const clusterGuests = await listClusterGuests(commands, host.guest?.node ?? '')
    const guest = findOriginalGuest(host, clusterGuests, target)
    const backup = await findRestorableBackup(commands, { ...guest, name: host.name }, request)
    const start = { hosts: [backup.node], guest: `the restored ${host.name}` }
    refuseOpenWork(request.openWork, { command: 'restore-test', apply: request.apply, ...start })
    result = { ...result, backup: backup.volume }
    if (backup.offline.length > 0)
      reportProgress(host.name, `${backup.offline.join(', ')} is offline and may have a newer backup`)
    if (!request.apply) return result
    const usedVmids = new Set(clusterGuests.map(({ vmid }) => vmid))
    const tag = `${restoreTestTagPrefix}${request.token}`
    const testGuest = { ...guest, node: backup.node, vmid: firstTestVmid, tag }
    while (usedVmids.has(testGuest.vmid)) testGuest.vmid += 1
    reportProgress(host.name, `restoring ${backup.volume} as guest ${testGuest.vmid} on ${testGuest.node}`)
    try {
      await restoreTestGuest(request, testGuest, backup)
      await isolateAndStartTestGuest(request, testGuest)
      reportProgress(host.name, 'the restored guest is running without a network')
      if (isManagedHost(host)) return { ...result, ...(await probeRestoredGuest(request, testGuest, host, guest)) }
      await requireRestoredGuestKeepsRunning(request, testGuest, host.name)
      return { ...result, passed: ['it starts and keeps running'], otherSystem: true }
    } finally {
      await destroyTestGuest(request, testGuest)
    }
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    return { ...result, failure: error.failure }
  }
}

function findOriginalGuest(host: Host, clusterGuests: readonly GuestSummary[], { hosts }: LabRendering): GuestSummary {
  const leftover = clusterGuests.find(({ tags }) => tags.some((tag) => tag.startsWith(restoreTestTagPrefix)))
  if (leftover !== undefined) {
    const { tool } = kindOf(leftover)
    const next = `if you no longer need it: ${tool} stop ${leftover.vmid}; ${tool} destroy ${leftover.vmid}`
    const what = `guest ${leftover.vmid} is left over from an earlier restore test`
    throw notRestoredError('restore-unsafe', leftover.node, what, next)
  }
  const guest = clusterGuests.find(({ vmid, node }) => vmid === host.guest?.vmid && hosts[node]?.kind === 'node')
  if (guest !== undefined) return guest
  const problem = `${host.name} does not exist on any node of the lab`
  throw notRestoredError('guest-missing', host.name, problem, 'run "quorate status"')
}

const bootTimeoutSeconds = 300
/** A guest agent may start after the login prompt has appeared. */
const agentTimeoutSeconds = 20

/**
 * Adds a local route for each of the guest's addresses, so that daemons can bind to them although no interface has
 * them. Then restarts failed units.
 */
const localRoutesScript = [
  'ip link set lo up',
  'for address; do ip route replace local "$address" dev lo; done',
  'echo 1 >/proc/sys/net/ipv6/ip_nonlocal_bind',
  'systemctl list-units --failed --plain --no-legend | while read -r unit _; do systemctl reset-failed "$unit"; systemctl restart --no-block "$unit"; done',
].join('; ')

type ProbeTitles = Pick<RestoreTestResult, 'passed' | 'skipped'>

/**
 * Throws a FailureError if the restored guest does not become healthy in time. The probes run through its node, because
 * the guest has no network.
 */
async function probeRestoredGuest(
  request: RestoreTestRequest,
  testGuest: TestGuest,
  host: Host,
  original: GuestSummary,
): Promise<ProbeTitles> {
  const { node, type } = testGuest
  const { commands, target } = request
  const subject = `the guest restored from the backup of ${host.name}`
  const hosts = [node, host.name]
  const waitForProbe = (probe: Probe, seconds: number, runProbe: () => Promise<CommandResult>) =>
    waitUntilClear(request, subject, seconds, async () => describeProbeFailure(probe, await runProbe()), hosts)
  const requireProbe = async (probe: Probe, advice: string, runProbe: () => Promise<CommandResult>) => {
    const what = await waitForProbe(probe, Math.max(bootTimeoutSeconds, probe.withinSeconds), runProbe)
    const next = `${advice}; ${ifOnlyTooSlow}`
    if (what !== null) throw failed('restore-unhealthy', subject, { what, now: 'the restored guest was removed', next })
  }
  const run = formatPingCommand(testGuest)
  const bootProbe = { title: 'it boots', run, exit: [0], withinSeconds: bootTimeoutSeconds }
  const vmHint = 'a VM needs qemu-guest-agent and  agent: 1, or a login prompt on  serial0: socket'
  let hasAgent = true
  await requireProbe(bootProbe, `check that the original guest can boot; ${vmHint}`, async () => {
    const result = await commands.query(node, run)
    if (result.exit === 0 || type === 'lxc' || !(await showsLoginPrompt(commands, testGuest))) return result
    hasAgent = (await waitForProbe(bootProbe, agentTimeoutSeconds, () => commands.query(node, run))) === null
    return { exit: 0, stdout: '', stderr: '' }
  })
  const addresses = Object.values(host.addresses).flatMap((each) => each.addresses.map(({ ip }) => ip))
  const parts = target.hosts[host.name]?.parts ?? []
  const probes = parts.flatMap(({ probe }) => probe).filter(({ peers = [] }) => peers.length === 0)
  if (!hasAgent) return { passed: ['it boots to a login prompt'], skipped: probes.map(({ title }) => title) }
  const serviceHint =
    'check that the backup includes all disks that the service needs, and that the service starts without a network'
  for (const probe of probes)
    await requireProbe(await excuseAsInOriginal(request, original, probe), serviceHint, async () => {
      await runInGuest(commands, testGuest, ['sh', '-c', localRoutesScript, 'sh', ...addresses])
      return await runInGuest(commands, testGuest, probe.run)
    })
  return { passed: [bootProbe, ...probes].map(({ title }) => title) }
}

/** A container that fails in the original guest too says nothing about the backup. */
async function excuseAsInOriginal(
  { commands }: RestoreTestRequest,
  original: GuestSummary,
  probe: Probe,
): Promise<Probe> {
  if (!isContainerProbe(probe)) return probe
  const result = await runInGuest(commands, original, probe.run).catch(nullForFailure)
  const [excused = probe] =
    result === null ? [] : excuseFailingServices([probe], listFailingServices([probe], [result]))
  return excused
}

/**
 * $1 is the VMID. Sends an empty line, which makes a login program print its prompt again. socat exits when its input
 * ends.
 */
const pressEnter =
  '{ echo; sleep 3; } | timeout 20 socat - "UNIX-CONNECT:/var/run/qemu-server/$1.serial0" | tail -c 4096'

/**
 * Whether the VM's serial console shows a login prompt. False if the VM has no serial port or is in an emergency shell.
 */
async function showsLoginPrompt(commands: HostCommandRunner, { node, vmid }: TestGuest): Promise<boolean> {
  const { stdout } = await commands.query(node, ['sh', '-c', pressEnter, 'sh', String(vmid)])
  return /\S login: /.test(stdout)
}

const runSeconds = 30
/** The cluster's status of a guest lags, especially on a busy node. */
const statusSeconds = 60

/** Checks a guest with `os: other` from outside. No command is run in it, and its console is left alone. */
async function requireRestoredGuestKeepsRunning(hosts: HostCommands, guest: TestGuest, name: string): Promise<void> {
  const { node, vmid } = guest
  const awaited = `the restored ${name} to run for ${runSeconds} s`
  await whileWaiting('condition', awaited, () => hosts.clock.sleep(runSeconds * 1000))
  const findProblem = async () => {
    const listed = await findClusterGuest(hosts.commands, node, vmid)
    if (listed?.runState !== undefined) return `QEMU halted guest ${vmid} after its start (${listed.runState})`
    return listed?.isRunning === true ? null : `guest ${vmid} stopped after its start`
  }
  const what = await waitUntilClear(hosts, 'a check to pass', statusSeconds, findProblem, [node])
  if (what === null) return
  const where = `the guest restored from the backup of ${name}`
  const next = 'check that the original guest can boot, and that the backup includes its first disk'
  throw failed('restore-unhealthy', where, { what, now: 'the restored guest was removed', next })
}
