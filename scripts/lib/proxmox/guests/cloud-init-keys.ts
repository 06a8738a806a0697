/**
 * The SSH keys in a VM's configuration. cloud-init adds them to the account again whenever the VM's name, addresses or
 * name servers change, because it then takes the VM for a new instance.
 */
import { parseGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import { runChangingHostCommand } from '../../hosts/client/commands.ts'
import { createQueryRunner, requireCommandSuccess } from '../../hosts/command-runner.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import type { Session } from '../../hosts/session.ts'

interface LocatedVm {
  readonly node: string
  readonly vmid: number
}

export interface CloudInitKeys {
  /** Undefined for the image's default account. */
  readonly user: string | undefined
  /** One character per byte. */
  readonly lines: readonly string[]
}

export async function readCloudInitKeys(session: Session, { node, vmid }: LocatedVm): Promise<CloudInitKeys> {
  const path = `nodes/${node}/qemu-server/${vmid}.conf`
  const files = await readPmxcfsFiles(createQueryRunner(session), node, [path])
  const { current } = parseGuestConfig(files.get(path) ?? '')
  const read = (name: string) => current.find(({ key }) => key === name)?.value
  const text = (read('sshkeys') ?? '').replaceAll(/%([\da-f]{2})/gi, (_, hex: string) =>
    String.fromCodePoint(Number.parseInt(hex, 16)),
  )
  return { user: read('ciuser'), lines: text.split('\n').filter(Boolean) }
}

/** Arguments: the VMID, and the keys in base64. qm reads them only from a file. */
const setKeysScript = [
  'file=$(mktemp)',
  'trap \'rm -f "$file"\' EXIT',
  'printf %s "$2" | base64 -d >"$file"',
  'qm set "$1" --sshkeys "$file"',
].join('; ')

export async function writeCloudInitKeys(session: Session, vm: LocatedVm, lines: readonly string[]): Promise<void> {
  const vmid = String(vm.vmid)
  const keys = Buffer.from(`${lines.join('\n')}\n`, 'latin1').toString('base64')
  const command =
    lines.length === 0 ? ['qm', 'set', vmid, '--delete', 'sshkeys'] : ['sh', '-ec', setKeysScript, 'sh', vmid, keys]
  const result = await runChangingHostCommand(session, vm.node, command)
  requireCommandSuccess(vm.node, `changing the cloud-init keys of VM ${vmid}`, result)
}
