/** Checks that each guest's node provides the bridges that the guest needs. */
import { hostLabPath, type Host } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding, keyErrorFinding } from '../../../../renderers/shared/model/findings.ts'
import { isUnresolvedNetwork, type PartiallyResolvedLab } from '../resolve/draft.ts'
import { formatDidYouMeanHelp } from '../../../../renderers/shared/did-you-mean.ts'
import { formatUntrustedValueForMessage } from '../display-value.ts'
import {
  findUntaggedNetwork,
  findUplinkNetwork,
  locateGuestNic,
} from '../../../../renderers/shared/network/guest-networks.ts'

/** The guest's node must exist and have a bridge for each of the guest's networks. */
export function validateGuestNodeAndBridges(draft: PartiallyResolvedLab): readonly Finding[] {
  const { lab, unresolved } = draft
  const nodes = Object.values(lab.hosts).filter(({ kind }) => kind === 'node')
  return Object.values(lab.hosts).flatMap((guest) => {
    if (guest.guest === null) return []
    const home = nodes.find(({ name }) => name === guest.guest!.node)
    if (home !== undefined) return checkGuestAttachments(draft, guest, home)
    if (unresolved.hosts.has(guest.guest.node)) return checkGuestAttachments(draft, guest, null)
    const help = formatDidYouMeanHelp(guest.guest.node, [...nodes.map(({ name }) => name), ...unresolved.hosts], 'node')
    return [
      errorFinding(
        'unknown-node',
        hostLabPath(guest, 'node'),
        `there is no node ${formatUntrustedValueForMessage(guest.guest.node)}`,
        help,
      ),
    ]
  })
}

function checkGuestAttachments(
  { lab, unresolved }: PartiallyResolvedLab,
  guest: Host,
  home: Host | null,
): readonly Finding[] {
  return Object.keys(guest.addresses).flatMap((name) => {
    const at = hostLabPath(guest, 'addresses', name)
    if (home !== null && findUplinkNetwork(lab, home, name) === null && !isUnresolvedNetwork(unresolved, name)) {
      const needed = findUntaggedNetwork(lab, lab.networks[name]!)?.name ?? name
      const lacks = needed === name ? 'does not' : `is not in "${needed}", whose bridge carries that VLAN`
      const message = `"${guest.name}" has an address in "${name}", but its node "${home.name}" ${lacks}`
      const help = `give "${home.name}" an address in "${needed}" (nodes/${home.name}.yaml), or use another network: ${Object.keys(home.addresses).join(', ')}`
      return [keyErrorFinding('guest-network', at, message, help)]
    }
    if (locateGuestNic(lab, guest.addresses[name]!).bridge !== null) return []
    const help = `give "${name}" a bridge in networks.yaml, for example "bridge: vmbr9"`
    return [keyErrorFinding('guest-without-bridge', at, `the network "${name}" has no bridge for guests`, help)]
  })
}
