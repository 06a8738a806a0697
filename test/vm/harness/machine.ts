/** A QEMU virtual machine with one processor. It is always emulated, so it behaves the same with and without KVM. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { setPriority } from 'node:os'
import type { Network } from './network.ts'
import { openSerialConsole, type SerialConsole } from './serial-console.ts'

export interface Machine {
  readonly console: SerialConsole
  /** Kills QEMU. Whatever the VM has not written to its disk is lost. */
  cutPower(): Promise<void>
}

export interface Hardware {
  /** A raw image. */
  readonly disk: string
  /** Further raw images. The VM has them as /dev/disk/by-id/virtio-spare0 and so on, in PCI slots 16 and up. */
  readonly spareDisks: readonly string[]
  readonly network: Network
  /** The kernel's and systemd's console messages are appended to this file. */
  readonly bootLog: string
  /**
   * The PCI slot of the first NIC. The second NIC is in the next slot. With a slot other than 3, udev gives the NICs
   * different names.
   */
  readonly nicSlot?: number
}

/** The names of the two NICs in the VM, which follow from their PCI slots. */
export const nics = { connected: 'ens3', unplugged: 'ens4' }

const bootSeconds = 600

/** Powers the machine on, and resolves once its serial console answers, which is early in the boot. */
export async function startMachine(hardware: Hardware): Promise<Machine> {
  const [program, ...args] = hardware.network.inside(qemuCommand(hardware))
  const qemu = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'], detached: true })
  const closed = once(qemu, 'close')
  if (qemu.pid !== undefined) raisePriority(qemu.pid)
  // Write errors are ignored, because the console already reports a stopped VM.
  qemu.stdin.on('error', () => qemu.stdin.destroy())
  const cutPower = async () => {
    qemu.kill('SIGKILL')
    await closed
  }
  try {
    return { console: await openSerialConsole(qemu.stdin, qemu.stdout, bootSeconds), cutPower }
  } catch (error) {
    await cutPower()
    throw error
  }
}

/**
 * Raises QEMU's priority, because the VM's timers run in real time however little CPU time it gets. With autogroups
 * (sched(7)), a nice value counts only within a session, so QEMU has its own session, whose group gets the same value.
 */
export function raisePriority(pid: number): void {
  const niceness = -5
  setPriority(pid, niceness)
  if (existsSync(`/proc/${pid}/autogroup`)) writeFileSync(`/proc/${pid}/autogroup`, String(niceness))
}

function qemuCommand({ disk, spareDisks, network, bootLog, nicSlot = 3 }: Hardware): readonly string[] {
  return [
    ['qemu-system-x86_64', '-nodefaults', '-display', 'none', '-accel', 'tcg', '-smp', '1', '-m', '1024'],
    // "unsafe" skips fsync on this machine. A killed QEMU has still handed every completed write to the kernel.
    ['-drive', `file=${disk},format=raw,if=none,id=disk,cache=unsafe`],
    ['-device', 'virtio-blk-pci,drive=disk,addr=5,bootindex=0'],
    spareDisks.flatMap((file, index) => [
      '-drive',
      `file=${file},format=raw,if=none,id=spare${index},cache=unsafe`,
      '-device',
      `virtio-blk-pci,drive=spare${index},serial=spare${index},addr=${(16 + index).toString(16)}`,
    ]),
    ['-netdev', `tap,id=connected,ifname=${network.tap},script=no,downscript=no`],
    ['-device', `virtio-net-pci,netdev=connected,addr=${nicSlot},romfile=`],
    ['-netdev', 'socket,id=unplugged,listen=127.0.0.1:0'],
    ['-device', `virtio-net-pci,netdev=unplugged,addr=${nicSlot + 1},romfile=`],
    ['-device', 'virtio-rng-pci,addr=6'],
    ['-chardev', `file,id=boot,path=${bootLog},append=on`, '-serial', 'chardev:boot'],
    ['-chardev', 'stdio,id=shell,signal=off', '-serial', 'chardev:shell'],
  ].flat()
}
