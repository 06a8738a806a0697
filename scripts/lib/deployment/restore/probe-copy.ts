/** Whether a restored copy boots and serves, asked from its node: it has no network. */
import type { Host, Probe } from '../../../../renderers/renderer.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import { FailureError } from '../../failure.ts'
import { rowsIn, textOf } from '../cluster/api.ts'
import { fault, type Answered } from '../host/probe-fault.ts'
import { untilClear } from '../host/until.ts'
import type { Workplace } from '../run/lease/locked.ts'
import type { Copy } from './copy.ts'
import { showsLoginPrompt } from './login-prompt.ts'

const bootSeconds = 300
/** A guest agent may start after the login prompt has appeared. */
const agentSeconds = 20

/** Daemons that listen at the guest's addresses find a local route for them; no interface has one. */
const servesItself = [
  'ip link set lo up',
  'for address; do ip route replace local "$address" dev lo; done',
  'echo 1 >/proc/sys/net/ipv6/ip_nonlocal_bind',
  'systemctl list-units --failed --plain --no-legend | while read -r unit _; do systemctl reset-failed "$unit"; systemctl restart --no-block "$unit"; done',
].join('; ')

/** Titles of probes. */
export interface Probed {
  readonly passed: readonly string[]
  /** Those that were not run, because the VM has no guest agent. Absent if commands could be run in the guest. */
  readonly skipped?: readonly string[]
}

/** Throws a FailureError where the copy is not healthy in time. */
export async function probeCopy(
  { commands, clock }: Workplace,
  copy: Copy,
  host: Host,
  parts: Bundle['parts'],
): Promise<Probed> {
  const { node, type } = copy
  const vmid = String(copy.vmid)
  const inside = async (words: readonly string[]): Promise<Answered> => {
    if (type === 'lxc') return await commands.ask(node, ['pct', 'exec', vmid, '--', ...words])
    const answer = await commands.ask(node, ['qm', 'guest', 'exec', vmid, '--', ...words])
    if (answer.exit !== 0) return answer
    const [said = {}] = rowsIn(node, answer.stdout)
    return { exit: Number(said['exitcode'] ?? 124), stdout: textOf(said['out-data']), stderr: textOf(said['err-data']) }
  }
  const demand = async (probe: Probe, ask: () => Promise<Answered>, next: string) => {
    const why = await untilClear(clock, bootSeconds, async () => fault(probe, await ask()))
    if (why !== null)
      throw new FailureError(
        { code: 'restore-unhealthy', what: why, where: `the copy of ${host.name}`, now: 'the copy was removed', next },
        4,
      )
  }
  const run = type === 'lxc' ? ['pct', 'exec', vmid, '--', 'true'] : ['qm', 'agent', vmid, 'ping']
  const boots = { title: 'it boots', run, exit: [0], withinSeconds: bootSeconds }
  let hasAgent = true
  const askBooted = async (): Promise<Answered> => {
    const answer = await commands.ask(node, run)
    if (answer.exit === 0 || type === 'lxc' || !(await showsLoginPrompt(commands, copy))) return answer
    hasAgent = (await untilClear(clock, agentSeconds, async () => fault(boots, await commands.ask(node, run)))) === null
    return { exit: 0, stdout: '', stderr: '' }
  }
  const needs = 'a VM needs qemu-guest-agent and  agent: 1, or a login prompt on  serial0: socket'
  await demand(boots, askBooted, `see that the guest itself can boot; ${needs}`)
  const addresses = Object.values(host.addresses).flatMap((each) => each.addresses.map(({ ip }) => ip))
  const probes = parts.flatMap(({ probe }) => probe).filter(({ peers = [] }) => peers.length === 0)
  if (!hasAgent) return { passed: ['it boots to a login prompt'], skipped: probes.map(({ title }) => title) }
  for (const probe of probes) {
    const ask = () => inside(['sh', '-c', servesItself, 'sh', ...addresses]).then(() => inside(probe.run))
    await demand(
      probe,
      ask,
      'see that the backup has all disks that the service needs, and that it starts without a network',
    )
  }
  return { passed: [boots, ...probes].map(({ title }) => title) }
}
