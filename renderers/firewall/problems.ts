/** Finds unknown or ambiguous names, flows that allow nothing, and SSH access that works only through a VPN. */
import {
  anySourceLabel,
  selectHosts,
  selectServiceHosts,
  isHostSelected,
  isManagedHost,
  serviceDefinition,
  serviceLabPath,
  type Finding,
  type Lab,
} from '../renderer.ts'
import { formatDidYouMean } from '../shared/did-you-mean.ts'
import { findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownHostErrors, listHostAndGroupNames } from '../shared/unknown-name.ts'
import { chooseGuestAccess, hasUnknownAddress } from '../shared/network/attachments.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { checkPortRanges } from '../shared/network/ports.ts'
import { checkPortForward } from './forwards/problems.ts'
import { listPortForwards } from './forwards/routes.ts'
import { resolveFlowSource } from './sources.ts'
import type { FirewallService } from './schema.ts'

export function validateFirewallService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<FirewallService>(lab, 'firewall')
  if (service === null) return []
  return collectFindings(serviceLabPath('firewall'), (report) => {
    report.add(unknownHostErrors(lab, service.hosts ?? [], report.at('hosts').location))
    checkSources(report.at('management'), lab, service.management)
    checkSshLockout(report.at('management'), lab, service)
    checkLinkLocalAccess(report.at('management'), lab, service)
    checkFlows(report.at('flows'), lab, service)
    for (const forward of listPortForwards(lab)) {
      const entry = report.at('forwards', forward.name)
      checkPortForward(entry, lab, forward)
      checkSources(entry.at('from'), lab, forward.definition.from)
      checkPortRanges(entry, forward.definition)
    }
    checkCoverage(report, service)
    checkOpenK3sPorts(report.at('hosts'), lab, service)
  })
}

function checkSources(report: Reporter, lab: Lab, entries: readonly string[] = []): void {
  for (const [index, entry] of entries.entries()) {
    if (Object.hasOwn(lab.networks, entry) && selectHosts(lab, [entry]).length > 0) {
      const message = `"${entry}" is ambiguous, because it names both a network and a host or group`
      report.at(index).error('source-is-two', message, 'list the hosts individually, or use the subnet of the network')
    } else if (resolveFlowSource(lab, entry) === null) {
      const knownNames = [anySourceLabel, ...Object.keys(lab.networks), ...listHostAndGroupNames(lab)]
      const message = `"${entry}" is not a network, host, group, address or subnet`
      report.at(index).error('unknown-source', message, formatDidYouMean(entry, knownNames, 'source'))
    } else checkSourceAddresses(report.at(index), lab, entry)
  }
}

/** A rule cannot match a guest whose DHCP address is unknown. That is an error if the source then matches nothing. */
function checkSourceAddresses(report: Reporter, lab: Lab, entry: string): void {
  for (const { name, addresses } of selectHosts(lab, [entry])) {
    const network = Object.values(addresses).find(hasUnknownAddress)?.network
    if (network === undefined) continue
    const message = `traffic from ${name} in "${network}" cannot be allowed, because its DHCP address is unknown`
    const help = `allow the whole network "${network}", or reserve an address and write  ${network}: { dhcp: true, address: ADDRESS }  in guests/${name}.yaml`
    const severity = resolveFlowSource(lab, entry)?.from?.length === 0 ? 'error' : 'warning'
    return report[severity]('source-without-address', message, help)
  }
}

/**
 * If SSH is only allowed through a VPN, a broken VPN cannot be repaired, and rented servers have no other access. One
 * bad file on one host is enough to cause this.
 */
function checkSshLockout(report: Reporter, lab: Lab, { management }: FirewallService): void {
  if (management === undefined || management.some((entry) => isReachableWithoutVpn(lab, entry))) return
  const message = `SSH would be allowed only from ${management.join(', ')}, so a VPN failure on the nodes would lock you out`
  report.error('management-carried', message, 'add an address or network from which quorate can connect without a VPN')
}

/** Returns true for an unknown source, because that is already reported as an error. */
function isReachableWithoutVpn(lab: Lab, entry: string): boolean {
  const from = resolveFlowSource(lab, entry)?.from
  if (from === undefined || from === null) return true
  const vpnNetworks = Object.values(lab.networks).filter(({ carrier }) => carrier !== 'physical')
  const subnets = vpnNetworks.flatMap((network) => network.subnets)
  return from.some((source) => findContainingSubnet(source, subnets) === null)
}

/** Allowing link-local sources would open SSH to every machine in the VM's network, which `management` excludes. */
function checkLinkLocalAccess(report: Reporter, lab: Lab, { hosts = [], management }: FirewallService): void {
  if (management === undefined || management.includes(anySourceLabel)) return
  for (const host of selectServiceHosts(lab, hosts)) {
    const { kind, networks } = chooseGuestAccess(lab, host)
    if (kind !== 'link') continue
    const message = `${host.name} has no gateway, so quorate connects to it from a link-local address, which "management" would block`
    const help = `set "gateway" for "${networks[0]}" in networks.yaml, or remove ${host.name} from "hosts"`
    report.error('no-way-to-host', message, help)
  }
}

function checkFlows(report: Reporter, lab: Lab, { hosts = [], flows = {} }: FirewallService): void {
  for (const [name, flow] of Object.entries(flows)) {
    checkSources(report.at(name, 'from'), lab, flow.from)
    checkTargets(report.at(name, 'to'), lab, flow.to, hosts)
    if ((flow.tcp ?? flow.udp ?? flow.protocols) === undefined) {
      const message = `the flow "${name}" allows no traffic`
      report.at(name).keyError('flow-of-nothing', message, 'add "tcp:" or "udp:" with ports')
    }
    checkPortRanges(report.at(name), flow)
  }
}

function checkTargets(report: Reporter, lab: Lab, entries: readonly string[], filtered: readonly string[]): void {
  report.add(unknownHostErrors(lab, entries, report.location))
  for (const [index, entry] of entries.entries()) {
    // A guest with `os: other` cannot get the firewall, so there is nothing to advise.
    const targets = selectHosts(lab, [entry]).filter(isManagedHost)
    if (targets.length === 0 || targets.some((host) => isHostSelected(host, filtered))) continue
    const message = `"${entry}" has no firewall, so it accepts every connection anyway`
    report.at(index).warning('flow-to-unguarded', message, `add "${entry}" to "hosts:"`)
  }
}

function checkCoverage(report: Reporter, { hosts, forwards, management, docker }: FirewallService): void {
  if (hosts !== undefined || (forwards !== undefined && management === undefined && docker !== true)) return
  const message = '"hosts" is missing, so no host would run the firewall'
  report.error('firewall-without-hosts', message, 'add "hosts: [all]"')
}

/** The key's name does not suggest that it applies to k3s too. */
function checkOpenK3sPorts(report: Reporter, lab: Lab, { hosts = [], docker }: FirewallService): void {
  const k3s = serviceDefinition<{ servers: readonly string[]; agents?: readonly string[] }>(lab, 'k3s')
  if (docker !== false || k3s === null) return
  const members = [...k3s.servers, ...(k3s.agents ?? [])]
  const member = selectServiceHosts(lab, hosts).find((host) => isHostSelected(host, members))
  if (member === undefined) return
  const message = `with "docker: false", the ports that k3s publishes on ${member.name} bypass the firewall`
  report.warning('docker-unfiltered', message, 'remove "docker: false", and add a flow for each published port')
}
