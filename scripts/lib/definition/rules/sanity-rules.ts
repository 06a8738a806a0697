/**
 * Checks for values that the schema allows but that cannot work or have no effect. Values that can work in some labs
 * only give a warning.
 */
import type { Finding } from '../../../../renderers/renderer.ts'
import { hostLabPath, labFile, networkLabPath, listNodes } from '../../../../renderers/shared/model/lab.ts'
import { warningFinding, errorFinding } from '../../../../renderers/shared/model/findings.ts'
import { findNodeMtu, hasHostPrefix } from '../../../../renderers/shared/network/mesh.ts'
import type { PartiallyResolvedLab } from '../resolve/draft.ts'
import { formatMebibytes } from '../resolve/mebibytes.ts'

export function checkMemoryOvercommit({ lab }: PartiallyResolvedLab): readonly Finding[] {
  const needed = new Map<string, number>()
  for (const { guest, memoryMiB = 0 } of Object.values(lab.hosts))
    if (guest !== null) needed.set(guest.node, (needed.get(guest.node) ?? 0) + memoryMiB)
  return listNodes(lab).flatMap((node) => {
    const [availableMiB = Infinity, needs = 0] = [node.memoryMiB, needed.get(node.name)]
    if (needs <= availableMiB) return []
    const message = `the guests on ${node.name} can use ${formatMebibytes(needs)} of memory, but the node has only ${formatMebibytes(availableMiB)}`
    return [
      warningFinding(
        'memory-overcommitted',
        hostLabPath(node, 'memory'),
        message,
        'give the guests less memory, or move one to another node',
      ),
    ]
  })
}

export function checkLoopbackNotUsedAsNic({ lab }: PartiallyResolvedLab): readonly Finding[] {
  const message = '"lo" is the loopback interface, which cannot reach other hosts'
  const networkErrors = Object.values(lab.networks).flatMap((network) =>
    (['interface', 'bridge'] as const)
      .filter((key) => network[key] === 'lo')
      .map((key) =>
        errorFinding('loopback-interface', networkLabPath(network.name, key), message, 'choose another name'),
      ),
  )
  const portWarnings = listNodes(lab).flatMap((node) =>
    Object.values(node.addresses).flatMap(({ network, port, addresses }) => {
      if (port !== 'lo') return []
      const subnetAddresses = addresses.filter(
        (address) => !hasHostPrefix(address) && !/^(?:127\.|::1$)/.test(address.ip),
      )
      if (subnetAddresses.length === 0) return []
      const routed = subnetAddresses.map(({ ip, family }) => `${ip}/${family === 4 ? 32 : 128}`).join(' and ')
      return [
        warningFinding(
          'loopback-interface',
          hostLabPath(node, 'addresses', network, 'port'),
          `with a whole subnet on "lo", ${node.name} cannot reach other hosts in "${network}"`,
          `for a routed mesh without a bridge, write ${routed}; otherwise use a NIC that "ip link" lists, for example eno1`,
        ),
      ]
    }),
  )
  return [...networkErrors, ...portWarnings]
}

/** A VLAN cannot have a larger MTU than its parent port. */
export function checkVlanMtuFitsParentPort({ lab }: PartiallyResolvedLab): readonly Finding[] {
  const mtuOf = (network: string) => lab.networks[network]?.mtu ?? 1500
  const pairs = listNodes(lab).flatMap((node) => {
    const all = Object.values(node.addresses)
    return all.flatMap(({ network, port }) => {
      const parent = all.find((other) => other.port !== port && other.port === port?.replace(/\.\d+$/, ''))
      if (parent === undefined || mtuOf(network) <= mtuOf(parent.network)) return []
      return findNodeMtu(lab, node, network) > findNodeMtu(lab, node, parent.network)
        ? [[network, parent.network] as const]
        : []
    })
  })
  return [...new Map(pairs)].map(([network, parent]) => {
    const message = `"${network}" is a VLAN on the port of "${parent}", whose MTU is only ${mtuOf(parent)}`
    return warningFinding('mtu-too-large', networkLabPath(network, 'mtu'), message, `write  mtu: ${mtuOf(parent)}`)
  })
}

export function checkUnattendedRebootWindow({ lab: { upkeep } }: PartiallyResolvedLab): readonly Finding[] {
  if (upkeep?.restart !== 'unattended' || upkeep.window !== undefined) return []
  const message = 'unattended reboots need a maintenance window, but none is set'
  return [
    warningFinding(
      'no-effect',
      { file: labFile, path: ['upkeep', 'restart'] },
      message,
      'add  window: Sun 03:00-05:00',
    ),
  ]
}
