/**
 * Finds the VMs that an earlier run renamed in Proxmox VE but did not reboot. Proxmox VE keeps the old name of a running
 * VM in the section "special:cloudinit" until its next start (qemu-server 9.2.6, QemuServer.pm).
 */
import { parseGuestConfig } from '../../../../renderers/shared/formats/parse-guest-config.ts'
import type { DeployRequest } from '../../engine/request.ts'
import {
  collectStartedRelocations,
  collectGuestRenames,
  type GuestRenameOrMove,
} from '../../hosts/state/guest-edits.ts'
import type { LabFacts } from '../../hosts/state/facts.ts'
import { pmxcfsGuestPath } from '../../proxmox/guest-kinds.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'

/** Returns `edits`, with a rename for each such VM. Renaming a VM again changes nothing but reboots it. */
export async function addUnfinishedRenames(
  commands: PveQueryRunner,
  facts: LabFacts,
  { target: { guests = {}, hosts }, without }: Pick<DeployRequest, 'target' | 'without'>,
  edits: readonly GuestRenameOrMove[],
): Promise<readonly GuestRenameOrMove[]> {
  const byHost = new Map(edits.map((edit) => [edit.host, edit]))
  const reported = [...facts.values()].flatMap((fact) => fact.guests ?? [])
  const newNames = new Set(collectGuestRenames(facts).values())
  const started = collectStartedRelocations(facts)
  for (const [host, guest] of Object.entries(guests)) {
    const edit = byHost.get(host)
    const wasRenamed = newNames.has(host) || started.get(guest.vmid)?.names.includes(host) === true
    if (!wasRenamed || without.includes(host)) continue
    if (guest.tool !== 'qm' || hosts[host]?.os === 'other' || edit?.needsRename === true) continue
    const node = reported.find((each) => each.vmid === guest.vmid && each.node !== null)?.node
    if (node == null || !facts.has(node) || !(await isRunningUnderOldName(commands, node, guest.vmid))) continue
    byHost.set(host, { host, guest, node, needsMove: edit?.needsMove === true, needsRename: true })
  }
  return [...byHost.values()]
}

export async function isRunningUnderOldName(commands: PveQueryRunner, node: string, vmid: number): Promise<boolean> {
  const path = pmxcfsGuestPath({ node, type: 'qemu', vmid })
  return parseGuestConfig((await readPmxcfsFiles(commands, node, [path])).get(path) ?? '').bootedWith.has('name')
}
