/**
 * Cuts the power of n3 in the middle of a step that enables one unit, disables another, sets a sysctl value and runs a
 * command.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import { afterAllSteps } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import type { LabEdit } from '../../edited-lab.ts'
import type { TestTwin } from './test-twin.ts'

export interface AfterPowerCut {
  /** For each unit on n1, the quorate units that it is ordered after. */
  readonly order: Readonly<Record<string, readonly string[]>>
  readonly whileArmed: string
  readonly afterBoot: string
}

const readers = [
  'networking',
  'nftables',
  'quorate-firewall',
  'systemd-modules-load',
  'systemd-sysctl',
  'systemd-udevd',
]

const item = (extraActions: string) => `switch:
  title: Two units, a variable and a command
  hosts: [n3]
  layer: router
  files: [/etc/sysctl.d/50-switch.conf]
  onChange: [{ run: [sysctl, --system] }, { run: [cp, /etc/sysctl.d/50-switch.conf, /var/switch] }${extraActions}]

firewall:`
const swap =
  ', { unit: old.service, do: stop }, { unit: old.service, do: disable }, { unit: new.service, do: enable }, { unit: new.service, do: start }'
const switched = (variable: string, extraActions: string): readonly LabEdit[] => [
  ['services/custom.yaml', 'firewall:', item(extraActions)],
  ['files/nodes/etc/sysctl.d/50-switch.conf', null, `${variable} = 2\n`],
]

const units = String.raw`for unit in old new; do
  printf '[Service]\nExecStartPre=/bin/touch /run/%s-started\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n' $unit >/etc/systemd/system/$unit.service
done
systemctl enable --now old.service`
const stateScript = `for unit in old new; do echo $unit $(systemctl is-enabled $unit) $(systemctl is-active $unit); done
test -e /run/new-started && echo new has started; sysctl net.ipv4.tcp_mtu_probing; cat /var/switch; journalctl -b | grep -c 'ordering cycle'`

/**
 * `deployed` is the nodes' current rendering, and `edits` produce it. This must be the twin's last deployment, because
 * the deployer is killed.
 */
export async function cutPowerInStep(
  { context, changed, sideOf }: TestTwin,
  deployed: LabRendering,
  edits: readonly LabEdit[],
): Promise<AfterPowerCut> {
  const shell = async (host: string, lines: string) =>
    (await context.twin.machine(host).exec(['sh', '-c', lines])).stdout
  const options = { previous: deployed, adopt: false, without: [] }
  await shell('n3', units)
  const old = sideOf(await changed([...edits, ...switched('net.ipv4.tcp_syncookies', '')]))
  const outcome = await context.deploy(old, { ...options, fullSoaksFrom: afterAllSteps }, context.reportEvent).outcome
  if (outcome?.exit !== 0) throw new Error(JSON.stringify(outcome?.failure))

  const next = sideOf(await changed([...edits, ...switched('net.ipv4.tcp_mtu_probing', swap)]))
  const run = context.deploy(next, options, (event) => {
    context.reportEvent(event)
    if (event.kind === 'phase' && event.phase === 'activated') run.kill()
  })
  await run.outcome
  const whileArmed = await shell('n3', stateScript)
  await context.twin.powerOff('n3')
  await context.twin.powerOn('n3')
  const isPending = `ls /var/lib/quorate/generations/*/armed /var/lib/quorate/generations/*/reverting 2>/dev/null; systemctl is-system-running | grep -E 'initializing|starting'`
  for (let tries = 0; tries < 240 && (await shell('n3', isPending)) !== ''; tries += 1) await sleep(1000)

  const order = readers.map(async (unit) => {
    const after = await shell('n1', `systemctl show --value -p After ${unit}.service`)
    return [unit, (after.match(/quorate-[a-z-]+/g) ?? []).toSorted()] as const
  })
  return { order: Object.fromEntries(await Promise.all(order)), whileArmed, afterBoot: await shell('n3', stateScript) }
}
