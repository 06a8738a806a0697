/** Reads the tinc VPNs of running hosts into lab/services/tinc.yaml. */
import { createHash } from 'node:crypto'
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
} from '../renderer.ts'
import {
  extractTincPublicKey,
  tincVariableValues,
  parseTincVariables,
  type TincConfigVariable,
} from '../shared/formats/parse-tinc-conf.ts'
import { parseTincUpScript } from '../shared/formats/parse-tinc-up.ts'
import { unique } from '../shared/collections.ts'
import { tincKeySecretId } from './key-change.ts'
import { isHandWrittenTincVpn, importHandWrittenTincNetwork, extractTincConfOptions } from './read-custom-conf.ts'
import {
  readTincVpnsFromHost,
  importableTincVpns,
  tincVpnImportSkipReason,
  type TincVpnFoundOnHost,
} from './running-vpns.ts'
import { extraHandWrittenTincVariables, allowedTincConfVariables } from './variables.ts'

export const tincImportReader: ImportReader = {
  paths: ['tinc.conf', 'tinc-up', 'tinc-down', 'host-up', 'host-down', 'rsa_key.priv', 'hosts/*'].map(
    (path) => `/etc/tinc/*/${path}`,
  ),
  facts: (hosts) => hosts.flatMap((host) => importableTincVpns(host).map((vpn) => attachmentFact(host, vpn))),
  service: readService,
}

function attachmentFact(host: RunningHost, vpn: TincVpnFoundOnHost): ImportFact {
  const name = tincVariableValues(vpn.conf, 'Interface')[0] ?? vpn.network
  const { addresses, bridge, mtu } = parseTincUpScript(host.files[vpn.location('tinc-up', 0).path]?.text ?? '', name)
  const at = vpn.location('tinc-up', 0)
  return { at, kind: 'carried', network: vpn.network, carrier: 'tinc', interface: name, bridge, addresses, mtu }
}

function readService(hosts: readonly RunningHost[], lab: Lab): ImportedService {
  const disagreements: ImportConflict[] = []
  const isMember = ({ host, network }: TincVpnFoundOnHost) => lab.hosts[host]?.addresses[network] !== undefined
  const vpns = hosts.flatMap(importableTincVpns).filter(isMember)
  const names = unique(vpns.map(({ network }) => network)).toSorted()
  const networks = names.map((name) => {
    const own = vpns.filter(({ network }) => network === name)
    return { name, ...readNetwork(name, own, lab, disagreements) }
  })
  const over = networks[0]?.over ?? lab.management.network
  const entries = networks.map(({ name, port, options, over: vpnOver, own }): readonly [string, Json] => [
    name,
    {
      port,
      ...(vpnOver === over ? {} : { over: vpnOver }),
      ...own,
      ...(Object.keys(options).length === 0 ? {} : { options }),
    },
  ])
  return {
    service: entries.length === 0 ? null : { over, networks: Object.fromEntries(entries) },
    secrets: vpns.flatMap((vpn) => readPrivateKey(hosts, vpn)),
    remarks: [...hosts.flatMap(skippedVpnRemarks), ...vpns.flatMap((vpn) => unsupportedSettingRemarks(hosts, vpn))],
    disagreements,
  }
}

function readNetwork(name: string, vpns: readonly TincVpnFoundOnHost[], lab: Lab, disagreements: ImportConflict[]) {
  const ports = vpns.flatMap((vpn): readonly ObservedValue<number>[] => {
    const hostFileVariables = parseTincVariables(vpn.peers[vpn.name] ?? '')
    const port = Number(
      tincVariableValues(vpn.conf, 'Port')[0] ?? tincVariableValues(hostFileVariables, 'Port')[0] ?? 655,
    )
    return Number.isInteger(port)
      ? [{ at: vpn.location(`hosts/${vpn.name}`, variableLine(hostFileVariables, 'Port')), value: port }]
      : []
  })
  const isHandWritten = isHandWrittenTincVpn(vpns)
  const options = [...allowedTincConfVariables, ...(isHandWritten ? extraHandWrittenTincVariables : [])].flatMap(
    (option): readonly (readonly [string, string])[] => {
      const claims = vpns.map((vpn) => ({
        at: vpn.location('tinc.conf', variableLine(vpn.conf, option)),
        value: extractTincConfOptions(name, vpn)[option] ?? null,
      }))
      const value = reconcileObservedValues(`${option} of the VPN "${name}"`, claims, disagreements) ?? null
      return value === null || (!isHandWritten && generatedOptions[option] === value) ? [] : [[option, value]]
    },
  )
  const peers = unique(vpns.flatMap((vpn) => Object.keys(vpn.peers))).toSorted()
  for (const peer of peers) compareHostFiles(name, peer, vpns, disagreements)
  const over = findUnderlay(vpns, lab)
  return {
    port: reconcileObservedValues(`the port of the VPN "${name}"`, ports, disagreements) ?? 655,
    over,
    own: isHandWritten ? importHandWrittenTincNetwork(vpns, over, lab) : {},
    options: Object.fromEntries(options),
  }
}

