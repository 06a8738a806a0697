/**
 * Checks that a restored guest boots and that its services work. The probes run through its node, because the guest has
 * no network.
 */
import type { Host, Probe } from '../../../../renderers/renderer.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import { failed } from '../../failure.ts'
import { formatPingCommand, runInGuest } from '../../proxmox/guests.ts'
import { describeProbeFailure, type CommandResult } from '../../hosts/probe-failure.ts'
import type { TestGuest } from './test-guest.ts'
import type { HostCommandRunner } from '../../hosts/command-runner.ts'
import type { HostCommands } from '../../hosts/hosts.ts'
import { waitUntilClear } from '../../hosts/wait-until-clear.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'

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

/** The titles of the probes, by result. */
export interface RestoredGuestProbeResults {
  readonly passed: readonly string[]
  /** The probes that were not run, because the VM has no guest agent. Absent if commands could be run in the guest. */
  readonly skipped?: readonly string[]
}

/** Throws a FailureError if the restored guest does not become healthy in time. */
export async function probeRestoredGuest(
  hosts: HostCommands,
  testGuest: TestGuest,
  host: Host,
  parts: HostConfigBundle['parts'],
): Promise<RestoredGuestProbeResults> {
  const { node, type } = testGuest
  const { commands } = hosts
  const subject = `the guest restored from the backup of ${host.name}`
  const waitForProbe = (probe: Probe, seconds: number, runProbe: () => Promise<CommandResult>) =>
    waitUntilClear(hosts, subject, seconds, async () => describeProbeFailure(probe, await runProbe()), [
      node,
      host.name,
    ])
  const runInside = (args: readonly string[]) => runInGuest(commands, testGuest, args)
  const requireProbe = async (probe: Probe, runProbe: () => Promise<CommandResult>, next: string) => {
    const why = await waitForProbe(probe, bootTimeoutSeconds, runProbe)
    if (why !== null)
      throw failed('restore-unhealthy', subject, {
        what: why,
        now: 'the restored guest was removed',
        next: `${next}; ${ifOnlyTooSlow}`,
      })
  }
  const run = formatPingCommand(testGuest)
  const bootProbe = { title: 'it boots', run, exit: [0], withinSeconds: bootTimeoutSeconds }
  let hasAgent = true
  const checkBooted = async (): Promise<CommandResult> => {
    const result = await commands.query(node, run)
    if (result.exit === 0 || type === 'lxc' || !(await showsLoginPrompt(commands, testGuest))) return result
    hasAgent = (await waitForProbe(bootProbe, agentTimeoutSeconds, () => commands.query(node, run))) === null
    return { exit: 0, stdout: '', stderr: '' }
  }
  const vmHint = 'a VM needs qemu-guest-agent and  agent: 1, or a login prompt on  serial0: socket'
  await requireProbe(bootProbe, checkBooted, `check that the original guest can boot; ${vmHint}`)
  const addresses = Object.values(host.addresses).flatMap((each) => each.addresses.map(({ ip }) => ip))
  const probes = parts.flatMap(({ probe }) => probe).filter(({ peers = [] }) => peers.length === 0)
  if (!hasAgent) return { passed: ['it boots to a login prompt'], skipped: probes.map(({ title }) => title) }
  for (const probe of probes) {
    const runProbe = () =>
      runInside(['sh', '-c', localRoutesScript, 'sh', ...addresses]).then(() => runInside(probe.run))
    await requireProbe(
      probe,
      runProbe,
      'check that the backup includes all disks that the service needs, and that the service starts without a network',
    )
  }
  return { passed: [bootProbe, ...probes].map(({ title }) => title) }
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
