/** The contract table: every Proxmox VE command that quorate calls, and every file of Proxmox VE that it parses. */
import type { ContractSection } from './row.ts'
import { backups, storage } from './rows/backups.ts'
import { clusterForming, clusterLeaving } from './rows/cluster.ts'
import { configuration } from './rows/configuration.ts'
import { containerChanges, containerCreation, containerPower } from './rows/containers.ts'
import { destruction } from './rows/destruction.ts'
import { guestSources } from './rows/guest-sources.ts'
import { guestDisks, guestHardware } from './rows/hardware.ts'
import { highAvailability } from './rows/high-availability.ts'
import { leftovers } from './rows/leftovers.ts'
import { proxmoxConfigFiles, nodeApi } from './rows/node.ts'
import { otherNode } from './rows/other-node.ts'
import { replication } from './rows/replication.ts'
import { targetStorage } from './rows/target-storage.ts'
import { templates } from './rows/templates.ts'
import { runningVm, vmCreation } from './rows/vms.ts'

/** The sections in the order in which they run on one pair of nodes. */
export const contractTable: readonly ContractSection[] = [
  proxmoxConfigFiles,
  templates,
  containerCreation,
  containerPower,
  containerChanges,
  vmCreation,
  runningVm,
  guestHardware,
  guestDisks,
  guestSources,
  storage,
  backups,
  destruction,
  nodeApi,
  configuration,
  clusterForming,
  otherNode,
  leftovers,
  targetStorage,
  replication,
  highAvailability,
  clusterLeaving,
]

/** QUORATE_CONTRACT=backups,node selects sections by name. */
export function selectedSections(): readonly ContractSection[] {
  const names = process.env['QUORATE_CONTRACT']?.split(',') ?? contractTable.map(({ name }) => name)
  const unknown = names.find((name) => !contractTable.some((section) => section.name === name))
  if (unknown !== undefined)
    throw new Error(`QUORATE_CONTRACT: "${unknown}" is not one of ${contractTable.map(({ name }) => name).join(', ')}`)
  return contractTable.filter(({ name }) => names.includes(name))
}
