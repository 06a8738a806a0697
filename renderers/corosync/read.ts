/** Imports lab/services/corosync.yaml and the node IDs from the corosync.conf of running hosts. */
import {
  reconcileObservedValues,
  type ImportConflict,
  type ImportFact,
  type Json,
  type Lab,
  type ImportReader,
  type ImportedService,
  type RunningHost,
} from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { importQdeviceDefinition } from './read-qdevice.ts'
import { findLabNodeForCorosyncMember, readCorosyncConfNodes, type CorosyncConfNode } from './read-members.ts'
import { isImportedKnetPingSetting, readKnetPingTimes } from './read-pings.ts'
import {
  parseCorosyncConfs,
  corosyncConfPaths,
  findCorosyncConfEntry,
  type ParsedCorosyncConf,
  type CorosyncConfEntry,
} from './parse-corosync-conf.ts'

export const corosyncImportReader: ImportReader = {
  paths: [...corosyncConfPaths, '/etc/hosts'],
  facts: readFacts,
  service: readService,
}

function readFacts(hosts: readonly RunningHost[]): readonly ImportFact[] {
  return parseCorosyncConfs(hosts).flatMap((cluster): readonly ImportFact[] => {
    const name = findCorosyncConfEntry(cluster.settings, 'totem.cluster_name')
    return [
      ...(name === undefined ? [] : [{ at: name.at, kind: 'lab', name: name.value } as const]),
      ...readCorosyncConfNodes(cluster, hosts).map(({ at, name: nodeName, id, rings }): ImportFact => {
        return { at, kind: 'node', name: nodeName, id, addresses: rings.map(({ ip }) => ip) }
      }),
    ]
  })
}

function readService(hosts: readonly RunningHost[], lab: Lab): ImportedService {
  const clusters = parseCorosyncConfs(hosts)
  const disagreements: ImportConflict[] = []
  const commonValue = (key: string) => {
    const claims = clusters.map(({ host, settings }) => {
      const found = findCorosyncConfEntry(settings, key)
      return { at: found?.at ?? confLocation(host, settings), value: found?.value ?? null }
    })
    return reconcileObservedValues(`the corosync setting "${key}"`, claims, disagreements) ?? null
  }
  const name = commonValue('totem.cluster_name')
  const [first] = clusters
  const pings = first === undefined ? {} : readKnetPingTimes(first)
  const remarks = clusters.flatMap(({ settings }) =>
    settings
      .filter((setting) => isUnsupported(setting, settings) && !isImportedKnetPingSetting(pings, setting))
      .map(unsupportedRemark),
  )
  if (first === undefined) return { service: null, remarks }
  const members = readCorosyncConfNodes(first, hosts).map((member) => ({
    ...member,
    host: findLabNodeForCorosyncMember(member, lab),
  }))
  const links = readLinks(members, first.links, lab)
  const reason = reasonNotImported(name, members, links)
  if (reason !== null) {
    const message = `the cluster was not imported, so quorate does not protect its quorum. Reason: ${reason}`
    return { service: null, remarks: [...remarks, { at: confLocation(first.host, first.settings), message }] }
  }
  const numbers = Object.fromEntries(
    Object.entries(timerKeys).flatMap(([labKey, key]) => {
      const value = commonValue(`totem.${key}`)
      return value !== null && /^\d+$/.test(value) ? [[labKey, Number(value)] as const] : []
    }),
  )
  const votes = readVotes(clusters, hosts, lab, disagreements)
  const [secauth, cipher] = [commonValue('totem.secauth'), commonValue('totem.crypto_cipher')]
  const isEncrypted = cipher === null ? secauth === 'on' : cipher !== 'none'
  const device = importQdeviceDefinition(first.settings, lab)
  const value: Json = {
    cluster: name,
    links,
    ...(isEncrypted ? {} : { crypto: false }),
    ...(commonValue('quorum.two_node') === '1' ? { twoNode: true } : {}),
    ...(device === null ? {} : { device }),
    ...numbers,
    ...pings,
    ...(Object.keys(votes).length === 0 ? {} : { votes }),
  }
  return { service: value, remarks, disagreements }
}

/**
 * Returns why the cluster cannot be imported, or null. All nodes are required, because the quorum would be
 * miscalculated with unknown votes.
 */
function reasonNotImported(
  name: string | null,
  members: readonly { readonly name: string; readonly host: string | null }[],
  links: readonly Json[],
) {
  const unknownNodes = members.filter(({ host }) => host === null).map((member) => member.name)
  if (unknownNodes.length > 0) return `some nodes were not included in the import (${unknownNodes.join(', ')})`
  if (name === null) return 'corosync.conf has no cluster_name'
  return links.length === 0 ? "no node has a corosync address in any of the lab's networks" : null
}

