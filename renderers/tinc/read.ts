/** VPNs of running hosts → lab/services/tinc.yaml. */
import { createHash } from 'node:crypto'
import {
  agreed,
  type Claim,
  type Disagreement,
  type Fact,
  type FoundSecret,
  type Json,
  type Lab,
  type Reader,
  type ReadService,
  type Remark,
  type RunningHost,
} from '../renderer.ts'
import { keyIn, valuesOf, variablesIn, type Variable } from '../shared/formats/tinc-conf.ts'
import { keyId } from './key-change.ts'
import { isByHand, ownNetwork, ownOptions } from './read-own.ts'
import { foldersOn, vpnsOn, whyNot, type RunningVpn } from './running.ts'
import { upIn } from '../shared/formats/tinc-script.ts'
import { ownVariables, variables } from './variables.ts'

export const reader: Reader = {
  paths: ['tinc.conf', 'tinc-up', 'tinc-down', 'host-up', 'host-down', 'rsa_key.priv', 'hosts/*'].map(
    (path) => `/etc/tinc/*/${path}`,
  ),
  facts: (hosts) => hosts.flatMap((host) => vpnsOn(host).map((vpn) => attachmentOf(host, vpn))),
  service,
}

function attachmentOf(host: RunningHost, vpn: RunningVpn): Fact {
  const name = valuesOf(vpn.conf, 'Interface')[0] ?? vpn.network
  const { addresses, bridge, mtu } = upIn(host.files[vpn.spot('tinc-up', 0).path]?.text ?? '', name)
  const at = vpn.spot('tinc-up', 0)
  return { at, kind: 'carried', network: vpn.network, carrier: 'tinc', interface: name, bridge, addresses, mtu }
}

function service(hosts: readonly RunningHost[], lab: Lab): ReadService {
  const disagreements: Disagreement[] = []
  const isMember = ({ host, network }: RunningVpn) => lab.hosts[host]?.addresses[network] !== undefined
  const vpns = hosts.flatMap(vpnsOn).filter(isMember)
  const names = [...new Set(vpns.map(({ network }) => network))].toSorted()
  const networks = names.map((name) => {
    const own = vpns.filter(({ network }) => network === name)
    return { name, ...networkOf(name, own, lab, disagreements) }
  })
  const over = networks[0]?.over ?? lab.management.network
  const entries = networks.map(({ name, port, options, over: mine, own }): readonly [string, Json] => [
    name,
    {
      port,
      ...(mine === over ? {} : { over: mine }),
      ...own,
      ...(Object.keys(options).length === 0 ? {} : { options }),
    },
  ])
  return {
    service: entries.length === 0 ? null : { over, networks: Object.fromEntries(entries) },
    secrets: vpns.flatMap((vpn) => secretOf(hosts, vpn)),
    remarks: [...hosts.flatMap(leftOut), ...vpns.flatMap((vpn) => remarksOn(hosts, vpn))],
    disagreements,
  }
}

function networkOf(name: string, vpns: readonly RunningVpn[], lab: Lab, disagreements: Disagreement[]) {
  const ports = vpns.flatMap((vpn): readonly Claim<number>[] => {
    const own = variablesIn(vpn.peers[vpn.name] ?? '')
    const port = Number(valuesOf(vpn.conf, 'Port')[0] ?? valuesOf(own, 'Port')[0] ?? 655)
    return Number.isInteger(port) ? [{ at: vpn.spot(`hosts/${vpn.name}`, lineOf(own, 'Port')), value: port }] : []
  })
  const isOwn = isByHand(vpns)
  const set = [...variables, ...(isOwn ? ownVariables : [])].flatMap(
    (option): readonly (readonly [string, string])[] => {
      const claims = vpns.map((vpn) => ({
        at: vpn.spot('tinc.conf', lineOf(vpn.conf, option)),
        value: ownOptions(name, vpn)[option] ?? null,
      }))
      const value = agreed(`${option} of the VPN "${name}"`, claims, disagreements) ?? null
      return value === null || (!isOwn && usual[option] === value) ? [] : [[option, value]]
    },
  )
  const peers = [...new Set(vpns.flatMap((vpn) => Object.keys(vpn.peers)))].toSorted()
  for (const peer of peers) compare(name, peer, vpns, disagreements)
  const over = carrierOf(vpns, lab)
  return {
    port: agreed(`the port of the VPN "${name}"`, ports, disagreements) ?? 655,
    over,
    own: isOwn ? ownNetwork(vpns, over, lab) : {},
    options: Object.fromEntries(set),
  }
}

