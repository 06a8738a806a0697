/** The rules that every lab must satisfy beyond the schema, regardless of its services. */
import type { Finding } from '../../../../renderers/renderer.ts'
import type { PartiallyResolvedLab, LabValidationRule } from '../resolve/draft.ts'
import { checkUniqueIpAddresses, validateHostIpAddresses } from './address-rules.ts'
import { validateNicBondDefinitions } from './bond-rules.ts'
import { validateManagementNetwork, checkLabHasNodes } from './cluster-rules.ts'
import { validateNodeDhcpAddresses } from './dhcp-rules.ts'
import { validateDefaultGateways, validateNetworkGateways } from './gateway-rules.ts'
import { validateGuestNodeAndBridges } from './guest-rules.ts'
import { checkUniqueHostIds, checkHostTagNameConflicts } from './host-rules.ts'
import {
  validateNetworkInterfaceNames,
  checkIpv6MinimumMtu,
  checkSubnetOverlaps,
  checkVirtualIpsInsideSubnets,
} from './network-rules.ts'
import { validateNodeNicAssignments } from './port-rules.ts'
import {
  checkMemoryOvercommit,
  checkLoopbackNotUsedAsNic,
  checkUnattendedRebootWindow,
  checkVlanMtuFitsParentPort,
} from './sanity-rules.ts'
import { validateGuestAddresses } from './guest-address-rules.ts'
import { validateVlans } from './vlan-rules.ts'

const rules: readonly LabValidationRule[] = [
  checkUniqueIpAddresses,
  validateHostIpAddresses,
  validateNicBondDefinitions,
  validateDefaultGateways,
  validateGuestNodeAndBridges,
  validateGuestAddresses,
  validateNetworkGateways,
  validateVlans,
  validateNetworkInterfaceNames,
  validateNodeDhcpAddresses,
  validateManagementNetwork,
  checkMemoryOvercommit,
  checkIpv6MinimumMtu,
  checkSubnetOverlaps,
  checkLabHasNodes,
  checkLoopbackNotUsedAsNic,
  checkUniqueHostIds,
  validateNodeNicAssignments,
  checkVirtualIpsInsideSubnets,
  checkHostTagNameConflicts,
  checkUnattendedRebootWindow,
  checkVlanMtuFitsParentPort,
]

/** Runs all rules and returns their findings. */
export function runLabValidationRules(draft: PartiallyResolvedLab): readonly Finding[] {
  return rules.flatMap((rule) => rule(draft))
}
