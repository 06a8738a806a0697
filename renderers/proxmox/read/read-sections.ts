/** Section files, and domains.cfg → realms. */
import type { Realm } from '../definition.ts'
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
  /** Whether a flag is on. */
  readonly isSet: (key: string) => boolean
}

/** A section ends with an empty line (pve-common, SectionConfig.pm). */
export function sectionsIn(text: string): readonly FoundSection[] {
  const sections: (FoundSection & { readonly properties: string[] })[] = []
  for (const [index, line] of text.split('\n').entries()) {
    const [, type, id] = /^([^\s#:]+):\s*(\S+)\s*$/.exec(line) ?? []
    if (type !== undefined && id !== undefined) {
      const properties: string[] = []
      const value = (key: string) => properties.find((one) => one.startsWith(`${key} `))?.slice(key.length + 1) ?? ''
      const isSet = (key: string) => properties.includes(key) || value(key) === '1'
      sections.push({ type, id, properties, line: index + 1, value, isSet })
    } else if (/^\s+[^\s#]/.test(line)) {
      sections.at(-1)?.properties.push(line.trim().replace(/\s+/, ' '))
    }
  }
  return sections
}

/** Proxmox VE's own realms, "pam" and "pve", are there by themselves. */
export function foundRealms({ path, text }: TextFile): readonly Found[] {
  return sectionsIn(text)
    .filter(({ type }) => type !== 'pam' && type !== 'pve')
    .map((section) => ({
      path,
      line: section.line,
      what: `the realm "${section.id}"`,
      sections: [section],
      into: (service) => {
        const realm = realmOf(section)
        return realm === null ? null : { ...service, realms: { ...service.realms, [section.id]: realm } }
      },
    }))
}

/** Passwords are not read, so the bind DN is left unnamed and stays. */
function realmOf({ type, value, isSet }: FoundSection): Realm | null {
  if (type !== 'ldap') return null
  const texts = { comment: value('comment'), filter: value('filter'), groupDn: value('group_dn') }
  return {
    servers: [value('server1'), value('server2')].filter((server) => server !== ''),
    baseDn: value('base_dn'),
    userAttribute: value('user_attr'),
    mode: value('mode') as NonNullable<Realm['mode']>,
    ...(isSet('verify') ? {} : { verify: false }),
    ...(isSet('default') ? { default: true } : {}),
    ...(value('port') === '' ? {} : { port: Number(value('port')) }),
    ...Object.fromEntries(Object.entries(texts).filter(([, one]) => one !== '')),
  }
}
