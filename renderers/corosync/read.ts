/** Imports lab/services/corosync.yaml and the node IDs from the corosync.conf of running hosts. */
import {
  reconcileObservedValues,
  listNodes,
  type ImportConflict,
  type ImportFact,
  type Json,
  type Lab,
  type ImportReader,
  type ImportedService,
  type RunningHost,
  type PerHost,
} from '../renderer.ts'
import { isIpAddress, findContainingSubnet } from '../shared/network/subnet.ts'
import type { ImportRemark } from '../shared/model/import-reader.ts'
import {
  parseCorosyncConfs,
  corosyncConfPaths,
  findConfEntry,
  ringAddressKey,
  type CorosyncConfNode,
  type ParsedCorosyncConf,
  type CorosyncConfEntry,
} from './parse-corosync-conf.ts'
import { minKnetPingIntervalMs, findAttachmentWithIp } from './settings.ts'
import schema from './schema.json' with { type: 'json' }

export const corosyncImportReader: ImportReader = {
  paths: [...corosyncConfPaths, '/etc/hosts'],
  facts: readFacts,
  service: readService,
}

function readFacts(hosts: readonly RunningHost[]): readonly ImportFact[] {
  const facts: ImportFact[] = []
  for (const { settings, nodes } of parseCorosyncConfs(hosts)) {
    const cluster = findConfEntry(settings, 'totem.cluster_name')
    if (cluster !== undefined) facts.push({ at: cluster.at, kind: 'lab', name: cluster.value })
    for (const { at, name, id, rings } of nodes)
      facts.push({ at, kind: 'node', name, id, addresses: rings.map(({ ip }) => ip) })
  }
  return facts
}

function readService(hosts: readonly RunningHost[], lab: Lab): ImportedService {
  const confs = parseCorosyncConfs(hosts)
  const [first] = confs
  if (first === undefined) return { service: null, remarks: [] }
  const disagreements: ImportConflict[] = []
  const commonValue = (key: string) => {
    const claims = confs.map(({ at, settings }) => {
      const found = findConfEntry(settings, key)
      return { at: found?.at ?? at, value: found?.value ?? null }
    })
    return reconcileObservedValues(`the corosync setting "${key}"`, claims, disagreements) ?? null
  }
  const name = commonValue('totem.cluster_name')
  const pings = readKnetPingTimes(first)
  const remarks = confs.flatMap((conf) => listUnsupportedSettings(conf, pings))
  const links = readLinks(first, lab)
  remarks.push(...listUnknownLinks(first, lab))
  const unknownNodes = first.nodes.filter((node) => findLabNode(node, lab) === null).map((node) => node.name)
  const reason = reasonNotImported(name, unknownNodes, links)
  if (reason !== null) {
    const message = `the cluster was not imported, so quorate does not protect its quorum. Reason: ${reason}`
    return { service: null, remarks: [...remarks, { at: first.at, message }] }
  }
  const timers: Record<string, number> = {}
  for (const [labKey, key] of Object.entries(timerKeys)) {
    const value = commonValue(`totem.${key}`)
    if (value !== null && /^\d+$/.test(value)) timers[labKey] = Number(value)
  }
  const votes = readVotes(confs, lab, disagreements)
  const secauth = commonValue('totem.secauth')
  const cipher = commonValue('totem.crypto_cipher')
  const isEncrypted = cipher === null ? secauth === 'on' : cipher !== 'none'
  const device = importQdeviceDefinition(first.settings, lab)
  const service: Json = {
    cluster: name,
    links,
    ...(!isEncrypted && { crypto: false }),
    ...(commonValue('quorum.two_node') === '1' && { twoNode: true }),
    ...(device !== null && { device }),
    ...timers,
    ...pings,
    ...(Object.keys(votes).length > 0 && { votes }),
  }
  return { service, remarks, disagreements }
}

/** Matches a corosync member to a node of the lab, first by address and then by name in any case. */
function findLabNode({ name, rings }: CorosyncConfNode, lab: Lab): string | null {
  const ips = rings.map(({ ip }) => ip)
  const nodes = listNodes(lab)
  const byAddress = nodes.find((node) => findAttachmentWithIp(node, ips) !== undefined)
  return (
    (byAddress ?? nodes.find((node) => node.name.toLowerCase() === name.split('.')[0]?.toLowerCase()))?.name ?? null
  )
}

/**
 * Returns why the cluster cannot be imported, or null. All nodes are required, because the quorum would be
 * miscalculated with unknown votes.
 */
function reasonNotImported(name: string | null, unknownNodes: string[], links: readonly Json[]): string | null {
  if (unknownNodes.length > 0) return `some nodes were not included in the import (${unknownNodes.join(', ')})`
  if (name === null) return 'corosync.conf has no cluster_name'
  return links.length === 0 ? "no node has a corosync address in any of the lab's networks" : null
}

/** Returns the links in order of link number, each as the network that contains the nodes' ring addresses. */
function readLinks(conf: ParsedCorosyncConf, lab: Lab): readonly Json[] {
  const allRings = conf.nodes.flatMap((node) => node.rings.map((ring) => ({ ...ring, host: findLabNode(node, lab) })))
  const byNumber = [...Map.groupBy(allRings, ({ number }) => number)].toSorted(([a], [b]) => a - b)
  const links: Json[] = []
  for (const [index, [number, rings]] of byNumber.entries()) {
    const ips = rings.map(({ ip }) => ip)
    const network = Object.values(lab.hosts).flatMap((host) => findAttachmentWithIp(host, ips) ?? [])[0]?.network
    if (network === undefined) continue
    const sections = conf.links.filter((section) => linkNumber(section) === number)
    // If the priority is set more than once, the last value wins.
    const priority = findConfEntry(sections.flat(), 'totem.interface.knet_link_priority')
    const named = rings.filter(({ host, ip, written }) => written !== ip && host !== null)
    const options = {
      ...(number !== index && { number }),
      ...(priority !== undefined && { priority: Number(priority.value) }),
      ...(named.length > 0 && { names: Object.fromEntries(named.map(({ host, written }) => [host!, written])) }),
    }
    links.push(Object.keys(options).length === 0 ? network : { network, ...options })
  }
  return links
}

