import {
  anySourceLabel,
  builtinHostGroups,
  warningFinding,
  selectHosts,
  selectServiceHosts,
  isHostSelected,
  isManagedHost,
  errorFinding,
  keyErrorFinding,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
  type LabPath,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { findContainingSubnet } from '../shared/network/subnet.ts'
import { errorsForUnknownHostsInList } from '../shared/unknown-name.ts'
import { parsePortOrRange, type FirewallFlowDefinition } from './definition.ts'
import { checkPortForward } from './forwards/problems.ts'
import { listPortForwards, type PortForward } from './forwards/routes.ts'
import { resolveFirewallFlowSource } from './sources.ts'
import type { FirewallService } from './schema.ts'
import { chooseGuestAccess, hasUnknownAddress } from '../shared/network/guest-networks.ts'

/** Finds unknown or ambiguous names, flows that allow nothing, and SSH access that works only through a VPN. */
export function validateFirewallService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<FirewallService>(lab, 'firewall')
  if (service === null) return []
  return [
    ...errorsForUnknownHostsInList(lab, service.hosts ?? [], serviceLabPath('firewall', 'hosts')),
    ...checkSources(lab, service.management ?? [], serviceLabPath('firewall', 'management')),
    ...checkSshLockout(lab, service),
    ...checkLinkLocalAccess(lab, service),
    ...Object.entries(service.flows ?? {}).flatMap(([name, flow]) => checkFlow(lab, service, name, flow)),
    ...listPortForwards(lab).flatMap((forward) => checkForward(lab, forward)),
    ...checkCoverage(service),
  ]
}

function checkCoverage({ hosts, forwards, management, docker }: FirewallService): readonly Finding[] {
  if (hosts === undefined) {
    if (forwards !== undefined && management === undefined && docker !== true) return []
    const message = '"hosts" is missing, so no host would run the firewall'
    return [errorFinding('firewall-without-hosts', serviceLabPath('firewall'), message, 'add "hosts: [all]"')]
  }
  if (docker !== undefined) return []
  const message = 'ports that Docker publishes on these hosts bypass the firewall'
  const help = 'add "docker: true" and a flow for each published port, or "docker: false" to leave them open'
  return [warningFinding('docker-unfiltered', serviceLabPath('firewall', 'hosts'), message, help)]
}

function checkForward(lab: Lab, forward: PortForward): readonly Finding[] {
  const { name, definition } = forward
  const at = (key: string) => serviceLabPath('firewall', 'forwards', name, key)
  return [
    ...checkPortForward(lab, forward),
    ...checkSources(lab, definition.from ?? [], at('from')),
    ...(['tcp', 'udp'] as const).flatMap((protocol) => checkPortRanges(definition[protocol] ?? [], at(protocol))),
  ]
}

function checkFlow(lab: Lab, service: FirewallService, name: string, flow: FirewallFlowDefinition): readonly Finding[] {
  const at = (...path: readonly (string | number)[]) => serviceLabPath('firewall', 'flows', name, ...path)
  const { tcp, udp, protocols } = flow
  return [
    ...checkSources(lab, flow.from, at('from')),
    ...errorsForUnknownHostsInList(lab, flow.to, at('to')),
    ...checkTargetsHaveFirewall(lab, service, flow, at('to')),
    ...((tcp ?? udp ?? protocols)
      ? []
      : [
          keyErrorFinding(
            'flow-of-nothing',
            at(),
            `the flow "${name}" allows no traffic`,
            'add "tcp:" or "udp:" with ports',
          ),
        ]),
    ...(['tcp', 'udp'] as const).flatMap((protocol) => checkPortRanges(flow[protocol] ?? [], at(protocol))),
  ]
}

function checkSources(lab: Lab, entries: readonly string[], at: LabPath): readonly Finding[] {
  return entries.flatMap((entry, index) => {
    const location = { ...at, path: [...at.path, index] }
    if (Object.hasOwn(lab.networks, entry) && selectHosts(lab, [entry]).length > 0) {
      const message = `"${entry}" is ambiguous, because it names both a network and a host or group`
      return [
        errorFinding(
          'source-is-two',
          location,
          message,
          'list the hosts individually, or use the subnet of the network',
        ),
      ]
    }
    if (resolveFirewallFlowSource(lab, entry) !== null) return checkSourceAddresses(lab, entry, location)
    const hosts = Object.values(lab.hosts)
    const names = [...hosts.map(({ name }) => name), ...hosts.flatMap(({ tags }) => tags)]
    const knownNames = [anySourceLabel, ...Object.keys(lab.networks), ...builtinHostGroups, ...names]
    const message = `"${entry}" is not a network, host, group, address or subnet`
    return [errorFinding('unknown-source', location, message, formatDidYouMeanHelp(entry, knownNames, 'source'))]
  })
}

