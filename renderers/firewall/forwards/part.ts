/** Turns port forwards into the nftables statements of one node, and into the part that loads them. */
import {
  allNetworkSources,
  hostLabPath,
  serviceLabPath,
  template,
  noEffect,
  type Host,
  type Lab,
  type FileContent,
  type Part,
  type Probe,
} from '../../renderer.ts'
import {
  buildNftAddressMatches,
  buildNftOriginalPortMatches,
  buildNftProtocolAndPortMatch,
  reloadNftUnit,
  nftFingerprint,
  nftSyntaxCheck,
} from '../../shared/network/nftables.ts'
import { hasIpForwarding } from '../../shared/network/ip-forwarding.ts'
import { listArrivalInterfaces } from '../../shared/network/node-links.ts'
import { nodeInterfaceName } from '../../shared/network/attachments.ts'
import flushed from '../../shared/network/flushed.njk'
import ipForwarding from '../../shared/network/ip-forwarding.sh'
import { stopAndDisableActions, unitActiveProbe } from '../../shared/units/systemd.ts'
import { defineProbe, defineFile, definePart } from '../../shared/model/defaults.ts'
import { layers } from '../../shared/model/part.ts'
import { sortedEntries } from '../../shared/collections.ts'
import { portBounds } from '../../shared/network/ports.ts'
import { isClientAddressKept, listPublicNetworks, type PortForward, type ForwardRoute } from './routes.ts'
import script from './forwards.sh'
import rules from './rules.njk'
import unitFile from './unit.njk'

export type PortForwardSettings = {
  readonly destinationNat: readonly string[]
  readonly sourceNat: readonly string[]
  /** "VARIABLE INTERFACE STATEMENT". Keeps a node that routes only for its forwards from routing other traffic. */
  readonly drops: readonly string[]
  /** The kernel variables that turn forwarding on. */
  readonly variables: readonly string[]
  /** "PROTOCOL ADDRESS FIRST LAST TARGET SOURCE", from which the host finds the connections that a change affects. */
  readonly connections: readonly string[]
  /** The families in which traffic leaves by the bridge port on which it arrived. */
  readonly hairpinFamilies?: readonly (4 | 6)[]
}

const forwardingVariables = { 4: 'net.ipv4.ip_forward', 6: 'net.ipv6.conf.all.forwarding' } as const

export function portForwardSettings(lab: Lab, node: Host, forwards: readonly PortForward[]): PortForwardSettings {
  const routes = forwards.flatMap((forward) =>
    forward.routes.filter((route) => route.node === node.name).map((route) => ({ forward, route })),
  )
  const families = ([4, 6] as const).filter((family) => routes.some(({ route }) => route.family === family))
  const hairpins = routes.filter(({ forward, route }) => isHairpin(lab, node, forward, route))
  return {
    destinationNat: routes.flatMap(({ forward, route }) => destinationNatStatements(lab, node, forward, route)),
    sourceNat: routes.flatMap(({ forward, route }) => sourceNatStatements(lab, forward, route)),
    drops: families.flatMap((family) => (hasIpForwarding(lab, node, family) ? [] : dropLines(lab, node, family))),
    variables: families.map((family) => forwardingVariables[family]),
    connections: routes.flatMap(({ forward, route }) => connectionLines(forward, route)),
    hairpinFamilies: families.filter((family) => hairpins.some(({ route }) => route.family === family)),
  }
}

function destinationNatStatements(lab: Lab, node: Host, forward: PortForward, route: ForwardRoute): string[] {
  const ip = route.family === 4 ? 'ip' : 'ip6'
  const sources = forward.sources?.flatMap(({ from, network }) => {
    const names = network === null ? [null] : listArrivalInterfaces(lab, node, network)
    return buildNftAddressMatches('saddr', from ?? [])
      .filter(({ family }) => family === route.family)
      .flatMap(({ text }) => names.map((name) => (name === null ? `${text} ` : `iifname "${name}" ${text} `)))
  }) ?? ['']
  const destination = `${ip} daddr { ${route.publicAddresses.join(', ')} }`
  const action = `dnat ${ip} to ${formatTarget(forward, route)} comment "${forward.name}"`
  return sources.flatMap((source) =>
    forward.traffic.map((traffic) => `${source}${destination} ${buildNftProtocolAndPortMatch(traffic)} ${action}`),
  )
}

/** Clients in the guest's own networks are always translated, because the guest would reply to them directly. */
function sourceNatStatements(lab: Lab, forward: PortForward, route: ForwardRoute): readonly string[] {
  const { name, traffic, definition } = forward
  const networks = isClientAddressKept(lab, forward) ? Object.keys(lab.hosts[definition.guest]?.addresses ?? {}) : []
  const subnets = networks.flatMap((network) => allNetworkSources(lab, network))
  const neighbours = buildNftAddressMatches('saddr', subnets).find(({ family }) => family === route.family)
  const source = neighbours === undefined ? '' : ` ${neighbours.text}`
  const ip = route.family === 4 ? 'ip' : 'ip6'
  const addresses = `ct original ${ip} daddr { ${route.publicAddresses.join(', ')} } ${ip} daddr ${route.guestAddress}`
  return traffic
    .flatMap(({ protocol, ports }) => buildNftOriginalPortMatches(protocol, ports))
    .map((match) => `${addresses} ${match}${source} snat ${ip} to ${route.nodeAddress} comment "${name}"`)
}