function listUnknownLinks({ at, nodes }: ParsedCorosyncConf, lab: Lab): readonly ImportRemark[] {
  const rings = nodes.flatMap((node) => node.rings)
  const isInLab = (ip: string) =>
    Object.values(lab.hosts).some((host) => findAttachmentWithIp(host, [ip]) !== undefined)
  return [...Map.groupBy(rings, ({ number }) => number)]
    .filter(([, ofLink]) => !ofLink.some(({ ip }) => isInLab(ip)))
    .map(([number]) => ({
      at,
      message: `link ${number} was not imported, because none of its addresses is in the lab`,
    }))
}

/** corosync 3 ignores the "ringnumber" of corosync 2, so a section without "linknumber" applies to link 0. */
function linkNumber(link: readonly CorosyncConfEntry[]): number {
  return Number(findConfEntry(link, 'totem.interface.linknumber')?.value ?? 0)
}

/** Returns the votes of the nodes that do not have exactly one. */
function readVotes(confs: readonly ParsedCorosyncConf[], lab: Lab, disagreements: ImportConflict[]): PerHost<number> {
  const nodes = confs.flatMap((conf) => conf.nodes)
  const byName = Map.groupBy(nodes, (node) => findLabNode(node, lab) ?? node.name)
  const votes: Record<string, number> = {}
  for (const name of [...byName.keys()].toSorted()) {
    const claims = byName.get(name)!.map((node) => ({ at: node.votesAt, value: node.votes }))
    const count = reconcileObservedValues(`the votes of the node "${name}"`, claims, disagreements) ?? 1
    if (count !== 1) votes[name] = count
  }
  return votes
}

/** Converts the quorum device of a running cluster to the lab's `device` value. Null if there is no device. */
function importQdeviceDefinition(settings: readonly CorosyncConfEntry[], lab: Lab): Json {
  const deviceValue = (key: string) => findConfEntry(settings, `quorum.device.${key}`)?.value
  const address = deviceValue('net.host')
  if (address === undefined) return null
  const owner = Object.values(lab.hosts).find((host) => findAttachmentWithIp(host, [address]) !== undefined)
  const localNetwork = Object.values(lab.networks).find(
    ({ subnets }) => isIpAddress(address) && findContainingSubnet(address, subnets) !== null,
  )
  const [algorithm, votes, tls] = ['net.algorithm', 'votes', 'net.tls'].map(deviceValue)
  return {
    host: owner?.name ?? address,
    network: localNetwork?.name ?? lab.management.network,
    ...(algorithm === undefined || algorithm === 'ffsplit' ? {} : { algorithm }),
    ...(votes === undefined || algorithm !== 'lms' ? {} : { votes: Number(votes) }),
    ...(tls === undefined || tls === 'on' ? {} : { tls }),
  }
}

/** Maps a key in lab/services/corosync.yaml to its key in the totem section. */
const timerKeys = {
  token: 'token',
  // Written by `pvecm create` (pve-cluster 9.1.6, API2/ClusterConfig.pm).
  tokenCoefficient: 'token_coefficient',
  consensus: 'consensus',
  retransmits: 'token_retransmits_before_loss_const',
}

/** Pairs of a key in lab/services/corosync.yaml and its key in corosync.conf. */
const pingKeys = [
  ['pingInterval', 'totem.interface.knet_ping_interval'],
  ['pingTimeout', 'totem.interface.knet_ping_timeout'],
] as const

/** Returns the ping times that are equal on all links, because a lab has one value for all links. */
function readKnetPingTimes({ links, settings }: ParsedCorosyncConf): Record<string, number> {
  const rings = new Set(settings.map(({ key }) => key).filter((key) => ringAddressKey.test(key)))
  if (links.length !== rings.size) return {}
  const times: Record<string, number> = {}
  for (const [labKey, key] of pingKeys) {
    const [value = '', ...others] = new Set(links.map((link) => findConfEntry(link, key)?.value ?? ''))
    const ms = others.length === 0 && /^\d+$/.test(value) ? Number(value) : 0
    if (ms >= minKnetPingIntervalMs && ms <= schema.properties[labKey].maximum) times[labKey] = ms
  }
  return times
}

function listUnsupportedSettings({ settings }: ParsedCorosyncConf, pings: Record<string, number>): ImportRemark[] {
  const remarks: ImportRemark[] = []
  for (const setting of settings) {
    const { key, value, at } = setting
    const isImportedPing = pingKeys.some(([labKey, confKey]) => confKey === key && pings[labKey] === Number(value))
    if (isImportedPing || !isUnsupported(setting, settings)) continue
    const message = `quorate does not support the corosync setting "${key}", or does not support this value`
    remarks.push({ at, message })
  }
  return remarks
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
  if (key === 'quorum.wait_for_all') return value !== (findConfEntry(settings, 'quorum.two_node')?.value ?? '0')
  if (ringAddressKey.test(key)) return false
  const expected = Object.hasOwn(supportedSettings, key) ? supportedSettings[key] : undefined
  return expected === undefined || (expected !== null && !expected.test(value))
}
