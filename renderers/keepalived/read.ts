/** Reads keepalived.conf from running hosts into lab/services/keepalived.yaml. */
import { findBracedConfigSections, type BracedConfigStatement } from '../shared/formats/parse-braced-config.ts'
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
import { isIpAddress, subnetPrefixLength, findContainingSubnet } from '../shared/network/subnet.ts'
import { unique } from '../shared/collections.ts'
import { importVrrpInterfaceAddresses } from './read-interfaces.ts'
import {
  isImportableKeepalivedConf,
  linesOutsideVrrpInstances,
  importHandWrittenVrrpSettings,
} from './read-custom-conf.ts'
import { matchVrrpInstancesToRouters } from './read-routers.ts'
import { findKeepalivedKeywordValue, parseKeepalivedConf, type ImportedVrrpInstance } from './parse-conf.ts'
import { vrrpPasswordSecretId, keepalivedConfPath, vrrpWaitForPeersScriptPath } from './settings.ts'

export const keepalivedImportReader: ImportReader = {
  paths: [keepalivedConfPath, vrrpWaitForPeersScriptPath],
  facts: readFacts,
  service: readService,
}

function readFacts(hosts: readonly RunningHost[]): readonly ImportFact[] {
  const vipFacts = matchVrrpInstancesToRouters(hosts).flatMap(({ at, router, addresses, interface: name }) =>
    addresses.map((address): ImportFact => ({ at, kind: 'moving', interface: name, address, name: router })),
  )
  return [...hosts.flatMap(importVrrpInterfaceAddresses), ...vipFacts]
}

function readService(
  hosts: readonly RunningHost[],
  lab: Lab,
  isLegal: (service: Json) => boolean,
  maySecret: (text: string) => boolean,
): ImportedService {
  const disagreements: ImportConflict[] = []
  const routerHosts = hosts.filter(
    ({ name, files }) => lab.hosts[name] !== undefined && files[keepalivedConfPath] !== undefined,
  )
  const isHandWritten =
    routerHosts.length > 0 && routerHosts.every((host) => isImportableKeepalivedConf(host, maySecret))
  const remarks = isHandWritten ? [] : hosts.flatMap(unsupportedStatementRemarks)
  const instances = matchVrrpInstancesToRouters(hosts).filter(({ host }) => lab.hosts[host] !== undefined)
  const names = unique(instances.map(({ router }) => router)).toSorted()
  const routers = names.flatMap((name): readonly (readonly [string, Json])[] => {
    const routerInstances = instances.filter(({ router }) => router === name)
    const base = readRouter(name, routerInstances, lab, disagreements)
    const router =
      base === null || !isHandWritten ? base : { ...base, ...importHandWrittenVrrpSettings(routerInstances, name) }
    if (router !== null && isLegal({ routers: { [name]: router } })) return [[name, router]]
    const reason =
      router === null ? "has no address in any of the lab's networks" : 'uses a value that quorate does not support'
    remarks.push(...routerInstances.map(({ at }) => ({ at, message: `"${name}" ${reason}` })))
    return []
  })
  return {
    service:
      routers.length === 0
        ? null
        : { ...(isHandWritten ? customGlobalSettings(routerHosts) : {}), routers: Object.fromEntries(routers) },
    secrets: instances.flatMap(readPasswords),
    remarks,
    disagreements,
  }
}

/** Returns the service-wide lab settings for hand-written configuration files. */
function customGlobalSettings(hosts: readonly RunningHost[]): Readonly<Record<string, Json>> {
  const lines = hosts.map(
    ({ name, files }) =>
      [name, linesOutsideVrrpInstances(parseKeepalivedConf(files[keepalivedConfPath]?.text))] as const,
  )
  const options = Object.fromEntries(lines.filter(([, hostLines]) => hostLines.length > 0))
  return { additions: false, ...(Object.keys(options).length === 0 ? {} : { options }) }
}

