/** The sources, each read as what it is: YAML against its part of the schema, or text. */
import { labFile, networksFile } from '../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../renderers/renderer.ts'
import { mistake } from '../../../renderers/shared/model/mistake.ts'
import { fileKind, nameOf } from './file-kind.ts'
import type { LabFile } from './lab-file.ts'
import { textsAreOneLine } from './rules/text-rules.ts'
import { schemaCheck, type SchemaCheck } from './schema/schema-check.ts'
import { unknownService } from './service-findings.ts'
import type { Source } from './source.ts'
import type { Span, YamlFault } from './yaml/yaml-fault.ts'
import { readYaml, type YamlFile } from './yaml/yaml-file.ts'

export interface LabFiles {
  readonly definitions: readonly LabFile[]
  readonly byPath: ReadonlyMap<string, ReadFile>
  readonly findings: readonly Finding[]
}

/** What is kept of a source in order to speak about it. */
export interface ReadFile {
  readonly text: string
  readonly value: unknown
  span(finding: Finding): Span
}

/** Reads all files; what one of them holds does not stop the others. */
export function readLabFiles(sources: readonly Source[], renderers: readonly Renderer[]): LabFiles {
  const check = schemaCheck(renderers)
  const before = latest.get(renderers)
  const read = sources.map((source) => {
    const known = source.fault === undefined ? before?.get(source.path) : undefined
    return known !== undefined && known.file.text === source.text ? known : readOne(source, renderers, check)
  })
  const sound = read.filter((_, index) => sources[index]!.fault === undefined)
  latest.set(renderers, new Map(sound.map((each) => [each.path, each])))
  return {
    definitions: read.flatMap(({ definition }) => (definition === null ? [] : [definition])),
    byPath: new Map(read.map(({ path, file }) => [path, file])),
    findings: [...missingFiles(sources), ...read.flatMap(({ findings }) => findings)],
  }
}

/** The files of the lab that was read last: the revision that it is compared with has nearly the same ones. */
const latest = new WeakMap<readonly Renderer[], ReadonlyMap<string, Read>>()

interface Read {
  readonly path: string
  readonly file: ReadFile
  readonly definition: LabFile | null
  readonly findings: readonly Finding[]
}

function readOne({ path, text, fault }: Source, renderers: readonly Renderer[], check: SchemaCheck): Read {
  const kind = fileKind(path)
  if (fault !== undefined) {
    const finding = mistake(fault.rule, { file: path, path: [] }, fault.message, fault.help)
    const definition = kind.kind === 'definition' ? { path, kind, value: undefined, wrongKeys: null } : null
    return { path, file: asText(text), definition, findings: [finding] }
  }
  if (kind.kind === 'text') return { path, file: asText(text), definition: null, findings: [] }
  if (kind.kind === 'unexpected')
    return { path, file: asText(text), definition: null, findings: [unexpected(path, kind.meant)] }
  const { file, faults } = asYaml(path, text)
  if (kind.kind === 'secrets') return { path, file, definition: null, findings: faults }
  if (kind.of === 'service' && !renderers.some(({ service }) => service === kind.def)) {
    const finding = unknownService(path, nameOf(path), renderers)
    return { path, file, definition: { path, kind, value: undefined, wrongKeys: null }, findings: [...faults, finding] }
  }
  if (faults.length > 0)
    return { path, file, definition: { path, kind, value: undefined, wrongKeys: null }, findings: faults }
  if (kind.of === 'guest' && isAllComment(text)) return { path, file, definition: null, findings: [] }
  const { findings, all } = complaints(path, file.value, kind.def, check)
  return { path, file, definition: { path, kind, value: file.value, wrongKeys: wrongKeys(all) }, findings }
}

/** A guest that is not there yet, or not any more. An empty file may be one that was cut off. */
function isAllComment(text: string): boolean {
  return text.trim() !== '' && text.split('\n').every((line) => /^\s*(?:#.*)?$/.test(line))
}

function asText(text: string): ReadFile {
  return { text, value: undefined, span: () => ({ start: 0, end: 1 }) }
}

function asYaml(path: string, text: string): { readonly file: ReadFile; readonly faults: readonly Finding[] } {
  const yaml = readYaml(text)
  const faults = new Map<Finding, YamlFault>()
  for (const fault of yaml.faults)
    faults.set(mistake(fault.rule, { file: path, path: [] }, fault.message, fault.help), fault)
  return { file: { text, value: yaml.value, span: spanIn(text, faults) }, faults: [...faults.keys()] }
}

/** Where findings are written. What YAML knows of its places is many times as large as its text, and most files have no finding: it is read again for the first. */
function spanIn(text: string, faults: ReadonlyMap<Finding, YamlFault>): ReadFile['span'] {
  let read: YamlFile | null = null
  return (finding) => {
    const fault = faults.get(finding)
    return fault?.at ?? (read ??= readYaml(text)).locate(finding.at.path, finding.onKey ?? false)
  }
}

/** `findings`: one for each place. `all`: also what is not said, and makes the file no better. */
function complaints(path: string, value: unknown, def: string, check: SchemaCheck) {
  const texts = textsAreOneLine(path, value)
  const said = new Set(texts.map(({ at }) => JSON.stringify(at.path)))
  const checked = check(def, path, value)
  const others = checked.filter(({ at }) => !said.has(JSON.stringify(at.path)))
  return { findings: [...texts, ...others], all: [...texts, ...checked] }
}

function wrongKeys(findings: readonly Finding[]): ReadonlySet<string> | null {
  const keys = findings.map(({ at }) => at.path[0])
  const isOfWhole = ({ rule, at }: Finding) =>
    at.path.length === 0 ? rule === 'wrong-type' : at.path.length === 1 && rule === 'indented-too-little'
  return findings.some(isOfWhole) ? null : new Set(keys.map((key) => String(key ?? '')))
}

function unexpected(path: string, meant: string | null): Finding {
  const withoutEnding = path.replace(/\.[^./]*$/, '')
  const isOtherEnding = meant === `${withoutEnding}.yaml`
  const help = isOtherEnding
    ? `rename it to ${meant}`
    : meant === null
      ? whereItBelongs(path)
      : `did you mean ${meant}?`
  const message = `quorate does not use ${path}${isOtherEnding ? ': its name does not end in .yaml' : ''}`
  return { rule: 'unexpected-file', severity: 'warning', at: { file: path, path: [] }, message, help }
}

function whereItBelongs(path: string): string {
  if (/^[^/]+\.yaml$/.test(path))
    return 'put a node into nodes/, a guest into guests/ and a service into services/; move everything else out of the lab'
  return 'move it out of the lab, which has only lab.yaml, networks.yaml, requirements.yaml, secrets.yaml, known_hosts, nodes/, guests/, services/, files/ and as-found/'
}

function missingFiles(sources: readonly Source[]): readonly Finding[] {
  const without = [labFile, networksFile].filter((file) => !sources.some(({ path }) => path === file))
  return without.map((file) => {
    const help = `write ${file}; "quorate explain ${file.replace('.yaml', '')}" shows an example`
    return mistake('file-missing', { file, path: [] }, `there is no ${file}`, help)
  })
}
