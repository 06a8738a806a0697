/** A VM image without an operating system, only a boot sector. It boots within seconds, and then uses almost no CPU. */
import type { ProxmoxNodes } from './nodes.ts'

/** Powers off when the power button is pressed, and releases unplugged devices, through the ACPI registers of QEMU's PIIX4. */
export const politeBootCode: string = [
  'ba0206 b80001 ef', // out 0x602, 0x100: enable the power button
  'fb f4', // sti; hlt
  '6631c9 b110', // for 16 PCI buses:
  'ba10ae 6689c8 48 66ef', //   out 0xae10: select the bus
  'b204 66ed b208 66ef e2ed', //   in 0xae04, out 0xae08: eject the slots that are to be removed
  'ba0006 ed f6c401 74dd', // in 0x600: halt again unless the button was pressed
  'ba0406 b80020 ef', // out 0x604, 0x2000: power off
].join('')

/** A VM with `politeBootCode` ignores the power button until its BIOS has run that code. */
export async function waitForPowerButton(nodes: ProxmoxNodes, node: string, vmid: number): Promise<void> {
  const readRegister = `pvesh create /nodes/${node}/qemu/${vmid}/monitor --command 'i/h 0x602'`
  await nodes.until(node, `${readRegister} | grep '= 0x0100'`, 60)
}

/** A shell script that writes a raw image of 1 MiB, which boots the machine code. `code` is in hexadecimal. */
export function writeBootImageScript(path: string, code: string): string {
  const sector = `bytes.fromhex("${code}").ljust(510, bytes(1)) + bytes.fromhex("55aa")`
  return `python3 -c 'import sys; sys.stdout.buffer.write(${sector})' >${path}; truncate -s 1M ${path}`
}

const imageName = 'import/tiny.raw'

/** Puts the image of `tinyVm` on the storage "local" of every node. */
export async function uploadTinyImage(nodes: ProxmoxNodes): Promise<void> {
  const script = `mkdir -p /var/lib/vz/import; ${writeBootImageScript(`/var/lib/vz/${imageName}`, politeBootCode)}`
  for (const node of nodes.names) await nodes.sh(node, script)
}

/**
 * The file of a VM in `lanLab`, at 192.0.2.VMID. It does not answer on the network. `create` needs a storage that holds
 * files, because the test double for ZFS has no zvols.
 */
export function tinyVm(vmid: number, create: object, rest: object = {}): string {
  return JSON.stringify({
    type: 'vm',
    vmid,
    node: 'pve1',
    os: 'other',
    memory: '128MiB',
    addresses: { lan: `192.0.2.${vmid}` },
    create: { image: `local:${imageName}`, disk: '1GiB', ...create },
    ...rest,
  })
}
