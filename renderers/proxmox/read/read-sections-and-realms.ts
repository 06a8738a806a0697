/** Parses Proxmox VE section config files, and imports the realms from domains.cfg. */
import type { PveRealmDefinition } from '../definition-types.ts'
import type { ImportablePveConfigEntry } from './read.ts'
import type { PveConfigSection } from '../config-section.ts'

export interface PveConfigFile {
  readonly path: string
  readonly text: string
}

export interface ParsedPveSection extends PveConfigSection {
  /** The 1-based line number of the section header. */
  readonly line: number
  /** Returns a property's value, or an empty string for a flag or a missing property. */
  readonly value: (key: string) => string
  /** Whether a flag is enabled. */
  readonly isSet: (key: string) => boolean
}

/** An empty line ends a section (pve-common, SectionConfig.pm). */
export function parsePveSectionConfig(text: string): readonly ParsedPveSection[] {
  const sections: (ParsedPveSection & { readonly properties: string[] })[] = []
  for (const [index, line] of text.split('\n').entries()) {
    const [, type, id] = /^([^\s#:]+):\s*(\S+)\s*$/.exec(line) ?? []
    if (type !== undefined && id !== undefined) {
      const properties: string[] = []
      const value = (key: string) =>
        properties.find((property) => property.startsWith(`${key} `))?.slice(key.length + 1) ?? ''
      const isSet = (key: string) => properties.includes(key) || value(key) === '1'
      sections.push({ type, id, properties, line: index + 1, value, isSet })
    } else if (/^\s+[^\s#]/.test(line)) {
      sections.at(-1)?.properties.push(line.trim().replace(/\s+/, ' '))
    }
  }
  return sections
}

/** Skips the built-in realms "pam" and "pve", which always exist. */
export function importPveRealms({ path, text }: PveConfigFile): readonly ImportablePveConfigEntry[] {
  return parsePveSectionConfig(text)
    .filter(({ type }) => type !== 'pam' && type !== 'pve')
    .map((section) => ({
      path,
      line: section.line,
      what: `the realm "${section.id}"`,
      sections: [section],
      into: (service) => {
        const realm = toRealmDefinition(section)
        return realm === null ? null : { ...service, realms: { ...service.realms, [section.id]: realm } }
      },
    }))
}

/** Passwords are not imported, so the bind DN is omitted and stays unchanged on the nodes. */
function toRealmDefinition({ type, value, isSet }: ParsedPveSection): PveRealmDefinition | null {
  if (type !== 'ldap') return null
  const texts = { comment: value('comment'), filter: value('filter'), groupDn: value('group_dn') }
  return {
    servers: [value('server1'), value('server2')].filter((server) => server !== ''),
    baseDn: value('base_dn'),
    userAttribute: value('user_attr'),
    mode: value('mode') as NonNullable<PveRealmDefinition['mode']>,
    ...(isSet('verify') ? {} : { verify: false }),
    ...(isSet('default') ? { default: true } : {}),
    ...(value('port') === '' ? {} : { port: Number(value('port')) }),
    ...Object.fromEntries(Object.entries(texts).filter(([, text]) => text !== '')),
  }
}
