/** The rules that every lab must satisfy beyond the schema, regardless of its services. */
import type { Finding } from '../../../../renderers/renderer.ts'
import type { DraftLab, LabRule } from '../resolve/draft.ts'
import { checkUniqueAddresses, checkHostAddresses } from './address-rules.ts'
import { checkBonds } from './bond-rules.ts'
import { checkManagementNetwork, checkLabHasNodes } from './cluster-rules.ts'
import { checkDhcpAddresses } from './dhcp-rules.ts'
import { checkGateways } from './gateway-rules.ts'
import { checkGuestPlacement } from './guest-rules.ts'
import { checkUniqueHostIds, checkTagNameConflicts } from './host-rules.ts'
import { checkInterfaceNames, checkIpv6Mtus, checkSubnetOverlaps, checkVirtualIpSubnets } from './network-rules.ts'
import { checkNodePorts } from './port-rules.ts'
import {
  checkMemoryOvercommit,
  checkLoopbackInterfaces,
  checkUnattendedRebootWindow,
  checkVlanMtus,
} from './sanity-rules.ts'

const rules: readonly LabRule[] = [
  checkUniqueAddresses,
  checkHostAddresses,
  checkBonds,
  checkGateways,
  checkGuestPlacement,
  checkInterfaceNames,
  checkDhcpAddresses,
  checkManagementNetwork,
  checkMemoryOvercommit,
  checkIpv6Mtus,
  checkSubnetOverlaps,
  checkLabHasNodes,
  checkLoopbackInterfaces,
  checkUniqueHostIds,
  checkNodePorts,
  checkVirtualIpSubnets,
  checkTagNameConflicts,
  checkUnattendedRebootWindow,
  checkVlanMtus,
]

/** Runs all rules and returns their findings. */
export function checkLabRules(draft: DraftLab): readonly Finding[] {
  return rules.flatMap((rule) => rule(draft))
}
