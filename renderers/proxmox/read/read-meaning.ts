/** Entries of Proxmox VE's files in a form that is the same for two that say the same: it writes lists in an order of its own. */
import type { Section } from '../section.ts'

/** Of "key: value", or of fields between colons. */
export function recordMeaning(line: string): string {
  return line.split(':').map(inOrder).join(':').replace(/:+$/, '')
}

export function sectionMeaning({ type, id, properties }: Section): string {
  return [`${type}: ${id}`, ...properties.map(inOrder).toSorted()].join('\n')
}

/** "content iso,backup": the first word stays. */
function inOrder(text: string): string {
  const [, key = '', list = ''] = /^(\S+\s+)?(.*)$/.exec(text.trim()) ?? []
  return `${key.trim()} ${itemsOf(list).toSorted().join(',')}`.trim()
}

/** "iso,backup". */
export function itemsOf(list: string): readonly string[] {
  return list
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')
}
