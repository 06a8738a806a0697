/** The published ports that something else on the host has too, or that the firewall blocks. */
import {
  isHostSelected,
  isServiceHost,
  selectServiceHosts,
  serviceDefinition,
  type Finding,
  type Host,
  type Lab,
  type Traffic,
} from '../../renderer.ts'
import { listHaproxyListeners } from '../../shared/certificates.ts'
import { unique } from '../../shared/collections.ts'
import type { PublishedPort } from '../../shared/model/application.ts'
import { listIpsInNetwork } from '../../shared/network/attachments.ts'
import { describePortConflict, parsePortLists, portBounds, type PortLists } from '../../shared/network/ports.ts'
import { ipFamily } from '../../shared/network/subnet.ts'
import { chooseUnusedName } from '../../shared/unused-name.ts'
import type { PortMapping } from '../compose/ports.ts'
import { resolveComposeProject } from '../compose/project.ts'
import { toFinding } from '../compose/reader.ts'
import { listAppDefinitions, type AppDefinition } from '../definitions.ts'

type ServicePort = PortMapping & { readonly app: string; readonly service: string; readonly replicas: number }

interface FirewallDefinition {
  readonly hosts?: readonly string[]
  readonly docker?: boolean
  readonly flows?: Readonly<Record<string, PortLists & { readonly to: readonly string[] }>>
}

const otherPortHelp = 'publish another port: change the number before the colon'

export function findPortsPublishedTwice(host: Host, apps: readonly AppDefinition[]): readonly Finding[] {
  const ports = apps.flatMap(listPorts)
  return ports.flatMap((port, index) => {
    const report = (message: string, help: string) =>
      toFinding(port.app, port.place, { rule: 'app-port-taken', message, help })
    const { protocol, first } = port.published
    if (port.replicas > 1)
      return report(
        `only one of the ${port.replicas} containers of ${port.service} can publish ${formatPort(protocol, first)}`,
        'publish a range of ports, or run one container',
      )

    const other = ports
      .slice(0, index)
      .find((each) => overlaps(each.published, port.published) && !isSameMapping(each, port))
    if (other === undefined) return []
    const shared = formatPort(protocol, Math.max(first, other.published.first))
    return report(
      `the service ${other.service} of "${other.app}" also publishes ${shared} on ${host.name}`,
      otherPortHelp,
    )
  })
}

/** The lab must include its flows. */
export function findUnusablePorts(lab: Lab): readonly Finding[] {
  return listAppDefinitions(lab).flatMap((app) => {
    const hosts = selectServiceHosts(lab, app.entry.hosts)
    const findings: Finding[] = []
    const free: ServicePort[] = []
    for (const port of listPorts(app)) {
      const [message] = hosts.flatMap((host) => describeDaemon(lab, host, port.published) ?? [])
      if (message === undefined) free.push(port)
      else
        findings.push(
          toFinding(app.name, port.place, {
            rule: 'app-port-taken',
            level: 'acceptable',
            message,
            help: otherPortHelp,
            detail: formatRange(port.published),
          }),
        )
    }
    return [...findings, ...findBlockedPorts(lab, hosts, free)]
  })
}

function listPorts(app: AppDefinition): readonly ServicePort[] {
  return resolveComposeProject(app).services.flatMap(({ summary, ports, replicas }) =>
    ports.map((port) => ({ ...port, app: app.name, service: summary.name, replicas })),
  )
}

function overlaps(a: PublishedPort, b: PublishedPort): boolean {
  return (
    a.protocol === b.protocol &&
    a.first <= b.last &&
    b.first <= a.last &&
    (covers(a.address, b.address) || covers(b.address, a.address))
  )
}

function covers(address: string | null, other: string | null): boolean {
  if (address === null || address === other) return true
  return other !== null && address === (ipFamily(other) === 4 ? '0.0.0.0' : '::')
}

/** Compose drops a port that a service lists twice, also in a range. */
function isSameMapping(a: ServicePort, b: ServicePort): boolean {
  const describe = ({ app, service, published, target }: ServicePort) =>
    [app, service, published.address, target - published.first].join()
  return describe(a) === describe(b)
}

