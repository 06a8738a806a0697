/** VMs in a shutdown. They have no operating system, only a boot sector. */
import * as assert from 'uvu/assert'
import type { ProxmoxNodes } from '../harness/nodes.ts'
import { politeBootCode, waitForPowerButton, writeBootImageScript } from '../harness/tiny-vm.ts'

const polite = 150
const deaf = 151
const deafTimeoutSeconds = 20

/** cli; hlt */
const deafCode = 'faf4'

/** The lab does not describe them, and neither has `onboot`. */
export async function createVms({ nodes }: { readonly nodes: ProxmoxNodes }): Promise<void> {
  await nodes.sh('pve3', 'pvesm add dir disks --path /var/lib/disks --content images --nodes pve3')
  for (const [vmid, code, seconds] of [
    [polite, politeBootCode, 120],
    [deaf, deafCode, deafTimeoutSeconds],
  ] as const) {
    await nodes.sh(
      'pve3',
      `${writeBootImageScript('/run/disk', code)}
      qm create ${vmid} --kvm 0 --cpu qemu64 --memory 64 --startup down=${seconds} --boot order=ide0 --ide0 disks:0,import-from=/run/disk
      qm start ${vmid}`,
    )
  }
  await waitForPowerButton(nodes, 'pve3', polite)
}

/** After a boot. One VM has obeyed the power button, the other was stopped only after its timeout, and both run again. */
export async function assertVmsCycled(nodes: ProxmoxNodes, unit: string): Promise<void> {
  const journal = await nodes.sh('pve3', `journalctl -b -1 -u ${unit} -o short-unix`)
  const findTime = (text: string) => Number.parseFloat(journal.split('\n').find((line) => line.includes(text)) ?? '')
  const measureStop = (vmid: number) => findTime(`${vmid} has stopped`) - findTime(`shutting down ${vmid},`)
  assert.ok(measureStop(polite) < measureStop(deaf), journal)
  assert.not.match(journal, 'stop instead of shutdown')
  assert.ok(measureStop(deaf) >= deafTimeoutSeconds, journal)
  for (const vmid of [polite, deaf]) assert.is(await nodes.sh('pve3', `qm status ${vmid}`), 'status: running')
  await waitForPowerButton(nodes, 'pve3', polite)
}

export async function pauseVm(nodes: ProxmoxNodes): Promise<void> {
  await nodes.sh('pve3', `qm suspend ${polite}`)
}

/** On battery, a lock makes the program press the power button through QMP. */
export async function lockVms(nodes: ProxmoxNodes): Promise<void> {
  for (const vmid of [polite, deaf]) await nodes.sh('pve3', `qm set ${vmid} --lock backup`)
}