/** The values that quorate sets on every VPN by default. */
const generatedOptions: Readonly<Record<string, string>> = { MaxTimeout: '10', KeyExpire: '15' }

/** Checks that all hosts have the same key and address for a peer. The peer's own copy takes precedence. */
function compareHostFiles(
  network: string,
  peer: string,
  vpns: readonly TincVpnFoundOnHost[],
  disagreements: ImportConflict[],
): void {
  const withHostFile = vpns
    .filter(({ peers }) => peers[peer] !== undefined)
    .toSorted((a, b) => Number(b.name === peer) - Number(a.name === peer))
  const claims = (value: (text: string) => string | null) =>
    withHostFile.map((vpn) => ({ at: vpn.location(`hosts/${peer}`, 0), value: value(vpn.peers[peer] ?? '') }))
  reconcileObservedValues(`the key of "${peer}" in the VPN "${network}"`, claims(keyFingerprint), disagreements)
  const addresses = claims((text) => tincVariableValues(parseTincVariables(text), 'Address').join(', ') || null)
  reconcileObservedValues(`the address of "${peer}" in the VPN "${network}"`, addresses, disagreements)
}

function keyFingerprint(text: string): string | null {
  const key = extractTincPublicKey(text)
  return key === null ? null : `SHA256:${createHash('sha256').update(Buffer.from(key, 'base64')).digest('base64url')}`
}

/** Returns the network whose addresses the nodes use to reach each other. */
function findUnderlay(vpns: readonly TincVpnFoundOnHost[], lab: Lab): string {
  const peerAddresses = new Set(
    vpns.flatMap(({ peers }) =>
      Object.values(peers).flatMap((text) => tincVariableValues(parseTincVariables(text), 'Address')),
    ),
  )
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  const found = attachments.find(({ network, addresses }) => {
    return lab.networks[network]?.carrier === 'physical' && addresses.some(({ ip }) => peerAddresses.has(ip))
  })
  return found?.network ?? lab.management.network
}

function readPrivateKey(hosts: readonly RunningHost[], vpn: TincVpnFoundOnHost): readonly ImportedSecret[] {
  const at = vpn.location('rsa_key.priv', 1)
  const value = hosts.find(({ name }) => name === vpn.host)?.files[at.path]?.text
  return value === undefined ? [] : [{ id: tincKeySecretId(vpn.network, vpn.host), value, at }]
}

function skippedVpnRemarks(host: RunningHost): readonly ImportRemark[] {
  return readTincVpnsFromHost(host).flatMap((vpn) => {
    const message = tincVpnImportSkipReason(host, vpn)
    return message === null ? [] : [{ at: vpn.location('tinc.conf', variableLine(vpn.conf, 'Mode')), message }]
  })
}

function unsupportedSettingRemarks(hosts: readonly RunningHost[], vpn: TincVpnFoundOnHost): readonly ImportRemark[] {
  const text = hosts.find(({ name }) => name === vpn.host)?.files[vpn.location('tinc-up', 0).path]?.text ?? ''
  const up = parseTincUpScript(text, tincVariableValues(vpn.conf, 'Interface')[0] ?? vpn.network)
  return [
    ...vpn.conf.filter(isUnsupportedVariable).map(({ name, line }) => {
      const message = `quorate does not support "${name}" in the VPN "${vpn.network}", or not with this value`
      return { at: vpn.location('tinc.conf', line), message }
    }),
    ...up.unknownLines.map((line) => {
      const message = `quorate does not support this line of tinc-up in the VPN "${vpn.network}"`
      return { at: vpn.location('tinc-up', line), message }
    }),
  ]
}

function isUnsupportedVariable({ name, value }: TincConfigVariable): boolean {
  const generated: Readonly<Record<string, RegExp>> = {
    connectto: /./,
    mode: /^(?:switch|router)$/i,
    name: /./,
    port: /^\d+$/,
  }
  const isOption = [...allowedTincConfVariables, ...extraHandWrittenTincVariables].some(
    (option) => option.toLowerCase() === name.toLowerCase(),
  )
  return !isOption && generated[name.toLowerCase()]?.test(value) !== true
}

function variableLine(all: readonly TincConfigVariable[], name: string): number {
  return all.find((variable) => variable.name.toLowerCase() === name.toLowerCase())?.line ?? 0
}
