/** VMs in a shutdown. They have no operating system, only a boot sector. */
import * as assert from 'uvu/assert'
import type { ProxmoxNodes } from '../harness/nodes.ts'

const polite = 150
const deaf = 151
const deafTimeoutSeconds = 20

/** Powers off when the power button is pressed, through the ACPI registers of QEMU's PIIX4. */
const politeCode = [
  'ba0206 b80001 ef', // out 0x602, 0x100: enable the power button
  'fb f4', // sti; hlt
  'ba0006 ed f6c401 74f5', // in 0x600: halt again unless it was pressed
  'ba0406 b80020 ef', // out 0x604, 0x2000: power off
].join('')
/** cli; hlt */
const deafCode = 'faf4'

/** The lab does not describe them, and neither has `onboot`. */
export async function createVms({ nodes }: { readonly nodes: ProxmoxNodes }): Promise<void> {
  await nodes.sh('pve3', 'pvesm add dir disks --path /var/lib/disks --content images --nodes pve3')
  for (const [vmid, code, seconds] of [
    [polite, politeCode, 120],
    [deaf, deafCode, deafTimeoutSeconds],
  ] as const) {
    const sector = `bytes.fromhex("${code}").ljust(510, bytes(1)) + bytes.fromhex("55aa")`
    await nodes.sh(
      'pve3',
      `python3 -c 'import sys; sys.stdout.buffer.write(${sector})' >/run/disk; truncate -s 1M /run/disk
      qm create ${vmid} --kvm 0 --cpu qemu64 --memory 64 --startup down=${seconds} --boot order=ide0 --ide0 disks:0,import-from=/run/disk
      qm start ${vmid}`,
    )
  }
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
}

export async function pauseVm(nodes: ProxmoxNodes): Promise<void> {
  await nodes.sh('pve3', `qm suspend ${polite}`)
}

/** On battery, a lock makes the program press the power button through QMP. */
export async function lockVms(nodes: ProxmoxNodes): Promise<void> {
  for (const vmid of [polite, deaf]) await nodes.sh('pve3', `qm set ${vmid} --lock backup`)
}
