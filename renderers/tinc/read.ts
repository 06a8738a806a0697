/** Reads the tinc VPNs of running hosts into lab/services/tinc.yaml. */
import { createHash } from 'node:crypto'
import { isDeepStrictEqual } from 'node:util'
import {
  reconcileObservedValues,
  type ObservedValue,
  type ImportConflict,
  type ImportFact,
  type ImportedSecret,
  type Json,
  type Lab,
  type ImportReader,
  type ImportedService,
  type ImportRemark,
  type RunningHost,
  type HostFileLocation,
} from '../renderer.ts'
import {
  extractTincPublicKey,
  tincVariableValues,
  parseTincVariables,
  parseTincUpScript,
  type TincConfigVariable,
} from '../shared/formats/tinc.ts'
import { unique, omitUndefined, unlessEmpty } from '../shared/collections.ts'
import { setDifference } from '../shared/model/lab-effect.ts'
import { tincKeySecretId, defaultTincOptions, hostNameToTincName } from './settings.ts'
import { handWrittenTincVariables, tincConfVariables, tincHostVariables } from './variables.ts'

export const tincImportReader: ImportReader = {
  paths: ['tinc.conf', 'tinc-up', 'tinc-down', 'host-up', 'host-down', 'rsa_key.priv', 'hosts/*'].map(
    (path) => `/etc/tinc/*/${path}`,
  ),
  facts: (hosts) => hosts.flatMap(readVpns).filter(isImportable).map(attachmentFact),
  service: readService,
}

/** One VPN as it is configured on one host. */
interface RunningVpn {
  readonly host: RunningHost
  readonly network: string
  /** The host's tinc name in this VPN. */
  readonly name: string
  readonly mode: string
  /** The variables in tinc.conf. */
  readonly conf: readonly TincConfigVariable[]
  /** The contents of the files in hosts/, by file name. */
  readonly peers: Readonly<Record<string, string>>
  /** Returns a location in one of the VPN's files, for example location('tinc.conf', 3). */
  location(file: string, line: number): HostFileLocation
}

type RunningVpns = readonly RunningVpn[]

function readVpns(host: RunningHost): RunningVpns {
  const vpns: RunningVpn[] = []
  for (const [path, { text }] of Object.entries(host.files)) {
    const [, directory = '', network] = /^(\/etc\/tinc\/([^/]+)\/)tinc\.conf$/.exec(path) ?? []
    if (network === undefined) continue
    const conf = parseTincVariables(text)
    const peers = Object.entries(host.files).filter(([file]) => file.startsWith(`${directory}hosts/`))
    vpns.push({
      host,
      network,
      name: tincVariableValues(conf, 'Name')[0] ?? '',
      mode: tincVariableValues(conf, 'Mode')[0]?.toLowerCase() ?? 'router',
      conf,
      peers: Object.fromEntries(peers.map(([file, peer]) => [file.slice(`${directory}hosts/`.length), peer.text])),
      location: (file, line) => ({ host: host.name, path: `${directory}${file}`, line }),
    })
  }
  return vpns
}

function isImportable(vpn: RunningVpn): boolean {
  return findSkipReason(vpn) === null
}

function findSkipReason({ host, network, mode }: RunningVpn): string | null {
  if (!/^[a-z][a-z0-9_-]{0,31}$/.test(network)) return 'its name is not a valid network name'
  if (mode !== 'switch' && mode !== 'router')
    return `it is in ${mode} mode and quorate supports only switch and router mode`
  // Not every host reports its enabled units.
  const units = host.enabled.filter((unit) => unit.startsWith('tinc@'))
  if (units.length === 0 || units.includes(`tinc@${network}.service`)) return null
  return `tinc@${network}.service does not start at boot`
}

function attachmentFact(vpn: RunningVpn): ImportFact {
  const { tap, addresses, bridge, mtu } = readUpScript(vpn)
  const at = vpn.location('tinc-up', 0)
  return { at, kind: 'carried', network: vpn.network, carrier: 'tinc', interface: tap, bridge, addresses, mtu }
}

function readUpScript(vpn: RunningVpn): ReturnType<typeof parseTincUpScript> & { readonly tap: string } {
  const tap = tincVariableValues(vpn.conf, 'Interface')[0] ?? vpn.network
  return { tap, ...parseTincUpScript(vpn.host.files[vpn.location('tinc-up', 0).path]?.text ?? '', tap) }
}

