/** What the nodes of Proxmox VE share → lab/services/proxmox.yaml. An entry is imported if deploying it would change nothing. */
import type { Disagreement, Json, Lab, Reader, ReadService, Remark, RunningHost } from '../../renderer.ts'
import { problems } from '../problems.ts'
import { guestFacts } from './read-guests.ts'
import { foundHa } from './read-ha.ts'
import { hasOptions, hasSection, recordMeaning } from './read-meaning.ts'
import { foundOptions } from './read-options.ts'
import { chooseRepository, findRepositories, sourcePaths } from './read-repository.ts'
import { foundRealms } from './read-sections.ts'
import { foundStorage } from './read-storage.ts'
import { foundUsers } from './read-users.ts'
import type { Section } from '../section.ts'
import { settings } from '../settings.ts'
import type { ProxmoxService } from '../schema.ts'

/** One thing that was found, and the word that the lab has for it. */
export interface Found {
  readonly path: string
  readonly line: number
  /** "the storage "nas"". */
  readonly what: string
  /** What was found: sections, a line of datacenter.cfg, or a line of user.cfg. */
  readonly sections?: readonly Section[]
  readonly option?: string
  readonly record?: string
  /** What the lab says instead if it cannot write this. */
  readonly otherwise?: Found
  /** The service with it; null where the lab has no word for it. */
  readonly into: (service: ProxmoxService) => ProxmoxService | null
}

export const reader: Reader = {
  paths: [
    ...sourcePaths,
    '/etc/pve/*.cfg',
    '/etc/pve/firewall/*.fw',
    '/etc/pve/ha/*.cfg',
    '/etc/pve/nodes/*/lxc/*.conf',
    '/etc/pve/nodes/*/qemu-server/*.conf',
  ],
  facts: guestFacts,
  service,
}

/** By the major version of Debian that they are made for. */
const versions: Readonly<Record<string, ProxmoxService['version']>> = { 12: 8, 13: 9 }

function service(hosts: readonly RunningHost[], lab: Lab, isLegal: (service: Json) => boolean): ReadService {
  const nodes = hosts.filter(({ name, platform }) => platform === 'proxmox' && lab.hosts[name]?.kind === 'node')
  const [node] = nodes
  const version = versions[node?.debian.split('.')[0] ?? '']
  if (node === undefined || version === undefined) return { service: null }
  const remarks: Remark[] = []
  const sources = nodes.map(findRepositories)
  const repository = chooseRepository(sources)
  let taken: ProxmoxService = { version, ...(repository === null ? {} : { repository }) }
  for (const { host, path, repository: kind } of repository === null ? sources.flat() : []) {
    const message = `this ${kind} repository stays as it is: the lab has no "repository", because the nodes' sources differ`
    remarks.push({ at: { host, path, line: 0 }, message })
  }
  const add = (found: Found | undefined): boolean => {
    const next = found?.into(taken) ?? null
    if (found === undefined || next === null || !isLegal(next) || !saysIt(lab, next, found)) return false
    taken = next
    return true
  }
  for (const found of foundOn(node, lab)) {
    if (add(found)) continue
    const why = add(found.otherwise) ? 'the lab lists it as "existing"' : 'a lab cannot describe all of it'
    const at = { host: node.name, path: found.path, line: found.line }
    remarks.push({ at, message: `${found.what} stays as it is: ${why}` })
  }
  // Guests that say how they are made are this service's, too.
  const isNeeded =
    Object.keys(taken).length > 1 || Object.values(lab.hosts).some(({ guest }) => guest?.create !== undefined)
  return { service: isNeeded ? taken : null, remarks, disagreements: differing(nodes) }
}

/** Nodes of one cluster have the same files: those of others are not one lab yet. */
function differing(nodes: readonly RunningHost[]): readonly Disagreement[] {
  return shared.flatMap((name) => {
    const path = `/etc/pve/${name}`
    const texts = nodes.map(({ name: host, files }) => ({ host, text: files[path]?.text ?? '' }))
    const others = texts.filter(({ text }) => text !== texts[0]?.text)
    if (others.length === 0) return []
    const places = [texts[0]!, ...others].map(({ host }, index) => {
      return { at: { host, path, line: 0 }, says: index === 0 ? 'one thing' : 'another' }
    })
    return [{ what: name, places }]
  })
}

const shared = [
  'datacenter.cfg',
  'storage.cfg',
  'domains.cfg',
  'user.cfg',
  'ha/resources.cfg',
  'ha/groups.cfg',
  'ha/rules.cfg',
]

/** What is named comes before what names it. */
function foundOn({ files }: RunningHost, lab: Lab): readonly Found[] {
  const texts = (name: string) => ({ path: `/etc/pve/${name}`, text: files[`/etc/pve/${name}`]?.text ?? '' })
  return [
    ...foundOptions(texts('datacenter.cfg'), lab),
    ...foundStorage(texts('storage.cfg'), lab),
    ...foundRealms(texts('domains.cfg')),
    ...foundUsers(texts('user.cfg'), lab),
    ...foundHa(texts('ha/resources.cfg'), [texts('ha/groups.cfg'), texts('ha/rules.cfg')], lab),
  ]
}

/** Whether the lab is without a mistake then, and would write what was found. */
function saysIt(lab: Lab, proxmox: ProxmoxService, { sections = [], option, record }: Found): boolean {
  const whole: Lab = { ...lab, services: { proxmox } }
  if (problems(whole).some(({ severity }) => severity === 'error')) return false
  const [mine] = Object.values(settings(whole))
  if (mine === undefined) return false
  const { datacenter, storage, realms, users, ha } = mine
  const written = [...storage, ...realms, ...(ha?.resources ?? []), ...(ha?.placement ?? [])]
  return (
    sections.every((found) => written.some((section) => hasSection(found, section))) &&
    (option === undefined || datacenter.some((line) => hasOptions(option, line))) &&
    (record === undefined || users.map(recordMeaning).includes(recordMeaning(record)))
  )
}
