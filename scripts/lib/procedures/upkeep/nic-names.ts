/** Runs nic-names.sh to keep a node's NIC names stable across updates. */
import { runOrFail, queryOrFail } from '../../hosts/command-runner.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import script from './nic-names.sh'
import type { UpkeepRequest } from './request.ts'

/**
 * Returns a node's ports in the lab, with and without VLAN suffixes. Guests have none, because Proxmox VE or cloud-init
 * names their NICs.
 */
function listPorts({ lab }: UpkeepRequest, host: string): readonly string[] {
  const attachments = lab.hosts[host]?.kind === 'node' ? Object.values(lab.hosts[host].addresses) : []
  return unique(attachments.flatMap(({ port }) => (port === null ? [] : [port, port.replace(/\.\d+$/, '')])))
}

/** Returns warnings about NICs whose names cannot be pinned. Changes nothing. */
export async function checkNicNames(request: UpkeepRequest, host: string): Promise<readonly string[]> {
  const ports = listPorts(request, host)
  if (ports.length === 0) return []
  const argv = ['sh', '-c', script.text, 'sh', 'check', ...ports]
  const output = await queryOrFail(request.commands, host, argv, `checking the NIC names on ${host}`)
  return output.match(/(?<=^warning ).*/gm) ?? []
}

export async function pinNicNames(request: UpkeepRequest, host: string): Promise<void> {
  const ports = listPorts(request, host)
  if (ports.length === 0) return
  const argv = ['sh', '-c', script.text, 'sh', 'pin', ...ports]
  await runOrFail(request.commands, host, argv, `pinning the NIC names on ${host}`)
}