/** A rule cannot match a guest whose DHCP address is unknown. That is an error if the source then matches nothing. */
function checkSourceAddresses(lab: Lab, entry: string, at: LabPath): readonly Finding[] {
  const [unknown] = selectHosts(lab, [entry]).flatMap(({ name, addresses }) =>
    Object.values(addresses)
      .filter(hasUnknownAddress)
      .map(({ network }) => ({ name, network })),
  )
  if (unknown === undefined) return []
  const { name, network } = unknown
  const message = `traffic from ${name} in "${network}" cannot be allowed, because its DHCP address is unknown`
  const help = `allow the whole network "${network}", or reserve an address and write  ${network}: { dhcp: true, address: ADDRESS }  in guests/${name}.yaml`
  const finding = resolveFirewallFlowSource(lab, entry)?.from?.length === 0 ? errorFinding : warningFinding
  return [finding('source-without-address', at, message, help)]
}

/** A flow to a host without a firewall has no effect, because that host accepts everything anyway. */
function checkTargetsHaveFirewall(
  lab: Lab,
  { hosts = [] }: FirewallService,
  { to }: FirewallFlowDefinition,
  at: LabPath,
): readonly Finding[] {
  return to.flatMap((entry, index) => {
    // A guest with `os: other` cannot get the firewall, so there is nothing to advise.
    const targets = selectHosts(lab, [entry]).filter(isManagedHost)
    if (targets.length === 0 || targets.some((host) => isHostSelected(host, hosts))) return []
    const message = `"${entry}" has no firewall, so it accepts every connection anyway`
    return [
      warningFinding('flow-to-unguarded', { ...at, path: [...at.path, index] }, message, `add "${entry}" to "hosts:"`),
    ]
  })
}

function checkPortRanges(entries: readonly (number | string)[], at: LabPath): readonly Finding[] {
  return entries.flatMap((entry, index) => {
    const ports = parsePortOrRange(entry)
    if (typeof ports === 'number' || (ports[0] < ports[1] && ports[1] <= 65_535)) return []
    const help = 'write FIRST-LAST, with both ports between 1 and 65535'
    return [
      errorFinding('not-a-range', { ...at, path: [...at.path, index] }, `${entry} is not a valid port range`, help),
    ]
  })
}

/**
 * If SSH is only allowed through a VPN, a broken VPN cannot be repaired, and rented servers have no other access. One
 * bad file on one host is enough to cause this.
 */
function checkSshLockout(lab: Lab, { management }: FirewallService): readonly Finding[] {
  if (management === undefined || management.some((entry) => isReachableWithoutVpn(lab, entry))) return []
  const message = `SSH would be allowed only from ${management.join(', ')}, so a VPN failure on the nodes would lock you out`
  const help = 'add an address or network from which quorate can connect without a VPN'
  return [errorFinding('management-carried', serviceLabPath('firewall', 'management'), message, help)]
}

/** Allowing link-local sources would open SSH to every machine in the VM's network, which `management` excludes. */
function checkLinkLocalAccess(lab: Lab, { hosts = [], management }: FirewallService): readonly Finding[] {
  if (management?.some((entry) => resolveFirewallFlowSource(lab, entry)?.from === null) ?? true) return []
  return selectServiceHosts(lab, hosts).flatMap((host) => {
    const { kind, networks } = chooseGuestAccess(lab, host)
    if (kind !== 'link') return []
    const message = `${host.name} has no gateway, so quorate connects to it from a link-local address, which "management" would block`
    const help = `set "gateway" for "${networks[0]}" in networks.yaml, or remove ${host.name} from "hosts"`
    return [errorFinding('no-way-to-host', serviceLabPath('firewall', 'management'), message, help)]
  })
}

/**
 * Whether any address of the source is outside all VPNs that the hosts run. Returns true for an unknown source, because
 * that is already reported as an error.
 */
function isReachableWithoutVpn(lab: Lab, entry: string): boolean {
  const from = resolveFirewallFlowSource(lab, entry)?.from
  if (from === undefined || from === null) return true
  const vpnNetworks = Object.values(lab.networks).filter(({ carrier }) => carrier !== 'physical')
  const subnets = vpnNetworks.flatMap((network) => network.subnets)
  return from.some((source) => findContainingSubnet(source, subnets) === null)
}
