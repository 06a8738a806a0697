/** corosync.conf of running hosts → lab/services/corosync.yaml, and the nodes' numbers. */
import {
  agreed,
  type Disagreement,
  type Fact,
  type Json,
  type Lab,
  type Reader,
  type ReadService,
  type RunningHost,
} from '../renderer.ts'
import { readDevice } from './read-device.ts'
import { hostOf, membersOf, type Member } from './read-members.ts'
import { isAmong, readPings } from './read-pings.ts'
import { clustersOn, paths, valueOf, type RunningCluster, type Setting } from './running.ts'

export const reader: Reader = { paths: [...paths, '/etc/hosts'], facts, service }

function facts(hosts: readonly RunningHost[]): readonly Fact[] {
  return clustersOn(hosts).flatMap((cluster): readonly Fact[] => {
    const name = valueOf(cluster.settings, 'totem.cluster_name')
    return [
      ...(name === undefined ? [] : [{ at: name.at, kind: 'lab', name: name.value } as const]),
      ...membersOf(cluster, hosts).map(({ at, name: called, id, rings }): Fact => {
        return { at, kind: 'node', name: called, id, addresses: rings.map(({ ip }) => ip) }
      }),
    ]
  })
}

function service(hosts: readonly RunningHost[], lab: Lab): ReadService {
  const clusters = clustersOn(hosts)
  const disagreements: Disagreement[] = []
  const one = (key: string) => {
    const claims = clusters.map(({ host, settings }) => {
      const found = valueOf(settings, key)
      return { at: found?.at ?? spotOf(host, settings), value: found?.value ?? null }
    })
    return agreed(`"${key}" of corosync`, claims, disagreements) ?? null
  }
  const name = one('totem.cluster_name')
  const [first] = clusters
  const pings = first === undefined ? {} : readPings(first)
  const remarks = clusters.flatMap(({ settings }) =>
    settings.filter((setting) => isUnknown(setting) && !isAmong(pings, setting)).map(remarkOn),
  )
  if (first === undefined) return { service: null, remarks }
  const members = membersOf(first, hosts).map((member) => ({ ...member, host: hostOf(member, lab) }))
  const links = linksOf(members, first.links, lab)
  const why = whyUnwatched(name, members, links)
  if (why !== null) {
    const message = `${why}: the lab does not have the cluster, and quorate does not look after its quorum`
    return { service: null, remarks: [...remarks, { at: spotOf(first.host, first.settings), message }] }
  }
  const numbers = Object.fromEntries(
    Object.entries(timers).flatMap(([word, key]) => {
      const value = one(`totem.${key}`)
      return value !== null && /^\d+$/.test(value) ? [[word, Number(value)] as const] : []
    }),
  )
  const votes = votesOf(clusters, hosts, lab, disagreements)
  const [secauth, cipher] = [one('totem.secauth'), one('totem.crypto_cipher')]
  const isEncrypted = cipher === null ? secauth === 'on' : cipher !== 'none'
  const device = readDevice(first.settings, lab)
  const value: Json = {
    cluster: name,
    links,
    ...(isEncrypted ? {} : { crypto: false }),
    ...(one('quorum.two_node') === '1' ? { twoNode: true } : {}),
    ...(device === null ? {} : { device }),
    ...numbers,
    ...pings,
    ...(Object.keys(votes).length === 0 ? {} : { votes }),
  }
  return { service: value, remarks, disagreements }
}

/** A quorum of which some votes are not known would be counted wrong. */
function whyUnwatched(
  name: string | null,
  members: readonly { readonly name: string; readonly host: string | null }[],
  links: readonly Json[],
) {
  const strangers = members.filter(({ host }) => host === null).map((member) => member.name)
  if (strangers.length > 0) return `not all nodes were named (${strangers.join(', ')})`
  if (name === null) return 'corosync.conf has no cluster_name'
  return links.length === 0 ? 'no address of a node is in a network of the lab' : null
}

/** By the word of lab/services/corosync.yaml. */
const timers = {
  token: 'token',
  // pvecm create writes it: read in pve-cluster 9.1.6, API2/ClusterConfig.pm.
  tokenCoefficient: 'token_coefficient',
  consensus: 'consensus',
  retransmits: 'token_retransmits_before_loss_const',
}

