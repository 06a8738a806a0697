/** A program for `runTwinProgram`. Deploys changes for the next boot to one node, and reboots it. */
import * as assert from 'uvu/assert'
import type { LabDriftStatus } from '../../../../scripts/lib/procedures/status/drift.ts'
import { afterAllSteps } from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { command } from '../../../engine/next-boot/boot-lab.ts'
import type { LabEdit } from '../../edited-lab.ts'
import { startOperatedTwin } from './operator.ts'

const lab = await startOperatedTwin()
const sh = (script: string) => lab.sh('n1', script)
const failing = { probe: [{ title: 'never', run: ['false'], withinSeconds: 0 }] }
const systemctl = (...calls: readonly string[]) => calls.map((call) => command(`systemctl ${call}`))

function item(name: string, files: Readonly<Record<string, string>>, keys: object = {}): readonly LabEdit[] {
  const definition = { title: name, hosts: ['nodes'], layer: 'monitoring', files: Object.keys(files), ...keys }
  return [
    ['services/custom.yaml', 'firewall:', `${name}: ${JSON.stringify(definition)}\nfirewall:`],
    ...Object.entries(files).map(([path, text]) => [`files/nodes${path}`, null, text] as const),
  ]
}

/** Returns the run's warnings and its failure. */
async function deploy(edits: readonly LabEdit[], exit: number): Promise<string> {
  const lines: string[] = []
  const options = { previous: lab.base, adopt: true, without: [], fullSoaksFrom: afterAllSteps }
  const outcome = await lab.context.deploy(lab.sideOf(await lab.changed(edits)), options, (event) => {
    if (event.kind === 'warning') lines.push(event.detail)
  }).outcome
  const text = [...lines, outcome?.failure?.what ?? ''].join('\n')
  process.stderr.write(`exit ${outcome?.exit}: ${text}\n`)
  assert.is(outcome?.exit, exit, text)
  return text
}

async function assertPending(...subjects: readonly string[]): Promise<void> {
  const { exit, out } = await lab.quorate('status --json')
  assert.equal([exit, (JSON.parse(out) as LabDriftStatus).hosts['n1']?.nextBoot ?? []], [0, subjects])
}

async function reboot(): Promise<void> {
  const bootId = await sh('cat /proc/sys/kernel/random/boot_id')
  await lab.twin.powerOff('n1')
  await lab.twin.powerOn('n1')
  assert.is.not(await sh('cat /proc/sys/kernel/random/boot_id'), bootId, 'each boot has its own ID')
  await assertPending()
}

// The host's own fstab already names an absent disk, which systemd ignores in a container.
const old = 'LABEL=gone /mnt/gone auto defaults 0 0\n'
const fstab = (line: string, keys = {}) => item('mounts', { '/etc/fstab': `${line}\n${old}` }, keys)
await sh(`printf '${old}' >/etc/fstab; echo root=/dev/md1 >/etc/kernel/cmdline`)
assert.match(await deploy(fstab('/dev/sdq1 /data auto defaults'), 3), '/dev/sdq1 does not exist')
assert.match(await deploy(fstab('UUID=12-34 /data auto defaults'), 3), 'UUID=12-34 does not exist')
assert.match(await deploy(fstab('nonsense'), 3), 'cannot be parsed')
assert.match(await deploy(item('kernel', { '/etc/kernel/cmdline': 'quiet\n' }), 4), 'removes root=/dev/md1')
assert.is(await sh('cat /etc/fstab /etc/kernel/cmdline'), `${old}root=/dev/md1`)

// A rollback of the step itself.
const scratch = 'tmpfs /scratch tmpfs size=1m\nLABEL=usb /usb auto nofail'
await deploy(fstab(scratch, failing), 3)
await assertPending()

// A deployment, a second run, a reboot and a revert.
assert.match(await deploy(fstab(scratch), 0), /next boot[^]*LABEL=usb does not exist/)
assert.is(await deploy(fstab(scratch), 0), '')
await assertPending('/etc/fstab')
await sh('! mountpoint -q /scratch')
await reboot()
await sh('mountpoint -q /scratch')
await deploy(fstab('#'), 0)
await assertPending('/etc/fstab')
await deploy(fstab(scratch), 0)
await assertPending()

// A rollback of a confirmed step, after a later one has failed.
await deploy([...fstab('#'), ...item('later', { '/etc/later': 'x\n' }, { ...failing, layer: 'interfaces' })], 3)
await assertPending()

// Drop-ins, on a host that has a broken one of its own.
const path = '/etc/systemd/system/ssh.service.d/order.conf'
const dropIn = (line: string) => item('order', { [path]: `[Unit]\n${line}\n` })
await sh(
  String.raw`mkdir -p /etc/systemd/system/ssh.service.d; printf '[Service]\nExecReload=/opt/gone\n' >${path}.own.conf`,
)
assert.match(await deploy(dropIn('Requires=tunnel.service'), 3), 'tunnel.service not found')
assert.match(await deploy(dropIn('Before=network.target'), 3), 'ordering cycle')
assert.match(await deploy(dropIn('Requires=scratch.mount'), 0), /existed before.*\/opt\/gone/)
await assertPending(path)
await sh(`rm ${path}.own.conf`)
await deploy([], 0)
await assertPending()

// The units for SSH and the network.
const marker = { '/etc/marker': 'x\n' }
await sh('systemctl disable ssh.socket systemd-networkd; systemctl enable ssh networking')
assert.match(
  await deploy(item('off', marker, { onChange: [{ unit: 'networking.service', do: 'disable' }] }), 4),
  'provides the network',
)
assert.match(await deploy(item('off', marker, { onChange: systemctl('mask --now ssh') }), 4), 'provides SSH')
const network = {
  '/etc/systemd/network/wan.network': '[Match]\nName=eno1\n[Network]\nAddress=198.51.100.21/24\nGateway=198.51.100.1\n',
}
const onChange = systemctl('disable ssh', 'enable ssh.socket', 'disable networking', 'enable systemd-networkd')
const switched = (keys: object) => item('switch', { ...marker, ...network }, { layer: 'interfaces', onChange, ...keys })
await deploy(switched(failing), 3)
await assertPending()
await deploy(switched({ onRemove: systemctl('disable ssh.socket') }), 0)
await assertPending(
  ...Object.keys(network),
  'networking.service',
  'ssh.service',
  'ssh.socket',
  'systemd-networkd.service',
)
await reboot()
await sh('systemctl is-active ssh.socket; systemctl is-active systemd-networkd; ! systemctl is-active networking')
assert.match(await deploy([], 4), 'turns off ssh.socket')
// The refusal's advice leads out.
await deploy(switched({}), 0)
await deploy([], 0)
await lab.pass()