function isHairpin(lab: Lab, node: Host, { definition }: PortForward, { network }: ForwardRoute): boolean {
  const isOnOtherNode = lab.hosts[definition.guest]?.guest?.node !== node.name
  return isOnOtherNode && listPublicNetworks(lab, node).includes(network)
}

function formatTarget({ definition: { port } }: PortForward, { family, guestAddress }: ForwardRoute): string {
  if (port === undefined) return guestAddress
  return family === 4 ? `${guestAddress}:${port}` : `[${guestAddress}]:${port}`
}

/** With bridge netfilter, the guests' bridged traffic passes the forward hook too, and must go on. */
function dropLines(lab: Lab, node: Host, family: 4 | 6): readonly string[] {
  return sortedEntries(node.addresses).flatMap(([network]) => {
    const name = nodeInterfaceName(lab, node, network)
    if (name === null) return []
    const unlessBridged = lab.networks[network]?.bridge === null ? '' : ` oifname != "${name}"`
    return [`${forwardingVariables[family]} ${name} meta nfproto ipv${family} iifname "${name}"${unlessBridged} drop`]
  })
}

function connectionLines(forward: PortForward, route: ForwardRoute): readonly string[] {
  const clients = forward.sources?.flatMap(({ from }) => from ?? [])
  const sources = clients?.filter((ip) => ip.includes(':') === (route.family === 6)) ?? ['any']
  const ranges: string[] = []
  for (const { protocol, ports } of forward.traffic)
    for (const [first, last] of ports.map(portBounds))
      for (const address of route.publicAddresses) ranges.push(`${protocol} ${address} ${first} ${last}`)
  return ranges.flatMap((range) => sources.map((source) => `${range} ${formatTarget(forward, route)} ${source}`))
}

const unit = 'quorate-forwards.service'
export const forwardRulesPath = '/etc/quorate/forwards.nft'
const scriptPath = '/etc/quorate/forwards.sh'

/** In the last layer, the node's services have left the ports, and the step is confirmed over a new SSH connection. */
export function portForwardPart(host: string, settings: PortForwardSettings): Part {
  const rulesPath = forwardRulesPath
  const from = [serviceLabPath('firewall', 'forwards'), hostLabPath({ name: host, kind: 'node' }, 'addresses')]
  const file = (path: string, text: FileContent) => defineFile({ path, text, from, onChange: reloadNftUnit(unit) })
  const fingerprint = nftFingerprint([...settings.destinationNat, ...settings.sourceNat, ...settings.drops])
  const packages = { conntrack: '/usr/sbin/conntrack', nftables: '/usr/sbin/nft', procps: '/usr/sbin/sysctl' }
  return definePart({
    id: 'firewall.forwards',
    layer: layers.revoking,
    files: [
      file(rulesPath, template(rules, { ...settings, fingerprint })),
      file(scriptPath, [ipForwarding.text + script.text]),
      file(`/etc/systemd/system/${unit}`, template(unitFile, { rulesPath, scriptPath })),
      file('/etc/systemd/system/nftables.service.d/quorate-forwards.conf', template(flushed, { rules: rulesPath })),
    ],
    onRemove: { ...noEffect, acts: [...stopAndDisableActions(unit), { run: ['sh', '-c', verifyRemoval] }] },
    needs: { packages, directories: [] },
    check: [
      nftSyntaxCheck(rulesPath),
      ...(settings.hairpinFamilies ?? []).map(bridgeNetfilterCheck),
      dockerPolicyCheck,
    ],
    probe: [
      unitActiveProbe(unit, 10),
      defineProbe({
        title: 'the port forwards are loaded',
        run: ['nft', 'list', 'table', 'inet', 'quorate_forward'],
        stdout: `comment "forwards ${fingerprint}"`,
      }),
    ],
  })
}

/** "systemctl stop" succeeds even if the script fails. A rollback runs this too, after it has restored the rules. */
const verifyRemoval = [
  `[ -e "\${QUORATE_ROOT-}${forwardRulesPath}" ]`,
  '[ ! -s "${QUORATE_ROOT-}/run/quorate-forwards/connections" ]',
  `{ echo "the forwards or their connections remain; see journalctl -u ${unit}" >&2; exit 1; }`,
].join(' || ')

const dockerPolicyCheck: Probe = defineProbe({
  title: 'Docker does not block forwarding (run: iptables -I DOCKER-USER -m conntrack --ctstate DNAT -j ACCEPT)',
  run: [
    'sh',
    '-c',
    'own=$(iptables -S DOCKER-USER) || exit 1; echo "$own" | grep -q ACCEPT && exit 1; iptables -S FORWARD | grep -xe "-P FORWARD DROP"',
  ],
  exit: [1],
})

/** With bridge netfilter, the kernel bridges a translated packet, and never sends it back through the same port. */
function bridgeNetfilterCheck(family: 4 | 6): Probe {
  const variable = `net.bridge.bridge-nf-call-${family === 4 ? 'ip' : 'ip6'}tables`
  return defineProbe({
    title: `${variable} is 0, as a forward to another node on the same bridge requires (with the Proxmox VE firewall, list only the guest's node under "hosts")`,
    run: ['sh', '-c', 'sysctl -n "$1" | grep -x 1', 'sh', variable],
    exit: [1],
  })
}
