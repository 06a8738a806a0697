/** The contract table: every Proxmox VE command that quorate calls, and every file of Proxmox VE that it parses. */
import type { Section } from './row.ts'
import { backups, storage } from './rows/backups.ts'
import { forming, leaving } from './rows/cluster.ts'
import { configuration } from './rows/configuration.ts'
import { containerChanges, containerCreation, containerPower } from './rows/containers.ts'
import { highAvailability } from './rows/high-availability.ts'
import { files, node } from './rows/node.ts'
import { otherNode } from './rows/other-node.ts'
import { replication } from './rows/replication.ts'
import { templates } from './rows/templates.ts'
import { runningVm, vmCreation } from './rows/vms.ts'

/** In the order in which they run on one pair of nodes. */
export const table: readonly Section[] = [
  files,
  templates,
  containerCreation,
  containerPower,
  containerChanges,
  vmCreation,
  runningVm,
  storage,
  backups,
  node,
  configuration,
  forming,
  otherNode,
  replication,
  highAvailability,
  leaving,
]

/** QUORATE_CONTRACT=backups,node selects sections by name. */
export function selectedSections(): readonly Section[] {
  const names = process.env['QUORATE_CONTRACT']?.split(',') ?? table.map(({ name }) => name)
  const unknown = names.find((name) => !table.some((section) => section.name === name))
  if (unknown !== undefined)
    throw new Error(`QUORATE_CONTRACT: "${unknown}" is not one of ${table.map(({ name }) => name).join(', ')}`)
  return table.filter(({ name }) => names.includes(name))
}