function readService(hosts: readonly RunningHost[], lab: Lab): ImportedService {
  const disagreements: ImportConflict[] = []
  const all = hosts.flatMap(readVpns)
  const vpns = all.filter((vpn) => isImportable(vpn) && lab.hosts[vpn.host.name]?.addresses[vpn.network] !== undefined)
  const networks: Record<string, Json> = {}
  let over: string | undefined
  for (const name of unique(vpns.map(({ network }) => network)).toSorted()) {
    const members = vpns.filter(({ network }) => network === name)
    const { port, underlay, ...rest } = readNetwork(name, members, lab, disagreements)
    over ??= underlay
    networks[name] = { port, ...(underlay !== over && { over: underlay }), ...rest }
  }
  const service = over === undefined ? null : { over, networks }
  const remarks = [...all.flatMap(skippedVpnRemarks), ...vpns.flatMap(unsupportedSettingRemarks)]
  return { service, secrets: vpns.flatMap(readPrivateKey), remarks, disagreements }
}

const allConfVariables = [...tincConfVariables, ...handWrittenTincVariables]

function readNetwork(name: string, vpns: RunningVpns, lab: Lab, disagreements: ImportConflict[]) {
  // A generated tinc.conf always sets these (tinc.conf.njk, settings.ts).
  const generated = ['Broadcast', 'KeyExpire', 'MaxTimeout']
  const isHandWritten = vpns.every(({ conf }) => generated.some((key) => tincVariableValues(conf, key).length === 0))
  const options: Record<string, string> = {}
  for (const option of isHandWritten ? allConfVariables : tincConfVariables) {
    const claims = vpns.map((vpn) => readOption(vpn, option))
    const value = reconcileObservedValues(`${option} of the VPN "${name}"`, claims, disagreements) ?? null
    if (value !== null && (isHandWritten || defaultTincOptions[option] !== value)) options[option] = value
  }
  const peers = unique(vpns.flatMap((vpn) => Object.keys(vpn.peers))).toSorted()
  for (const peer of peers) compareHostFiles(name, peer, vpns, disagreements)
  const ports = vpns.map(readPort).filter(({ value }) => Number.isInteger(value))
  const port = reconcileObservedValues(`the port of the VPN "${name}"`, ports, disagreements) ?? 655
  const underlay = findUnderlay(vpns, lab)
  const custom = isHandWritten && customVpnSettings(vpns, underlay, lab)
  return { port, underlay, ...custom, ...(Object.keys(options).length > 0 && { options }) }
}

function readOption(vpn: RunningVpn, option: string): ObservedValue<string | null> {
  const at = vpn.location('tinc.conf', variableLine(vpn.conf, option))
  const [value = null] = tincVariableValues(vpn.conf, option)
  // An interface name that differs from the VPN's name belongs in the lab's network definition instead.
  return { at, value: option === 'Interface' && value !== vpn.network ? null : value }
}

function readPort(vpn: RunningVpn): ObservedValue<number> {
  const hostFile = parseTincVariables(vpn.peers[vpn.name] ?? '')
  const value = Number(tincVariableValues([...vpn.conf, ...hostFile], 'Port')[0] ?? 655)
  return { at: vpn.location(`hosts/${vpn.name}`, variableLine(hostFile, 'Port')), value }
}

/** Checks that all hosts have the same key and address for a peer. The peer's own copy takes precedence. */
function compareHostFiles(network: string, peer: string, vpns: RunningVpns, disagreements: ImportConflict[]): void {
  const withHostFile = vpns
    .filter(({ peers }) => peers[peer] !== undefined)
    .toSorted((a, b) => Number(b.name === peer) - Number(a.name === peer))
  const claims = (value: (text: string) => string | null) =>
    withHostFile.map((vpn) => ({ at: vpn.location(`hosts/${peer}`, 0), value: value(vpn.peers[peer] ?? '') }))
  reconcileObservedValues(`the key of "${peer}" in the VPN "${network}"`, claims(keyFingerprint), disagreements)
  const addresses = claims((text) => hostFileAddresses(text).join(', ') || null)
  reconcileObservedValues(`the address of "${peer}" in the VPN "${network}"`, addresses, disagreements)
}

function hostFileAddresses(text: string): readonly string[] {
  return tincVariableValues(parseTincVariables(text), 'Address')
}

function keyFingerprint(text: string): string | null {
  const key = extractTincPublicKey(text)
  return key === null ? null : `SHA256:${createHash('sha256').update(Buffer.from(key, 'base64')).digest('base64url')}`
}