/** Says which of the lab's own services listens on one of the ports, or returns null. */
function describeDaemon(lab: Lab, host: Host, published: PublishedPort): string | null {
  const { protocol, address, first, last } = published
  if (protocol !== 'tcp' && protocol !== 'udp') return null

  const isPublished = (port: number, ip: string | null) =>
    overlaps(published, { protocol: 'tcp', address: ip, first: port, last: port })
  const sshPort = [lab.management.port, ...(lab.management.otherPorts ?? [])].find((port) => isPublished(port, null))
  if (sshPort !== undefined) return `SSH also uses ${formatPort(protocol, sshPort)} on ${host.name}`
  const frontend = listHaproxyListeners(lab).find((each) => each.host === host.name && isPublished(each.port, each.ip))
  if (frontend !== undefined) return `haproxy also uses ${formatPort(protocol, frontend.port)} on ${host.name}`

  const usesOwnAddress = (network: string | null) =>
    (network === null ? Object.keys(host.addresses) : [network]).some((each) =>
      listIpsInNetwork(host, each).some((ip) => covers(address, ip)),
    )
  const traffic = (lab.flows ?? []).filter(({ to }) => to.includes(host.name)).flatMap((flow) => flow.traffic)
  for (const [start] of listRanges(traffic, protocol)) {
    const port = Math.max(first, start)
    const conflict =
      port > last
        ? null
        : describePortConflict(lab, { service: 'apps', hosts: [host.name], protocol, port, usesOwnAddress })
    if (conflict !== null) return conflict
  }
  return null
}

/** The host and its own containers need no flow, so a port on the loopback interface or on Docker's bridge is not blocked. */
function findBlockedPorts(lab: Lab, hosts: readonly Host[], ports: readonly ServicePort[]): readonly Finding[] {
  const firewall = serviceDefinition<FirewallDefinition>(lab, 'firewall')
  if (firewall === null || firewall.docker === false) return []

  const filtered = hosts.filter((host) => isServiceHost(host, firewall.hosts ?? []))
  const blocked = ports.flatMap((port) => {
    const { protocol, address } = port.published
    if (protocol === 'sctp' || /^(?:127\.|::1$|172\.17\.0\.1$)/.test(address ?? '')) return []
    const closed = filtered.filter((host) => !isAllowed(listAllowedTraffic(lab, firewall, host), port.published))
    return closed.length === 0 ? [] : [{ ...port, closed }]
  })
  const [example] = blocked
  if (example === undefined) return []

  const to = unique(blocked.flatMap(({ closed }) => closed.map(({ name }) => name)))
  const networks = Object.keys(example.closed[0]!.addresses)
  const from = networks.includes(lab.management.network)
    ? lab.management.network
    : (networks[0] ?? lab.management.network)
  const lists = [...Map.groupBy(blocked, ({ published }) => published.protocol)].map(
    ([protocol, same]) => `${protocol}: [${unique(same.map(({ published }) => formatRange(published))).join(', ')}]`,
  )
  const name = chooseUnusedName(example.app.replaceAll('_', '-').slice(0, 38), Object.keys(firewall.flows ?? {}))
  const flow = `${name}: { from: [${from}], to: [${to.join(', ')}], ${lists.join(', ')} }`
  const help = `add  ${flow}  under "flows:" in services/firewall.yaml, or publish the port only on 127.0.0.1`

  return blocked.map(({ app, place, published, closed }) => {
    const range = formatRange(published)
    const message = `no flow allows ${published.first === published.last ? '' : 'all of '}${formatPort(published.protocol, range)} on ${closed[0]!.name}, so the firewall blocks it for everyone`
    return toFinding(app, place, {
      rule: 'app-port-blocked',
      level: 'acceptable',
      message,
      help,
      detail: `${range}/${published.protocol}`,
    })
  })
}

function listAllowedTraffic(lab: Lab, { flows = {} }: FirewallDefinition, host: Host): readonly Traffic[] {
  const ofServices = (lab.flows ?? []).filter(({ to, from }) => to.includes(host.name) && from?.length !== 0)
  const own = Object.values(flows).filter(({ to }) => isHostSelected(host, to))
  return [...ofServices.flatMap(({ traffic }) => traffic), ...own.flatMap(parsePortLists)]
}

function isAllowed(traffic: readonly Traffic[], { protocol, first, last }: PublishedPort): boolean {
  let next = first
  for (const [start, end] of listRanges(traffic, protocol)) if (start <= next && next <= end) next = end + 1
  return next > last
}

/** Sorted by their first port. */
function listRanges(
  traffic: readonly Traffic[],
  protocol: string,
): readonly (readonly [first: number, last: number])[] {
  const ranges = traffic.flatMap((each) =>
    'ports' in each && each.protocol === protocol ? each.ports.map(portBounds) : [],
  )
  return ranges.toSorted(([a], [b]) => a - b)
}

function formatRange({ first, last }: PublishedPort): string {
  return first === last ? String(first) : `${first}-${last}`
}

function formatPort(protocol: string, port: number | string): string {
  return `${protocol.toUpperCase()} port ${port}`
}