/** What every VPN of a lab is set to. */
const usual: Readonly<Record<string, string>> = { MaxTimeout: '10', KeyExpire: '15' }

/** All hosts should know a peer by the same key, and where it is; its own word comes first. */
function compare(network: string, peer: string, vpns: readonly RunningVpn[], disagreements: Disagreement[]): void {
  const knowing = vpns
    .filter(({ peers }) => peers[peer] !== undefined)
    .toSorted((a, b) => Number(b.name === peer) - Number(a.name === peer))
  const claims = (value: (text: string) => string | null) =>
    knowing.map((vpn) => ({ at: vpn.spot(`hosts/${peer}`, 0), value: value(vpn.peers[peer] ?? '') }))
  agreed(`the key of "${peer}" in the VPN "${network}"`, claims(fingerprintIn), disagreements)
  const addresses = claims((text) => valuesOf(variablesIn(text), 'Address').join(', ') || null)
  agreed(`the address of "${peer}" in the VPN "${network}"`, addresses, disagreements)
}

function fingerprintIn(text: string): string | null {
  const key = keyIn(text)
  return key === null ? null : `SHA256:${createHash('sha256').update(Buffer.from(key, 'base64')).digest('base64url')}`
}

/** The network by whose addresses the nodes know each other. */
function carrierOf(vpns: readonly RunningVpn[], lab: Lab): string {
  const known = new Set(
    vpns.flatMap(({ peers }) => Object.values(peers).flatMap((text) => valuesOf(variablesIn(text), 'Address'))),
  )
  const attachments = Object.values(lab.hosts).flatMap(({ addresses }) => Object.values(addresses))
  const found = attachments.find(({ network, addresses }) => {
    return lab.networks[network]?.carrier === 'physical' && addresses.some(({ ip }) => known.has(ip))
  })
  return found?.network ?? lab.management.network
}

function secretOf(hosts: readonly RunningHost[], vpn: RunningVpn): readonly FoundSecret[] {
  const at = vpn.spot('rsa_key.priv', 1)
  const value = hosts.find(({ name }) => name === vpn.host)?.files[at.path]?.text
  return value === undefined ? [] : [{ id: keyId(vpn.network, vpn.host), value, at }]
}

function leftOut(host: RunningHost): readonly Remark[] {
  return foldersOn(host).flatMap((vpn) => {
    const message = whyNot(host, vpn)
    return message === null ? [] : [{ at: vpn.spot('tinc.conf', lineOf(vpn.conf, 'Mode')), message }]
  })
}

function remarksOn(hosts: readonly RunningHost[], vpn: RunningVpn): readonly Remark[] {
  const text = hosts.find(({ name }) => name === vpn.host)?.files[vpn.spot('tinc-up', 0).path]?.text ?? ''
  const up = upIn(text, valuesOf(vpn.conf, 'Interface')[0] ?? vpn.network)
  return [
    ...vpn.conf.filter(isUnknown).map(({ name, line }) => {
      const message = `a lab has no setting for "${name}" of the VPN "${vpn.network}", or not for this value`
      return { at: vpn.spot('tinc.conf', line), message }
    }),
    ...up.others.map((line) => {
      const message = `a lab has no setting for what this line of tinc-up does in the VPN "${vpn.network}"`
      return { at: vpn.spot('tinc-up', line), message }
    }),
  ]
}

function isUnknown({ name, value }: Variable): boolean {
  const written: Readonly<Record<string, RegExp>> = {
    connectto: /./,
    mode: /^(?:switch|router)$/i,
    name: /./,
    port: /^\d+$/,
  }
  const isOption = [...variables, ...ownVariables].some((option) => option.toLowerCase() === name.toLowerCase())
  return !isOption && written[name.toLowerCase()]?.test(value) !== true
}

function lineOf(all: readonly Variable[], name: string): number {
  return all.find((one) => one.name.toLowerCase() === name.toLowerCase())?.line ?? 0
}
