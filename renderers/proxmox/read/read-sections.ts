/** storage.cfg and domains.cfg → storage and realms. */
import type { Lab } from '../../renderer.ts'
import { subnetOf } from '../../shared/network/subnet.ts'
import type { Realm, Storage } from '../definition.ts'
import { itemsOf, sectionMeaning } from './read-meaning.ts'
import type { Found } from './read.ts'
import type { Section } from '../section.ts'

export interface TextFile {
  readonly path: string
  readonly text: string
}

export interface FoundSection extends Section {
  /** Of its header, from 1. */
  readonly line: number
  /** Empty for a flag, and for what is not there. */
  readonly value: (key: string) => string
}

/** A section ends with an empty line (pve-common, SectionConfig.pm). */
export function sectionsIn(text: string): readonly FoundSection[] {
  const sections: (FoundSection & { readonly properties: string[] })[] = []
  for (const [index, line] of text.split('\n').entries()) {
    const [, type, id] = /^([^\s#:]+):\s*(\S+)\s*$/.exec(line) ?? []
    if (type !== undefined && id !== undefined) {
      const properties: string[] = []
      const value = (key: string) => properties.find((one) => one.startsWith(`${key} `))?.slice(key.length + 1) ?? ''
      sections.push({ type, id, properties, line: index + 1, value })
    } else if (/^\s+[^\s#]/.test(line)) {
      sections.at(-1)?.properties.push(line.trim().replace(/\s+/, ' '))
    }
  }
  return sections
}

export function foundStorage({ path, text }: TextFile, lab: Lab): readonly Found[] {
  return sectionsIn(text).map((section) => ({
    path,
    line: section.line,
    what: `the storage "${section.id}"`,
    means: [sectionMeaning(section)],
    into: (service) => {
      const storage = storageOf(section, lab)
      return storage === null ? null : { ...service, storage: { ...service.storage, [section.id]: storage } }
    },
  }))
}

function storageOf({ type, value }: FoundSection, lab: Lab): Storage | null {
  const nodes = itemsOf(value('nodes'))
  // What the schema refuses is taken into no lab: inventory.ts sees to it.
  const content = itemsOf(value('content')) as Storage['content']
  const common = { content, ...(nodes.length === 0 ? {} : { nodes }) }
  if (type === 'dir') return { dir: value('path'), ...(value('shared') === '1' ? { shared: true } : {}), ...common }
  if (type === 'lvmthin') return { lvmthin: `${value('vgname')}/${value('thinpool')}`, ...common }
  if (type === 'zfspool') return { zfspool: value('pool'), ...common }
  const server = value('server')
  const network = Object.values(lab.networks).find(({ subnets }) => subnetOf(server, subnets) !== null)
  if (type !== 'nfs' || network === undefined) return null
  return { nfs: { network: network.name, server, export: value('export') }, ...common }
}

/** Proxmox VE's own realms, "pam" and "pve", are there by themselves. */
export function foundRealms({ path, text }: TextFile): readonly Found[] {
  return sectionsIn(text)
    .filter(({ type }) => type !== 'pam' && type !== 'pve')
    .map((section) => ({
      path,
      line: section.line,
      what: `the realm "${section.id}"`,
      means: [sectionMeaning(section)],
      into: (service) => {
        const realm = realmOf(section)
        return realm === null ? null : { ...service, realms: { ...service.realms, [section.id]: realm } }
      },
    }))
}

/** Null for one that is asked with a password: that was set by hand, and stays with it. */
function realmOf({ type, value }: FoundSection): Realm | null {
  if (type !== 'ldap' || value('bind_dn') !== '') return null
  const texts = { comment: value('comment'), filter: value('filter'), groupDn: value('group_dn') }
  return {
    servers: [value('server1'), value('server2')].filter((server) => server !== ''),
    baseDn: value('base_dn'),
    userAttribute: value('user_attr'),
    mode: value('mode') as NonNullable<Realm['mode']>,
    ...(value('verify') === '1' ? {} : { verify: false }),
    ...(value('default') === '1' ? { default: true } : {}),
    ...(value('port') === '' ? {} : { port: Number(value('port')) }),
    ...Object.fromEntries(Object.entries(texts).filter(([, one]) => one !== '')),
  }
}
