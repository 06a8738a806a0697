/** Takes guests out of the cluster-wide files that refer to them: backup jobs, HA, pools and permissions. Pure. */
import { parsePveSections } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { createContentStore } from '../content-store.ts'
import type { SharedEntry } from '../entries/format.ts'
import { pveSectionConfigFormat, selectEntryFormat } from '../entries/pve-formats.ts'
import type { LabRendering, FileManifest, PartManifest } from '../rendering.ts'
import { unique, mapValues } from '../../../../renderers/shared/collections.ts'

/** Returns the entry's text without the guests, or null if nothing of it remains. */
type EntryFilter = (name: string, text: string, vmids: readonly string[]) => string | null

export const backupJobsPath = '/etc/pve/jobs.cfg'
export const haResourcesPath = '/etc/pve/ha/resources.cfg'

const filters: Readonly<Record<string, EntryFilter>> = {
  [backupJobsPath](_name, text, vmids) {
    const [job] = parsePveSections(text)
    if (job?.isSet('all') !== true) return removeFromList(text, 'vmid', vmids, 1)
    const exclude = unique([...job.list('exclude'), ...vmids]).toSorted()
    return pveSectionConfigFormat.withFields(text, new Map([['exclude', exclude.join(',')]]))
  },
  [haResourcesPath]: (name, text, vmids) => (vmids.includes(name) ? null : text),
  '/etc/pve/ha/rules.cfg': (_name, text, vmids) =>
    removeFromList(text, 'resources', vmids, text.startsWith('resource-affinity') ? 2 : 1),
  '/etc/pve/user.cfg': (name, text, vmids) =>
    vmids.includes(/^(?:pool \S+ |acl \/vms\/)(\d+)\b/.exec(name)?.[1] ?? '') ? null : text,
}

export const filesThatNameGuests: readonly string[] = Object.keys(filters)

function removeFromList(text: string, key: string, vmids: readonly string[], minimum: number): string | null {
  const all = parsePveSections(text)[0]?.list(key) ?? []
  const rest = all.filter((item) => !vmids.includes(item.replace(/^(?:ct|vm):/, '')))
  if (rest.length === all.length) return text
  return rest.length < minimum ? null : pveSectionConfigFormat.withFields(text, new Map([[key, rest.join(',')]]))
}

export function removeGuestsFromEntries(
  path: string,
  entries: Iterable<SharedEntry>,
  vmids: readonly number[],
): readonly SharedEntry[] {
  const [filter, ids] = [filters[path], vmids.map(String)]
  return [...entries].flatMap(([name, text]) => {
    const rest = filter === undefined ? text : filter(name, text, ids)
    return rest === null ? [] : [[name, rest] as const]
  })
}

/** Returns the rendering as if the files in `paths` did not name the guests. */
export function withholdGuests(
  rendering: LabRendering,
  vmids: readonly number[],
  paths = filesThatNameGuests,
): LabRendering {
  if (vmids.length === 0) return rendering
  return editEntries(rendering, paths, (path, entries) => removeGuestsFromEntries(path, entries, vmids))
}

/** Returns the rendering as if the lab set no HA `state` for the guests. */
export function withholdHaStates(rendering: LabRendering, vmids: readonly number[]): LabRendering {
  if (vmids.length === 0) return rendering
  const omitState = (text: string) => pveSectionConfigFormat.withFields(text, new Map([['state', undefined]]))
  const isAffected = ([name, text]: SharedEntry) => vmids.includes(Number(name)) && omitState(text) !== text
  return editEntries(rendering, [haResourcesPath], (_path, entries) =>
    entries.some(isAffected)
      ? entries.map((entry) => (isAffected(entry) ? [entry[0], omitState(entry[1])] : entry))
      : null,
  )
}

/** `edit` returns null to keep the file as it is. */
function editEntries(
  rendering: LabRendering,
  paths: readonly string[],
  edit: (path: string, entries: readonly SharedEntry[]) => readonly SharedEntry[] | null,
): LabRendering {
  const store = createContentStore({})
  const filterFile = (part: PartManifest, file: FileManifest): readonly FileManifest[] => {
    if (file.own === undefined || !paths.includes(file.path)) return [file]
    const entries = edit(file.path, Object.entries(file.entries ?? {}))
    if (entries === null) return [file]
    if (entries.length === 0) return []
    const text = [selectEntryFormat(file.own).print(entries)]
    return store.add({ ...part, files: [{ ...file, text }] }).files
  }
  const filterPart = (part: PartManifest): readonly PartManifest[] => {
    const files = part.files.flatMap((file) => filterFile(part, file))
    return files.length === 0 && part.files.length > 0 ? [] : [{ ...part, files }]
  }
  const hosts = mapValues(rendering.hosts, (bundle) => ({ ...bundle, parts: bundle.parts.flatMap(filterPart) }))
  return { ...rendering, hosts, contents: { ...rendering.contents, ...store.all().contents } }
}
