/**
 * The rules that every lab must satisfy beyond the schema, regardless of its services. Values that can work in some labs
 * only give a warning.
 */
import type { Finding } from '../../../../renderers/renderer.ts'
import type { LabDraft } from '../resolve/draft.ts'
import { labFile } from '../../../../renderers/shared/model/lab.ts'
import { collectFindings, type Reporter } from '../../../../renderers/shared/model/findings.ts'
import {
  checkUniqueIpAddresses,
  checkHostAddresses,
  checkNodeDhcp,
  checkDefaultGateways,
  checkNetworkGateways,
  checkVirtualIpsInsideSubnets,
  checkGuestDhcp,
  checkUniqueMacs,
} from './address-rules.ts'
import { checkBonds, checkNodePorts, checkLoopbackNotUsedAsNic, checkVlanMtuFitsParentPort } from './port-rules.ts'
import {
  checkManagementNetwork,
  checkInterfaceNames,
  checkIpv6MinimumMtu,
  checkSubnetOverlaps,
  checkVlans,
} from './network-rules.ts'
import {
  checkLabHasNodes,
  checkGuestNodes,
  checkUniqueHostIds,
  checkHostTagNameConflicts,
  checkMemoryOvercommit,
} from './host-rules.ts'

const rules = [
  checkUniqueIpAddresses,
  checkHostAddresses,
  checkBonds,
  checkDefaultGateways,
  checkGuestNodes,
  checkGuestDhcp,
  checkUniqueMacs,
  checkNetworkGateways,
  checkVlans,
  checkInterfaceNames,
  checkNodeDhcp,
  checkManagementNetwork,
  checkMemoryOvercommit,
  checkIpv6MinimumMtu,
  checkSubnetOverlaps,
  checkLabHasNodes,
  checkLoopbackNotUsedAsNic,
  checkUniqueHostIds,
  checkNodePorts,
  checkVirtualIpsInsideSubnets,
  checkHostTagNameConflicts,
  checkUnattendedRebootWindow,
  checkVlanMtuFitsParentPort,
]

/** Runs all rules and returns their findings. */
export function runLabRules(draft: LabDraft): readonly Finding[] {
  return collectFindings({ file: labFile, path: [] }, (report) => {
    for (const rule of rules) rule(report, draft)
  })
}

function checkUnattendedRebootWindow(report: Reporter, { lab: { upkeep } }: LabDraft): void {
  if (upkeep?.restart !== 'unattended' || upkeep.window !== undefined) return
  const message = 'unattended reboots need a maintenance window, but none is set'
  report.at('upkeep', 'restart').warning('no-effect', message, 'add  window: Sun 03:00-05:00')
}
