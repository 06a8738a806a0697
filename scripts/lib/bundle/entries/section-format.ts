/**
 * Edits files in the section format of Proxmox VE (storage.cfg, domains.cfg, ha/*.cfg). A backup job whose pruning is
 * paused is read with the retention that it will get back, and stays paused when it is edited. So a pause is neither
 * drift nor a change of the lab.
 */
import {
  parsePveSections,
  splitPveSectionConfig,
  parsePveSectionProperty,
} from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { pausePruning, readPauseTime, resumePruning } from '../../../../renderers/shared/formats/paused-pruning.ts'
import type { SharedConfigFileFormat } from './format.ts'
import { sortCommaList } from './sort-comma-list.ts'
import { booleanConfigValueFormat, scalarConfigValueFormat, type ConfigFieldValueFormat } from './field-layout.ts'
import { splitLinesKeepEnds } from './split-lines.ts'
import { pveSectionTypeFieldName } from './merge-entry.ts'

const flags = ['default', 'disable', 'is_mountpoint', 'restricted', 'shared', 'sparse', 'strict', 'verify']

const layouts = new Map<string, ConfigFieldValueFormat>([
  ...flags.map((key) => [key, booleanConfigValueFormat] as const),
  ['content', { kind: 'list' }],
  ['exclude', { kind: 'list' }],
  ['mountpoint', { kind: 'scalar', derivedFrom: 'pool' }],
  // keepsForeignItems is not set here. A storage without "nodes" is available on all nodes, so keeping only another
  // writer's item would restrict the storage to that one node.
  ['nodes', { kind: 'list', assign: ':' }],
  ['prune-backups', { kind: 'list', assign: '=' }],
  ['resources', { kind: 'list', keepsForeignItems: true }],
  ['state', { kind: 'scalar', default: 'started' }],
  ['vmid', { kind: 'list', keepsForeignItems: true }],
])

export const pveSectionConfigFormat: SharedConfigFileFormat = {
  split: (text) =>
    splitPveSectionConfig(text).map(({ raw, section }) => ({
      raw,
      entries: section === null ? [] : [[section.id, section.text]],
    })),
  print: (entries) => entries.map(([, text]) => `${text}\n`).join(''),
  normalize(text) {
    const [section] = parsePveSections(text)
    const properties = listProperties(text).map(([key, value]) => `${key} ${sortCommaList(value)}`)
    return [`${section?.type}: ${section?.id}`, ...properties.toSorted()].join('\n')
  },
  fields: (text) =>
    new Map([[pveSectionTypeFieldName, parsePveSections(text)[0]?.type ?? ''], ...listProperties(text)]),
  withFields(text, changes) {
    const formatProperty = (key: string) => (changes.get(key) === undefined ? '' : `\t${key} ${changes.get(key)}\n`)
    const unplaced = new Set(changes.keys())
    const lines = splitLinesKeepEnds(resumePruning(text)).map((line) => {
      const key = parsePveSectionProperty(line)?.[0] ?? ''
      if (!changes.has(key)) return line
      return unplaced.delete(key) ? formatProperty(key) : ''
    })
    const [edited, pauseTime] = [[...lines, ...[...unplaced].map(formatProperty)].join(''), readPauseTime(text)]
    return pauseTime === null ? edited : pausePruning(edited, pauseTime)
  },
  layout: (key) => layouts.get(key) ?? scalarConfigValueFormat,
  // New sections go to the beginning, to keep them apart from those that the web interface appends at the end.
  belongsAfter: () => false,
}

function listProperties(text: string): readonly (readonly [string, string])[] {
  return splitLinesKeepEnds(resumePruning(text))
    .map(parsePveSectionProperty)
    .filter((pair) => pair !== null)
    .map(([key, value]) => [key, key === 'is_mountpoint' ? value.replace(/^(?:yes|on|true)$/, '1') : value])
}
