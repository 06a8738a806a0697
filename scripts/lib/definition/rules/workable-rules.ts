/** Values that the schema allows, and that cannot work or take no effect. What can work in some labs is a warning. */
import type { Finding } from '../../../../renderers/renderer.ts'
import { hostPlace, labFile, networkPlace, nodesIn } from '../../../../renderers/shared/model/lab.ts'
import { doubt, mistake } from '../../../../renderers/shared/model/mistake.ts'
import type { Draft } from '../resolve/draft.ts'
import { written } from '../resolve/mebibytes.ts'

export function memoryFits({ lab }: Draft): readonly Finding[] {
  const needed = new Map<string, number>()
  for (const { guest, memoryMiB = 0 } of Object.values(lab.hosts))
    if (guest !== null) needed.set(guest.node, (needed.get(guest.node) ?? 0) + memoryMiB)
  return nodesIn(lab).flatMap((node) => {
    const [has = Infinity, needs = 0] = [node.memoryMiB, needed.get(node.name)]
    if (needs <= has) return []
    const message = `the guests of ${node.name} may use ${written(needs)} of memory, and it has ${written(has)}`
    return [doubt('memory-overcommitted', hostPlace(node, 'memory'), message, 'give them less, or move one')]
  })
}

export function noInterfaceIsLoopback({ lab }: Draft): readonly Finding[] {
  const message = '"lo" is the loopback interface, which leads to no other host'
  const own = Object.values(lab.networks).flatMap((network) =>
    (['interface', 'bridge'] as const)
      .filter((key) => network[key] === 'lo')
      .map((key) => mistake('loopback-interface', networkPlace(network.name, key), message, 'choose another name')),
  )
  const ports = nodesIn(lab).flatMap((node) =>
    Object.values(node.addresses)
      .filter(({ port, addresses }) => port === 'lo' && !addresses.every(({ ip }) => /^(?:127\.|::1$)/.test(ip)))
      .map(({ network }) => hostPlace(node, 'addresses', network, 'port')),
  )
  return [...own, ...ports.map((at) => doubt('loopback-interface', at, message, 'name a NIC, as "ip link" lists it'))]
}

/** A VLAN cannot have a larger MTU than the port below it. */
export function vlanMtusFit({ lab }: Draft): readonly Finding[] {
  const mtuOf = (network: string) => lab.networks[network]?.mtu ?? 1500
  const pairs = nodesIn(lab).flatMap((node) => {
    const all = Object.values(node.addresses)
    return all.flatMap(({ network, port }) => {
      const parent = all.find((other) => other.port !== port && other.port === port?.replace(/\.\d+$/, ''))
      return parent !== undefined && mtuOf(network) > mtuOf(parent.network) ? [[network, parent.network] as const] : []
    })
  })
  return [...new Map(pairs)].map(([network, parent]) => {
    const message = `"${network}" is a VLAN on the port of "${parent}", whose MTU is only ${mtuOf(parent)}`
    return doubt('mtu-too-large', networkPlace(network, 'mtu'), message, `write  mtu: ${mtuOf(parent)}`)
  })
}

export function unattendedHasWindow({ lab: { upkeep } }: Draft): readonly Finding[] {
  if (upkeep?.restart !== 'unattended' || upkeep.window !== undefined) return []
  const message = 'unattended reboots take place only in the window, and there is none'
  return [doubt('no-effect', { file: labFile, path: ['upkeep', 'restart'] }, message, 'add  window: Sun 03:00-05:00')]
}
