/** Everything that a lab has to be beyond the schema, whichever services it runs. */
import type { Finding } from '../../../../renderers/renderer.ts'
import type { Draft, Rule } from '../resolve/draft.ts'
import { addressesAreUnique, addressesFit } from './address-rules.ts'
import { bondsFit } from './bond-rules.ts'
import { managementIsApart, nodesExist } from './cluster-rules.ts'
import { leasesFit } from './dhcp-rules.ts'
import { gatewaysFit } from './gateway-rules.ts'
import { guestsFit } from './guest-rules.ts'
import { numbersAreUnique, tagsAreNoNames } from './host-rules.ts'
import { interfacesAreUnique, mtusFit, networksAreDisjoint, routersAreInside } from './network-rules.ts'
import { portsFit } from './port-rules.ts'
import { memoryFits, noInterfaceIsLoopback, unattendedHasWindow, vlanMtusFit } from './workable-rules.ts'

const rules: readonly Rule[] = [
  addressesAreUnique,
  addressesFit,
  bondsFit,
  gatewaysFit,
  guestsFit,
  interfacesAreUnique,
  leasesFit,
  managementIsApart,
  memoryFits,
  mtusFit,
  networksAreDisjoint,
  nodesExist,
  noInterfaceIsLoopback,
  numbersAreUnique,
  portsFit,
  routersAreInside,
  tagsAreNoNames,
  unattendedHasWindow,
  vlanMtusFit,
]

/** What breaks any of the rules. */
export function brokenRules(draft: Draft): readonly Finding[] {
  return rules.flatMap((rule) => rule(draft))
}