/** The networks in which the nodes have their ring addresses, by number. */
function linksOf(
  members: readonly (Member & { host: string | null })[],
  own: RunningCluster['links'],
  lab: Lab,
): readonly Json[] {
  const numbers = [...new Set(members.flatMap(({ rings }) => rings.map(({ number }) => number)))].toSorted(
    (a, b) => a - b,
  )
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  return numbers.flatMap((number, index): readonly Json[] => {
    const ips = members.flatMap(({ rings }) => rings.filter((ring) => ring.number === number).map(({ ip }) => ip))
    const network = attachments.find(({ addresses }) => addresses.some(({ ip }) => ips.includes(ip)))?.network
    if (network === undefined) return []
    const links = own.filter((one) => numberOf(one) === number)
    // The last one counts.
    const priority = links.flatMap((link) => valueOf(link, 'totem.interface.knet_link_priority') ?? []).at(-1)
    const names = members.flatMap(({ host, rings }) =>
      rings
        .filter((ring) => ring.number === number && ring.written !== ring.ip && host !== null)
        .map(({ written }) => [host, written] as const),
    )
    const more = {
      ...(number === index ? {} : { number }),
      ...(priority === undefined ? {} : { priority: Number(priority.value) }),
      ...(names.length === 0 ? {} : { names: Object.fromEntries(names) }),
    }
    return [Object.keys(more).length === 0 ? network : { network, ...more }]
  })
}

/** What corosync 2 called "ringnumber" says nothing to corosync 3: such a section is about link 0, whatever its number. */
function numberOf(link: readonly Setting[]): number {
  return Number(valueOf(link, 'totem.interface.linknumber')?.value ?? 0)
}

/** Of nodes that have another number than one. */
function votesOf(
  clusters: readonly RunningCluster[],
  hosts: readonly RunningHost[],
  lab: Lab,
  disagreements: Disagreement[],
): Readonly<Record<string, number>> {
  const all = clusters
    .flatMap((cluster) => membersOf(cluster, hosts))
    .map((member) => ({ name: hostOf(member, lab) ?? member.name, at: member.votesAt, value: member.votes }))
  const names = [...new Set(all.map(({ name }) => name))].toSorted()
  const votes = names.map((name) => {
    const claims = all.filter((one) => one.name === name)
    return [name, agreed(`the votes of the node "${name}"`, claims, disagreements) ?? 1] as const
  })
  return Object.fromEntries(votes.filter(([, value]) => value !== 1))
}

/** What the rendered file says as well, whatever the lab says; null: what the lab has a word for. */
const written: Readonly<Record<string, RegExp | null>> = {
  'logging.debug': /^off$/,
  'logging.to_syslog': /^yes$/,
  'nodelist.node.name': null,
  'nodelist.node.nodeid': null,
  'nodelist.node.quorum_votes': null,
  'quorum.device.model': /^net$/,
  'quorum.device.net.algorithm': null,
  'quorum.device.net.host': null,
  'quorum.device.net.tls': null,
  'quorum.device.votes': null,
  'quorum.provider': /^corosync_votequorum$/,
  'quorum.two_node': null,
  'quorum.wait_for_all': null,
  'totem.cluster_name': null,
  'totem.config_version': null,
  'totem.consensus': null,
  'totem.crypto_cipher': /^(?:aes256|none)$/,
  'totem.crypto_hash': /^(?:sha256|none)$/,
  // It is for udp only (corosync.conf(5)).
  'totem.interface.bindnetaddr': null,
  'totem.interface.knet_link_priority': null,
  'totem.interface.linknumber': null,
  'totem.interface.ringnumber': null,
  'totem.ip_version': /^ipv4-6$/,
  'totem.link_mode': /^passive$/,
  'totem.secauth': null,
  'totem.token': null,
  'totem.token_coefficient': null,
  'totem.token_retransmits_before_loss_const': null,
  'totem.version': /^2$/,
}

function isUnknown({ key, value }: Setting): boolean {
  if (/^nodelist\.node\.ring[0-7]_addr$/.test(key)) return false
  const usual = Object.hasOwn(written, key) ? written[key] : undefined
  return usual === undefined || (usual !== null && !usual.test(value))
}

function remarkOn({ key, at }: Setting) {
  return { at, message: `a lab has no setting for "${key}" of corosync, or not for this value` }
}

function spotOf(host: string, settings: readonly Setting[]) {
  return { host, path: settings[0]?.at.path ?? paths[1] ?? '', line: 0 }
}
