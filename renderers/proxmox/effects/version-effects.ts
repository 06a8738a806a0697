/** Describes a change of the major version of Proxmox VE. */
import { defineEffect, serviceDefinition, type Lab, type LabEffect } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'

const versionChanged = defineEffect('proxmox-version-changed', 'notice', 'Needs all nodes on', 'version')

export function describePveVersionChange(before: Lab, after: Lab): readonly LabEffect[] {
  const [old, next] = [before, after].map((lab) => serviceDefinition<ProxmoxService>(lab, 'proxmox')?.version)
  if (old === undefined || next === undefined || old === next) return []
  const detail =
    next === 9
      ? "This does not upgrade the nodes. Upgrade them by hand, one at a time (see quorate's docs/major-upgrade.md). No HA file is written until all run Proxmox VE 9 and it has converted the HA groups to rules."
      : 'Proxmox VE cannot be downgraded. No HA file is written while a node runs version 9.'
  return [versionChanged(`Proxmox VE ${next}`, detail)]
}
