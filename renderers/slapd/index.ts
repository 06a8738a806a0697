/**
 * Renderer for slapd, an LDAP directory in which other services look up users. The lab manages the servers but not the
 * user entries.
 */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  serviceDefinition,
  serviceLabPath,
  allNetworkSources,
  type Group,
  type PerHost,
  type Renderer,
  type Finding,
  type Lab,
  type Flow,
  type RolloutTransition,
} from '../renderer.ts'
import { requiredHostErrors, unknownNetworkError } from '../shared/unknown-name.ts'
import { firstIpInNetwork, nodeInterfaceName, listIpsInNetwork } from '../shared/network/attachments.ts'
import { selectHostsInOrder, defineMember, definePool } from '../shared/service-members.ts'
import { collectFindings } from '../shared/model/findings.ts'
import { slapdCertificate } from '../shared/certificates.ts'
import { sortedEntries } from '../shared/collections.ts'
import type { GroupMember, ClientFacingService } from '../shared/model/group.ts'
import type { SecretRecipe } from '../shared/model/secret-recipe.ts'
import {
  ldapsPort,
  replicationSecretId,
  slapdBaseEntryProbe,
  slapdPoolMemberId,
  renderSlapdServicePart,
  slapdNamingContextProbe,
  type SlapdSettings,
} from './part.ts'
import { describeReaderChanges, listRevokedReaders } from './effects.ts'
import schema from './schema.json' with { type: 'json' }
import type { SlapdService } from './schema.ts'

export const slapd: Renderer<SlapdSettings> = {
  service: 'slapd',
  version: 2,
  schema,
  problems: validateSlapdService,
  flows: slapdNetworkFlows,
  settings: slapdSettingsByHost,
  effects: describeReaderChanges,
  revokedAccess: listRevokedReaders,
  parts: (host, settings) => [renderSlapdServicePart(host, settings)],
  secretRecipes,
  groups,
  transition: slapdRolloutStrategy,
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyReader('/etc/ldap/slapd.conf'),
}

/** Finds servers that have no address or could not replicate from each other. */
function validateSlapdService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<SlapdService>(lab, 'slapd')
  if (service === null) return []
  const { hosts, network } = service
  if (lab.networks[network] === undefined)
    return [unknownNetworkError(lab, network, serviceLabPath('slapd', 'network'))]
  const servers = selectHostsInOrder(lab, hosts)
  // Replication needs IPv4, because OpenLDAP's client with GnuTLS sends an IPv6 address as the server name, which the
  // server rejects (tested with 2.5.13).
  const kind = servers.length > 1 ? 'IPv4 address' : 'address'
  const missing = servers.filter((host) =>
    servers.length > 1 ? firstIpInNetwork(host, network) === null : host.addresses[network] === undefined,
  )
  return collectFindings(serviceLabPath('slapd', 'hosts'), (report) => {
    report.add(requiredHostErrors(lab, hosts, report.location))
    for (const host of missing) {
      const message = `${host.name} runs slapd for "${network}" but has no ${kind} in that network`
      const help = `give ${host.name} an ${kind} in "${network}", or choose another network`
      report
        .about(hostLabPath(host, 'addresses'))
        .missingAddress(host.name, network)
        .keyError('directory-without-address', message, help)
    }
  })
}

/** slapd defines its readers' passwords, also those that are named after a client such as a Proxmox VE realm. */
function secretRecipes(lab: Lab): Readonly<Record<string, SecretRecipe>> {
  const service = serviceDefinition<SlapdService>(lab, 'slapd')
  if (service === null) return {}

  const names: string[] = []
  for (const host of selectHostsInOrder(lab, service.hosts)) {
    names.push(host.name, ...listIpsInNetwork(host, service.network))
    if (lab.domain !== null) names.push(`${host.name}.${lab.domain}`)
  }

  const recipes: Record<string, SecretRecipe> = { [slapdCertificate('whole').secret]: { type: 'certificate', names } }
  for (const id of [replicationSecretId, ...Object.values(service.readers ?? {})]) recipes[id] = { type: 'token' }
  return recipes
}

