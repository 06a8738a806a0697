/** Checks that the lab has nodes and that quorate can reach them. */
import { hostLabPath, labFile } from '../../../../renderers/shared/model/lab.ts'
import type { Finding } from '../../../../renderers/renderer.ts'
import { errorFinding } from '../../../../renderers/shared/model/findings.ts'
import { isDeclaredNetwork, type PartiallyResolvedLab } from '../resolve/draft.ts'
import { formatDidYouMeanHelp } from '../../../../renderers/shared/did-you-mean.ts'
import { formatUntrustedValueForMessage } from '../display-value.ts'

/**
 * The management network must be physical. If it were one of the lab's own VPNs, an error in that VPN would cut the
 * connection needed to fix it.
 */
export function validateManagementNetwork(draft: PartiallyResolvedLab): readonly Finding[] {
  const { lab, unresolved } = draft
  const name = lab.management.network
  // An empty name means that lab.yaml has an error that is already reported.
  if (name === '') return []
  const at = { file: labFile, path: ['management', 'network'] }
  const physical = Object.values(lab.networks).filter(({ carrier }) => carrier === 'physical')
  if (!isDeclaredNetwork(draft, name)) {
    const help = formatDidYouMeanHelp(
      name,
      physical.map((network) => network.name),
      'physical network in networks.yaml',
    )
    return [errorFinding('unknown-network', at, `there is no network ${formatUntrustedValueForMessage(name)}`, help)]
  }
  const network = Object.hasOwn(lab.networks, name) ? lab.networks[name] : undefined
  if (network === undefined || unresolved.networks === null) return []
  if (network.carrier !== 'physical') {
    const message = `the management network "${name}" runs over ${network.carrier}, so an error in that VPN would lock you out`
    const help = `use a physical network${physical.length > 0 ? `: ${physical.map((other) => other.name).join(' or ')}` : ''}`
    return [errorFinding('management-on-carried-network', at, message, help)]
  }
  return Object.values(lab.hosts)
    .filter((host) => host.kind === 'node' && !Object.hasOwn(host.addresses, name))
    .map((node) => {
      const message = `"${node.name}" has no address in the management network "${name}"`
      return {
        ...errorFinding(
          'node-unreachable',
          hostLabPath(node, 'addresses'),
          message,
          `add "${name}:" with the node's address`,
        ),
        onKey: true,
      }
    })
}

export function checkLabHasNodes({ lab, unresolved }: PartiallyResolvedLab): readonly Finding[] {
  // An unresolved host may be a node.
  if (unresolved.hosts.size > 0 || Object.values(lab.hosts).some(({ kind }) => kind === 'node')) return []
  const at = { file: labFile, path: [] }
  return [errorFinding('no-nodes', at, 'the lab has no nodes', 'add a file for each server: nodes/NAME.yaml')]
}