function readRouter(
  name: string,
  instances: readonly ImportedVrrpInstance[],
  lab: Lab,
  disagreements: ImportConflict[],
): Readonly<Record<string, Json>> | null {
  const ips = instances.flatMap(({ addresses }) => addresses)
  const vipSets = Object.values(lab.networks).flatMap(({ name: network, router, virtual = {} }) => [
    { network, address: null, ips: router },
    ...Object.entries(virtual).map(([address, vips]) => ({ network, address, ips: vips })),
  ])
  const vipSet = vipSets.find((one) => one.ips.some((ip) => ips.includes(ip)))
  if (vipSet === undefined) return null
  const one = (keyword: string, fallback: string | null) => {
    const claims = instances.map(({ statements, at }): ObservedValue<string | null> => {
      const found = findKeepalivedKeywordValue(statements, keyword)
      return { at: { ...at, line: found?.line ?? at.line }, value: found?.text ?? fallback }
    })
    return reconcileObservedValues(`"${keyword}" of the router "${name}"`, claims, disagreements) ?? fallback
  }
  const interval = Number(one('advert_int', '1'))
  const missed = Number(one('down_timer_adverts', '3'))
  const guestInterface = instances.find(({ host }) => lab.hosts[host]?.kind === 'guest')?.interface ?? 'eth0'
  const prefix = customPrefixLength(instances, lab.networks[vipSet.network]?.subnets ?? [])
  const priorities = instances.map(({ host, statements }) => [host, readPriority(statements)] as const)
  return {
    network: vipSet.network,
    ...(vipSet.address === null ? {} : { address: vipSet.address }),
    ...(prefix === null ? {} : { prefix }),
    ...(guestInterface === 'eth0' ? {} : { interface: guestInterface }),
    id: Number(one('virtual_router_id', '51')),
    ...(interval === 1 ? {} : { interval }),
    ...(missed === 3 ? {} : { missed }),
    ...(instances.some(({ statements }) => findKeepalivedKeywordValue(statements, 'nopreempt') !== undefined)
      ? { preempt: false }
      : {}),
    ...(instances.some((instance) => readPasswords(instance).length > 0) ? { password: true } : {}),
    priorities: Object.fromEntries(priorities),
  }
}

/**
 * Returns the prefix length that all virtual IPs share. Null if the lengths differ, or equal those of the subnets. An
 * address without a prefix length counts as /32 or /128.
 */
function customPrefixLength(instances: readonly ImportedVrrpInstance[], subnets: readonly string[]): number | null {
  const lines = instances.flatMap(({ statements }) =>
    findBracedConfigSections(statements, 'virtual_ipaddress').flatMap(({ body }) =>
      body.map(({ text }) => text.split(' ')[0] ?? ''),
    ),
  )
  const prefixes = lines.flatMap((line) => {
    const [ip = '', prefix = ip.includes(':') ? 128 : 32] = line.split('/')
    const subnet = isIpAddress(ip) ? findContainingSubnet(ip, subnets) : null
    return subnet === null ? [] : [{ prefix: Number(prefix), usual: subnetPrefixLength(subnet) }]
  })
  const [first] = prefixes
  const isUniform = prefixes.every(({ prefix }) => prefix === first?.prefix)
  return first === undefined || !isUniform || prefixes.every(({ prefix, usual }) => prefix === usual)
    ? null
    : first.prefix
}

/** 100 is keepalived's default priority. */
function readPriority(statements: readonly BracedConfigStatement[]): number {
  return Number(findKeepalivedKeywordValue(statements, 'priority')?.text ?? 100)
}

function readPasswords({ router, statements, at }: ImportedVrrpInstance): readonly ImportedSecret[] {
  return findBracedConfigSections(statements, 'authentication').flatMap(({ body }) => {
    const found = findKeepalivedKeywordValue(body, 'auth_pass')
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

function unsupportedStatementRemarks({ name: host, files }: RunningHost): readonly ImportRemark[] {
  const statements = parseKeepalivedConf(files[keepalivedConfPath]?.text)
  const first = findBracedConfigSections(statements, 'vrrp_instance')[0]?.line ?? Infinity
  return unknownStatements(statements, []).map(({ text, line }) => {
    const isLate = text.startsWith('vrrp_script ') && line > first
    const message = isLate
      ? `"${text}" is defined after a vrrp_instance, so keepalived (2.2.7) does not find it: move it above the first vrrp_instance`
      : `quorate does not support the keepalived option "${text.split(' ')[0]}", or not in combination with the rest of this file`
    return { at: { host, path: keepalivedConfPath, line }, message }
  })
}

function unknownStatements(
  statements: readonly BracedConfigStatement[],
  keywords: readonly string[],
): readonly BracedConfigStatement[] {
  return statements.flatMap((statement) => {
    const keyword = statement.text.split(' ')[0] ?? ''
    if (statement.body === null) return keywords.includes(keyword) ? [] : [statement]
    const inside = Object.hasOwn(knownKeywords, keyword) ? knownKeywords[keyword] : undefined
    if (inside === undefined) return [statement]
    return inside === 'anything' ? [] : unknownStatements(statement.body, inside)
  })
}