/** Maps a key in lab/services/corosync.yaml to its key in the totem section. */
const timerKeys = {
  token: 'token',
  // Written by `pvecm create` (pve-cluster 9.1.6, API2/ClusterConfig.pm).
  tokenCoefficient: 'token_coefficient',
  consensus: 'consensus',
  retransmits: 'token_retransmits_before_loss_const',
}

/** Returns the links in order of link number, each as the network that contains the nodes' ring addresses. */
function readLinks(
  members: readonly (CorosyncConfNode & { host: string | null })[],
  interfaceSections: ParsedCorosyncConf['links'],
  lab: Lab,
): readonly Json[] {
  const numbers = unique(members.flatMap(({ rings }) => rings.map(({ number }) => number))).toSorted((a, b) => a - b)
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  return numbers.flatMap((number, index): readonly Json[] => {
    const ips = members.flatMap(({ rings }) => rings.filter((ring) => ring.number === number).map(({ ip }) => ip))
    const network = attachments.find(({ addresses }) => addresses.some(({ ip }) => ips.includes(ip)))?.network
    if (network === undefined) return []
    const links = interfaceSections.filter((section) => linkNumber(section) === number)
    // If the priority is set more than once, the last value wins.
    const priority = links
      .flatMap((link) => findCorosyncConfEntry(link, 'totem.interface.knet_link_priority') ?? [])
      .at(-1)
    const names = members.flatMap(({ host, rings }) =>
      rings
        .filter((ring) => ring.number === number && ring.written !== ring.ip && host !== null)
        .map(({ written: supportedSettings }) => [host, supportedSettings] as const),
    )
    const options = {
      ...(number === index ? {} : { number }),
      ...(priority === undefined ? {} : { priority: Number(priority.value) }),
      ...(names.length === 0 ? {} : { names: Object.fromEntries(names) }),
    }
    return [Object.keys(options).length === 0 ? network : { network, ...options }]
  })
}

/** corosync 3 ignores the "ringnumber" of corosync 2, so a section without "linknumber" applies to link 0. */
function linkNumber(link: readonly CorosyncConfEntry[]): number {
  return Number(findCorosyncConfEntry(link, 'totem.interface.linknumber')?.value ?? 0)
}

/** Returns the votes of the nodes that do not have exactly one. */
function readVotes(
  clusters: readonly ParsedCorosyncConf[],
  hosts: readonly RunningHost[],
  lab: Lab,
  disagreements: ImportConflict[],
): Readonly<Record<string, number>> {
  const all = clusters
    .flatMap((cluster) => readCorosyncConfNodes(cluster, hosts))
    .map((member) => ({
      name: findLabNodeForCorosyncMember(member, lab) ?? member.name,
      at: member.votesAt,
      value: member.votes,
    }))
  const names = unique(all.map(({ name }) => name)).toSorted()
  const votes = names.map((name) => {
    const claims = all.filter((claim) => claim.name === name)
    return [name, reconcileObservedValues(`the votes of the node "${name}"`, claims, disagreements) ?? 1] as const
  })
  return Object.fromEntries(votes.filter(([, value]) => value !== 1))
}

/**
 * The corosync.conf settings that an import preserves. With a pattern, only the values that the renderer always writes
 * are preserved. With null, any value is preserved, because the lab can express the setting.
 */
const supportedSettings: Readonly<Record<string, RegExp | null>> = {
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
  'totem.cluster_name': null,
  'totem.config_version': null,
  'totem.consensus': null,
  'totem.crypto_cipher': /^(?:aes256|none)$/,
  'totem.crypto_hash': /^(?:sha256|none)$/,
  // Only used by the udp transport (corosync.conf(5)).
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

function isUnsupported({ key, value }: CorosyncConfEntry, settings: readonly CorosyncConfEntry[]): boolean {
  // A lab has wait_for_all exactly if it has two_node, which is also corosync's default (votequorum(5)).
  if (key === 'quorum.wait_for_all') return value !== (findCorosyncConfEntry(settings, 'quorum.two_node')?.value ?? '0')
  if (/^nodelist\.node\.ring[0-7]_addr$/.test(key)) return false
  const expected = Object.hasOwn(supportedSettings, key) ? supportedSettings[key] : undefined
  return expected === undefined || (expected !== null && !expected.test(value))
}

function unsupportedRemark({ key, at }: CorosyncConfEntry) {
  return { at, message: `quorate does not support the corosync setting "${key}", or does not support this value` }
}

function confLocation(host: string, settings: readonly CorosyncConfEntry[]) {
  return { host, path: settings[0]?.at.path ?? corosyncConfPaths[1] ?? '', line: 0 }
}