/** Returns the network whose addresses the nodes use to reach each other. */
function findUnderlay(vpns: RunningVpns, lab: Lab): string {
  const peerAddresses = new Set(vpns.flatMap(({ peers }) => Object.values(peers).flatMap(hostFileAddresses)))
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  const found = attachments.find(({ network, addresses }) => {
    return lab.networks[network]?.carrier === 'physical' && addresses.some(({ ip }) => peerAddresses.has(ip))
  })
  return found?.network ?? lab.management.network
}

/** With "additions: false", the lab renders files that are equivalent to the hand-written ones. */
function customVpnSettings(vpns: RunningVpns, over: string, lab: Lab): Readonly<Record<string, Json>> {
  const nodes = Object.fromEntries(vpns.map((vpn) => [vpn.host.name, customNodeSettings(vpn, vpns, over, lab)]))
  return { ...(vpns[0]?.mode === 'router' && { mode: 'router' }), additions: false, nodes }
}

function customNodeSettings(vpn: RunningVpn, vpns: RunningVpns, over: string, lab: Lab): Json {
  const matchesLab = (ips: readonly string[], network: string) => {
    const addresses = lab.hosts[vpn.host.name]?.addresses[network]?.addresses ?? []
    return isDeepStrictEqual(ips.toSorted(), addresses.map(({ ip }) => ip).toSorted())
  }
  const withHostFile = [vpn, ...vpns].find(({ peers }) => peers[vpn.name] !== undefined)
  const hostFile = parseTincVariables(withHostFile?.peers[vpn.name] ?? '')
  const subnets = tincVariableValues(hostFile, 'Subnet').map((subnet) => subnet.replace(/\/(?:32|128)$/, ''))
  const isGenerated: Record<string, boolean> = {
    // quorate writes the port to every hosts file, unless tinc.conf sets it.
    Port: tincVariableValues(vpn.conf, 'Port').length === 0,
    Address: matchesLab(tincVariableValues(hostFile, 'Address'), over),
    Subnet: vpns[0]?.mode === 'router' && matchesLab(subnets, vpn.network),
  }
  const options = hostFile.flatMap((variable) => {
    const name = tincHostVariables.find((known) => known.toLowerCase() === variable.name.toLowerCase())
    return name === undefined || isGenerated[name] ? [] : [`${name} = ${variable.value}`]
  })
  return omitUndefined({
    name: vpn.name === hostNameToTincName(vpn.host.name) ? undefined : vpn.name,
    connect: setDifference(tincVariableValues(vpn.conf, 'ConnectTo'), [vpn.name]),
    options: unlessEmpty(unique(options)),
  })
}

function readPrivateKey(vpn: RunningVpn): readonly ImportedSecret[] {
  const at = vpn.location('rsa_key.priv', 1)
  const value = vpn.host.files[at.path]?.text
  return value === undefined ? [] : [{ id: tincKeySecretId(vpn.network, vpn.host.name), value, at }]
}

function skippedVpnRemarks(vpn: RunningVpn): readonly ImportRemark[] {
  const reason = findSkipReason(vpn)
  const at = vpn.location('tinc.conf', variableLine(vpn.conf, 'Mode'))
  return reason === null ? [] : [{ at, message: `the VPN "${vpn.network}" was not imported, because ${reason}` }]
}

function unsupportedSettingRemarks(vpn: RunningVpn): readonly ImportRemark[] {
  const remarks = vpn.conf.filter(isUnsupportedVariable).map(({ name, line }) => ({
    at: vpn.location('tinc.conf', line),
    message: `quorate does not support "${name}" in the VPN "${vpn.network}", or not with this value`,
  }))
  const message = `quorate does not support this line of tinc-up in the VPN "${vpn.network}"`
  for (const line of readUpScript(vpn).unknownLines) remarks.push({ at: vpn.location('tinc-up', line), message })
  return remarks
}

function isUnsupportedVariable({ name, value }: TincConfigVariable): boolean {
  const generated: Record<string, RegExp> = { connectto: /./, mode: /^(?:switch|router)$/i, name: /./, port: /^\d+$/ }
  const isOption = allConfVariables.some((option) => option.toLowerCase() === name.toLowerCase())
  return !isOption && generated[name.toLowerCase()]?.test(value) !== true
}

function variableLine(all: readonly TincConfigVariable[], name: string): number {
  return all.find((variable) => variable.name.toLowerCase() === name.toLowerCase())?.line ?? 0
}
