/** Reads keepalived.conf from running hosts into lab/services/keepalived.yaml. */
import { findBracedConfigSections, type BracedConfigStatement } from '../shared/formats/parse-braced-config.ts'
import {
  reconcileObservedValues,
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
import { isIpAddress, subnetPrefixLength, findContainingSubnet, isIpAddressOrCidr } from '../shared/network/subnet.ts'
import { unique, unlessEmpty, omitUndefined } from '../shared/collections.ts'
import { normalizeKeepalivedConf } from '../shared/formats/normalize-keepalived.ts'
import type { Network } from '../shared/model/lab.ts'
import {
  matchVrrpInstancesToRouters,
  findKeyword,
  parseKeepalivedConf,
  readVrrpInstances,
  readVirtualAddresses,
  type ImportedVrrpInstance,
  type KeepalivedBlock,
} from './parse-conf.ts'
import { vrrpPasswordSecretId, keepalivedConfPath, waitScriptPath } from './settings.ts'

type Instances = readonly ImportedVrrpInstance[]

type SecretTest = (text: string) => boolean

type LabValues = Readonly<Record<string, Json>>

export const keepalivedImportReader: ImportReader = {
  paths: [keepalivedConfPath, waitScriptPath],
  facts: readFacts,
  service: readService,
}

function readFacts(hosts: readonly RunningHost[]): readonly ImportFact[] {
  const vipFacts = matchVrrpInstancesToRouters(hosts).flatMap(({ at, router, addresses, interface: name }) =>
    addresses.map((address): ImportFact => ({ at, kind: 'moving', interface: name, address, name: router })),
  )
  return [...hosts.flatMap(readInterfaces), ...vipFacts]
}

/**
 * Finds the routers' interfaces that are not in /etc/network/interfaces, such as those set up by NetworkManager, netplan
 * or systemd-networkd. If the kernel reports no addresses for one, keepalived's source address is used.
 */
function readInterfaces(host: RunningHost): readonly ImportFact[] {
  const facts: ImportFact[] = []
  for (const [nic, instances] of Map.groupBy(readVrrpInstances(host), (instance) => instance.interface)) {
    if (nic === '' || isInInterfacesFile(host, nic)) continue
    const vips = instances.flatMap(({ addresses }) => addresses)
    const reported = (host.standing ?? []).filter((entry) => entry.interface === nic).map(({ address }) => address)
    const own = reported.filter((address) => !vips.includes(address.split('/')[0] ?? ''))
    const addresses = unlessEmpty(own) ?? unique(instances.flatMap(sourceAddressWithPrefix))
    if (addresses.length === 0) continue
    facts.push({ at: instances[0]!.at, kind: 'link', interface: nic, ports: null, addresses, gateways: [], mtu: null })
  }
  return facts
}

function isInInterfacesFile({ files }: RunningHost, nic: string): boolean {
  const texts = Object.entries(files).filter(([path]) => path.startsWith('/etc/network/interfaces'))
  const lines = texts.flatMap(([, { text }]) => text.split('\n'))
  return lines.some((line) => /^\s*iface\s+(\S+)/.exec(line)?.[1]?.split(':')[0] === nic)
}

/** Returns "unicast_src_ip" with the prefix length of a virtual IP in the same subnet. */
function sourceAddressWithPrefix({ statements }: ImportedVrrpInstance): readonly string[] {
  const source = findKeyword(statements, 'unicast_src_ip')?.text ?? ''
  const vips = readVirtualAddresses(statements)
  const subnets = vips.filter((address) => /\/(?!32$|128$)\d+$/.test(address) && isIpAddressOrCidr(address))
  const subnet = isIpAddress(source) ? findContainingSubnet(source, subnets) : null
  return subnet === null ? [] : [`${source}/${subnet.split('/')[1]}`]
}

function readService(
  hosts: readonly RunningHost[],
  lab: Lab,
  _isValid: unknown,
  maySecret: SecretTest,
): ImportedService {
  const disagreements: ImportConflict[] = []
  const members = hosts.filter(({ name, files }) => lab.hosts[name] !== undefined && keepalivedConfPath in files)
  const isHandWritten = members.length > 0 && members.every(isImportableKeepalivedConf)
  const remarks = hosts.flatMap((host) =>
    isHandWritten ? secretRemarks(host, maySecret) : unsupportedStatementRemarks(host, members),
  )
  const all = matchVrrpInstancesToRouters(hosts).filter(({ host }) => lab.hosts[host] !== undefined)
  const routers: Record<string, Json> = {}
  for (const name of unique(all.map(({ router }) => router)).toSorted()) {
    const instances = all.filter(({ router }) => router === name)
    const base = readRouter(name, instances, lab, disagreements)
    const message = `"${name}" has no address in any of the lab's networks`
    if (base === null) remarks.push(...instances.map(({ at }) => ({ at, message })))
    else routers[name] = { ...base, ...(isHandWritten && customRouterSettings(name, instances, maySecret)) }
  }
  const globals = isHandWritten && customGlobalSettings(members, maySecret)
  const service = Object.keys(routers).length === 0 ? null : { ...globals, routers }
  return { service, secrets: all.flatMap(readPasswords), remarks, disagreements }
}

function readRouter(name: string, instances: Instances, lab: Lab, disagreements: ImportConflict[]): LabValues | null {
  const ips = instances.flatMap(({ addresses }) => addresses)
  const vipSets = Object.values(lab.networks).flatMap((network) => [
    { network, address: undefined, vips: network.router },
    ...Object.entries(network.virtual ?? {}).map(([address, vips]) => ({ network, address, vips })),
  ])
  const vipSet = vipSets.find(({ vips }) => vips.some((ip) => ips.includes(ip)))
  if (vipSet === undefined) return null
  const readNumber = (keyword: string, fallback: string) => {
    const claims = instances.map(({ statements, at }) => {
      const found = findKeyword(statements, keyword)
      return { at: { ...at, line: found?.line ?? at.line }, value: found?.text ?? fallback }
    })
    return Number(reconcileObservedValues(`"${keyword}" of the router "${name}"`, claims, disagreements))
  }
  const interval = readNumber('advert_int', '1')
  const missed = readNumber('down_timer_adverts', '3')
  const guestInterface = instances.find(({ host }) => lab.hosts[host]?.kind === 'guest')?.interface
  // 100 is keepalived's default priority.
  const readPriority = (statements: KeepalivedBlock) => Number(findKeyword(statements, 'priority')?.text ?? 100)
  return omitUndefined({
    network: vipSet.network.name,
    address: vipSet.address,
    prefix: customPrefixLength(instances, vipSet.network),
    interface: guestInterface === 'eth0' ? undefined : guestInterface,
    id: readNumber('virtual_router_id', '51'),
    interval: interval === 1 ? undefined : interval,
    missed: missed === 3 ? undefined : missed,
    preempt: instances.some(({ statements }) => findKeyword(statements, 'nopreempt')) ? false : undefined,
    password: instances.flatMap(readPasswords).length > 0 ? true : undefined,
    priorities: Object.fromEntries(instances.map(({ host, statements }) => [host, readPriority(statements)])),
  })
}

/** Returns the prefix length that all virtual IPs share, unless it equals those of their subnets. */
function customPrefixLength(instances: Instances, { subnets }: Network): number | undefined {
  const prefixes: number[] = []
  let isUsual = true
  for (const address of instances.flatMap(({ statements }) => readVirtualAddresses(statements))) {
    const [ip = '', prefix = ip.includes(':') ? 128 : 32] = address.split('/')
    const subnet = isIpAddress(ip) ? findContainingSubnet(ip, subnets) : null
    if (subnet === null) continue
    prefixes.push(Number(prefix))
    isUsual &&= Number(prefix) === subnetPrefixLength(subnet)
  }
  return !isUsual && prefixes.every((prefix) => prefix === prefixes[0]) ? prefixes[0] : undefined
}

function readPasswords({ router, statements, at }: ImportedVrrpInstance): readonly ImportedSecret[] {
  return findBracedConfigSections(statements, 'authentication').flatMap(({ body }) => {
    const found = findKeyword(body, 'auth_pass')
    if (found === undefined) return []
    return [{ id: vrrpPasswordSecretId(router), value: found.text, at: { ...at, line: found.line } }]
  })
}

/** Keywords that the rendered file also contains or that follow from the lab, by block. */
const knownKeywords: Readonly<Record<string, readonly string[] | 'anything'>> = {
  authentication: ['auth_type', 'auth_pass'],
  global_defs: ['router_id', 'enable_script_security', 'script_user'],
  track_script: 'anything',
  unicast_peer: 'anything',
  virtual_ipaddress: 'anything',
  vrrp_instance: [
    'advert_int',
    'down_timer_adverts',
    'garp_master_refresh',
    'interface',
    'nopreempt',
    'priority',
    'state',
    'unicast_src_ip',
    'version',
    'virtual_router_id',
  ],
}

function unsupportedStatementRemarks(host: RunningHost, members: readonly RunningHost[]): readonly ImportRemark[] {
  const unreadable = [host, ...members].find((each) => !hasKnownStructure(each))
  const reason =
    unreadable === undefined
      ? 'the lab has no key for it, and copies options only from hand-written files'
      : `the file on ${unreadable.name} has syntax that quorate cannot compare, such as a backslash, an include or a repeated key`
  const statements = parseKeepalivedConf(host)
  const first = findBracedConfigSections(statements, 'vrrp_instance')[0]?.line ?? Infinity
  return unknownStatements(statements, []).map(({ text, line }) => {
    const isLate = text.startsWith('vrrp_script ') && line > first
    const message = isLate
      ? `"${text}" is defined after a vrrp_instance, so keepalived (2.2.7) does not find it: move it above the first vrrp_instance`
      : `the keepalived option "${text.split(' ')[0]}" was not imported, because ${reason}`
    return { at: { host: host.name, path: keepalivedConfPath, line }, message }
  })
}

function unknownStatements(statements: KeepalivedBlock, keywords: readonly string[]): KeepalivedBlock {
  return statements.flatMap((statement) => {
    const keyword = statement.text.split(' ')[0] ?? ''
    if (statement.body === null) return keywords.includes(keyword) ? [] : [statement]
    const inside = Object.hasOwn(knownKeywords, keyword) ? knownKeywords[keyword] : undefined
    if (inside === undefined) return [statement]
    return inside === 'anything' ? [] : unknownStatements(statement.body, inside)
  })
}

/** Whether the file's lines can be copied into the lab. The file must be hand-written, and have a known structure. */
function isImportableKeepalivedConf(host: RunningHost): boolean {
  return !isGeneratedByQuorate(host.name, parseKeepalivedConf(host)) && hasKnownStructure(host)
}

function hasKnownStructure(host: RunningHost): boolean {
  return normalizeKeepalivedConf(host.files[keepalivedConfPath]?.text ?? '') !== null
}

function secretRemarks(host: RunningHost, maySecret: SecretTest): readonly ImportRemark[] {
  const statements = parseKeepalivedConf(host)
  const copied = statements.flatMap((each) => (isInstance(each) ? customStatements(each.body ?? []) : [each]))
  const findSecrets = (block: KeepalivedBlock): KeepalivedBlock =>
    block.flatMap((each) => (maySecret(each.text) ? [each] : findSecrets(each.body ?? [])))
  const message = 'this line was not imported, because it may contain a secret'
  return findSecrets(copied).map(({ line }) => ({ at: { host: host.name, path: keepalivedConfPath, line }, message }))
}

/** Recognizes the lines that quorate's template always writes. */
function isGeneratedByQuorate(host: string, statements: KeepalivedBlock): boolean {
  const globals = statements.find(({ text }) => text === 'global_defs')?.body?.map(({ text }) => text) ?? []
  const generated = [`router_id ${host}`, 'enable_script_security', 'script_user root']
  const isUnicast = ({ body }: BracedConfigStatement) =>
    ['unicast_src_ip', 'garp_master_refresh'].every((keyword) => findKeyword(body ?? [], keyword) !== undefined)
  return generated.every((line) => globals.includes(line)) && statements.filter(isInstance).every(isUnicast)
}

/** With "additions: false", the lab renders a file that is equivalent to the hand-written one. */
function customGlobalSettings(hosts: readonly RunningHost[], maySecret: SecretTest): LabValues {
  const listGlobals = (host: RunningHost) => parseKeepalivedConf(host).filter((statement) => !isInstance(statement))
  const options = customOptions(hosts.map((host) => [host.name, flattenBlock(listGlobals(host), maySecret)]))
  return { additions: false, ...options }
}

function customRouterSettings(name: string, instances: Instances, maySecret: SecretTest): LabValues {
  const instance = instances[0]?.instanceName ?? name
  const listLines = (statements: KeepalivedBlock) => flattenBlock(customStatements(statements), maySecret)
  const options = customOptions(instances.map(({ host, statements }) => [host, listLines(statements)]))
  return { ...(instance !== name && { instance }), ...options }
}

function customOptions(linesByHost: readonly [string, readonly string[]][]): LabValues {
  const entries = linesByHost.filter(([, lines]) => lines.length > 0)
  return entries.length === 0 ? {} : { options: Object.fromEntries(entries) }
}

function isInstance({ text, body }: BracedConfigStatement): boolean {
  return body !== null && text.startsWith('vrrp_instance ')
}

/** Returns the statements of an instance that quorate does not generate from the lab. */
function customStatements(body: KeepalivedBlock): KeepalivedBlock {
  return body.filter(({ text }) => !generatedStatement.test(text))
}

const generatedStatement =
  /^(?:(?:interface|virtual_router_id|priority|advert_int|down_timer_adverts|nopreempt|authentication|virtual_ipaddress)(?: .*)?|version 2|state (?!MASTER$).*)$/

/** Leaves out each statement that may contain a secret. */
function flattenBlock(block: KeepalivedBlock, maySecret: SecretTest): readonly string[] {
  return block
    .filter(({ text }) => !maySecret(text))
    .flatMap(({ text, body }) => (body === null ? [text] : [`${text} {`, ...flattenBlock(body, maySecret), '}']))
}
