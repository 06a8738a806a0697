/** Calls of nic-names.sh. */
import { printed } from '../host/commands.ts'
import script from './nic-names.sh'
import type { UpkeepRequest } from './request.ts'

/** The lab's ports of a node, without VLAN suffixes. A guest's NICs are named by Proxmox VE or by cloud-init. */
function listPorts({ lab }: UpkeepRequest, host: string): readonly string[] {
  const attachments = lab.hosts[host]?.kind === 'node' ? Object.values(lab.hosts[host].addresses) : []
  return [...new Set(attachments.flatMap(({ port }) => (port === null ? [] : [port, port.replace(/\.\d+$/, '')])))]
}

/** Warnings about the NICs whose names cannot be pinned. Changes nothing. */
export async function checkNicNames(request: UpkeepRequest, host: string): Promise<readonly string[]> {
  const ports = listPorts(request, host)
  if (ports.length === 0) return []
  const answer = await request.commands.ask(host, ['sh', '-c', script.text, 'sh', 'check', ...ports])
  return printed(host, `checking the names of the NICs of ${host}`, answer).match(/(?<=^warning ).*/gm) ?? []
}

export async function pinNicNames(request: UpkeepRequest, host: string): Promise<void> {
  const ports = listPorts(request, host)
  if (ports.length === 0) return
  const answer = await request.commands.run(host, ['sh', '-c', script.text, 'sh', 'pin', ...ports])
  printed(host, `pinning the names of the NICs of ${host}`, answer)
}
