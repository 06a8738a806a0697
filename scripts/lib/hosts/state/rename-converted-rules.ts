import { parseSharedConfigFileEntries } from '../../bundle/entries/format.ts'
import { pveSectionConfigFormat as format } from '../../bundle/entries/section-format.ts'
import type { ManagedFileMetadata } from '../../bundle/rendering.ts'
import type { LiveSharedFile } from './co-managed-file.ts'

/**
 * Gives the rules that Proxmox VE converted from quorate's HA groups the names that they have in the lab. Unlike
 * replacing a rule, this keeps the guests, nodes and comment that an administrator added to the group.
 */
export function renameConvertedHaRules({ own }: ManagedFileMetadata, live: LiveSharedFile): LiveSharedFile {
  const converted = Object.keys(own?.by === 'sections' ? (own.replaces ?? {}) : {}).filter((name) =>
    live.names.has(name),
  )
  if (converted.length === 0) return live
  const existing = parseSharedConfigFileEntries(format, live.text)
  const previous = new Map(live.previous)
  const rename = (text: string) => text.replace(/^(node-affinity:\s*)ha-group-/m, '$1')
  const chunks = format.split(live.text).map(({ raw, entries: [[name] = ['']] }) => {
    const newName = name.replace(/^ha-group-/, '')
    if (!converted.includes(name) || existing.has(newName)) return raw
    previous.set(newName, (previous.get(name) ?? []).map(rename))
    return rename(raw)
  })
  return { ...live, text: chunks.join(''), previous }
}
