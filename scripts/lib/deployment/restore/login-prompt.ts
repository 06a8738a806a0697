/** Whether a VM has booted, as far as its serial console shows. It needs neither a network nor a guest agent. */
import type { Commands } from '../host/commands.ts'
import type { Copy } from './copy.ts'

/** $1 VMID. A login program prints its prompt again after an empty line. socat ends when its input does. */
const pressEnter =
  '{ echo; sleep 3; } | timeout 20 socat - "UNIX-CONNECT:/var/run/qemu-server/$1.serial0" | tail -c 4096'

/** False also if the VM has no serial port. An emergency shell has no login prompt. */
export async function showsLoginPrompt(commands: Commands, { node, vmid }: Copy): Promise<boolean> {
  const { stdout } = await commands.ask(node, ['sh', '-c', pressEnter, 'sh', String(vmid)])
  return /\S login: /.test(stdout)
}
