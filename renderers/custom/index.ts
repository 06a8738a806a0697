/**
 * Deploys user-supplied files, with unit actions, checks and probes declared in YAML. It uses only features that the
 * other services have too.
 */
import {
  warningFinding,
  hostLabPath,
  serviceLabPath,
  type HostEffect,
  type Group,
  type Part,
  type PerHost,
  type Renderer,
} from '../renderer.ts'
import { definePart, defineFile } from '../shared/model/defaults.ts'
import { customFileRemovalPolicy } from './essential-files.ts'
import { findUnknownInterruptions } from './interrupts-problems.ts'
import { listFilesForCustomService } from './source-lookup.ts'
import { validateCustomService } from './problems.ts'
import { masqueradingRulesForNewLab } from './new-lab-masquerading.ts'
import { describeCustomEdits } from './edits.ts'
import schema from './schema.json' with { type: 'json' }
import { customFilesSettingsByHost, type CustomFilesSettings, type ResolvedCustomFileSet } from './settings.ts'

export const custom: Renderer<CustomFilesSettings> = {
  service: 'custom',
  version: 1,
  schema,
  problems: validateCustomService,
  groupProblems: findUnknownInterruptions,
  missed: (lab) =>
    listFilesForCustomService(lab)
      .toSorted()
      .map((source) => {
        const at = { file: `files/${source}`, path: [] }
        const help = 'list its destination path in services/custom.yaml ("quorate explain custom"), or remove the file'
        return warningFinding('source-unused', at, `lab/files/${source} is not deployed to any host`, help)
      }),
  settings: customFilesSettingsByHost,
  parts: (host, { kind, items }) => Object.entries(items).map(([name, item]) => itemPart(host, kind, name, item)),
  groups: itemGroups,
  transition: () => ({ kind: 'rolling' }),
  edits: describeCustomEdits,
  routing: masqueradingRulesForNewLab,
  reader: async () => (await import('./read.ts')).customFilesImportReader,
}

function itemPart(host: string, kind: 'node' | 'guest', name: string, item: ResolvedCustomFileSet): Part {
  const onChange = itemEffect(host, name, item, item.onChange)
  const from = [serviceLabPath('custom', name), hostLabPath({ name: host, kind })]
  return definePart({
    id: `custom.${name}`,
    layer: item.layer,
    files: item.files.map((file) =>
      defineFile({
        path: file.path,
        mode: file.mode,
        owner: file.owner,
        text: file.text,
        from,
        onChange,
        ...customFileRemovalPolicy(file.path),
      }),
    ),
    onRemove: itemEffect(host, name, item, item.onRemove),
    needs: { packages: item.packages, directories: item.directories },
    check: item.check,
    probe: item.probe,
  })
}

/** Each entry of services/custom.yaml that sets `minimum` forms its own availability group. */
function itemGroups(all: PerHost<CustomFilesSettings>): readonly Group[] {
  const names = new Set(Object.values(all).flatMap(({ items }) => Object.keys(items)))
  return [...names].toSorted().flatMap((name): readonly Group[] => {
    const instances = Object.entries(all).flatMap(([host, { items }]) => {
      const item = items[name]
      return item === undefined || item.minimum === null ? [] : [{ host, item }]
    })
    const first = instances[0]?.item
    if (first === undefined) return []
    const members = instances.map(({ host, item }) => ({
      id: memberId(name, host),
      host,
      votes: 1,
      needs: item.needs.map((id) => [`${id}@${host}`]),
      provides: [],
      up: item.probe,
    }))
    return [
      {
        id: `custom.${name}`,
        kind: 'pool',
        minimum: Math.min(first.minimum ?? 0, members.length),
        soakSeconds: first.soak,
        members,
        agree: [],
      },
    ]
  })
}

function itemEffect(host: string, name: string, item: ResolvedCustomFileSet, acts: HostEffect['acts']): HostEffect {
  const ownMemberIds = item.minimum !== null && item.maxSeconds > 0 ? [memberId(name, host)] : []
  const interrupts = acts.length === 0 ? [] : [...ownMemberIds, ...item.interrupts.map((id) => `${id}@${host}`)]
  // The reserve of every rollback timer covers the default, which is therefore stated only for an interruption.
  const isTimed = interrupts.length > 0 || (acts.length > 0 && item.hasMaxSeconds === true)
  return { acts, interrupts, maxSeconds: isTimed ? item.maxSeconds : 0 }
}

function memberId(name: string, host: string): string {
  return `custom.${name}@${host}`
}