/** The whole network may connect, because queries require a password. */
function slapdNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<SlapdService>(lab, 'slapd')
  if (service === null) return []
  const { network } = service
  const from = allNetworkSources(lab, network)
  const to = selectHostsInOrder(lab, service.hosts).map(({ name }) => name)
  return [{ title: 'slapd', from, network, to, traffic: [{ protocol: 'tcp', ports: [ldapsPort] }] }]
}

/** Returns the settings of each slapd server. */
function slapdSettingsByHost(lab: Lab): PerHost<SlapdSettings> {
  const service = serviceDefinition<SlapdService>(lab, 'slapd')
  if (service === null) return {}
  const { network, base } = service
  const servers = selectHostsInOrder(lab, service.hosts)
  const [main] = servers
  if (main === undefined) return {}
  const readers = sortedEntries(service.readers ?? {}).map(([name, secret]) => ({ name, secret }))
  const source = servers.length > 1 ? firstIpInNetwork(main, network) : null
  const byHost: Record<string, SlapdSettings> = {}
  for (const host of servers) {
    const addresses = listIpsInNetwork(host, network)
    const own = { kind: host.kind, interface: nodeInterfaceName(lab, host, network), addresses }
    byHost[host.name] = {
      network,
      base,
      readers,
      main: main.name,
      source,
      ...own,
      ...(service.verify && { verify: true }),
    }
  }
  return byHost
}

/**
 * The servers form a pool, because clients can fall back to another server. The primary server is changed last. If the
 * primary role moves to another server, the old primary therefore becomes a replica first. This prevents a user from
 * being added to the old primary and then lost.
 */
function groups(byHost: PerHost<SlapdSettings>): readonly Group[] {
  const servers = Object.entries(byHost).toSorted(([a, { main }], [b]) => Number(a === main) - Number(b === main))
  const members: GroupMember[] = []
  const offers: ClientFacingService[] = []
  for (const [host, settings] of servers) {
    const { network, addresses } = settings
    // Each server's health can be checked independently of the others.
    const up = [slapdNamingContextProbe(settings), slapdBaseEntryProbe(host, settings)]
    members.push(defineMember(slapdPoolMemberId(host), host, network, up))
    for (const address of addresses)
      offers.push({ kind: 'port', title: `the directory at ${address}`, network, address, port: ldapsPort })
  }
  return members.length === 0 ? [] : [{ ...definePool('slapd', 0, members), offers }]
}

/** ldapsearch prints a DN with non-ASCII characters in base64, which hides the base DN from a replacement. */
const decodeNamesCommand = String.raw`sed -i.old -E -e 's#^(dn|member|uniqueMember):: ([A-Za-z0-9+/=]+)$#printf "\1: %s" "$(echo \2 | base64 -d)"#e'`

/**
 * Changes are rolled out one server at a time. A change is refused if the primary would start with an empty directory,
 * because clients would trust the empty result. For example, a Proxmox VE realm may remove all users that have
 * vanished. An existing replica is allowed to become the primary.
 */
function slapdRolloutStrategy(before: PerHost<SlapdSettings>, after: PerHost<SlapdSettings>): RolloutTransition {
  const [previous] = Object.values(before)
  const [next] = Object.values(after)
  if (previous === undefined || next === undefined) return { kind: 'rolling' }
  const isRenamed = previous.base !== next.base
  if (!isRenamed && before[next.main] !== undefined) return { kind: 'rolling' }
  const description = isRenamed
    ? `the base DN changes from ${previous.base} to ${next.base}`
    : `the primary server changes from ${previous.main} to ${next.main}`
  const manual = [
    `On ${previous.main}: ldapsearch -LLL -o ldif-wrap=no -Q -Y EXTERNAL -H ldapi:/// -b ${previous.base} >people.ldif`,
    ...(isRenamed ? [`${decodeNamesCommand} -e 's/${previous.base}/${next.base}/g' people.ldif`] : []),
    ...(previous.main === next.main ? [] : [`copy people.ldif to ${next.main}`]),
    'remove services/slapd.yaml from the lab, and run quorate deploy --apply',
    'add services/slapd.yaml again as it is now, and run quorate deploy --apply',
    `on ${next.main}, where errors for the base entry, ou=people and ou=groups are expected: ldapadd -c -Q -Y EXTERNAL -H ldapi:/// -f people.ldif`,
  ].join('; ')
  return { kind: 'refuse', why: `${description}, so the directory would be empty`, manual }
}
