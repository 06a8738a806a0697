/** The files of a lab → the lab, and everything that is wrong with it. */
import { foundFolder, labFile, type Lab, type Place } from '../../../renderers/shared/model/lab.ts'
import type { Finding, Renderer } from '../../../renderers/renderer.ts'
import type { Draft } from './resolve/draft.ts'
import { fileKind } from './file-kind.ts'
import { withFlows } from './flows.ts'
import { otherFormat } from './format.ts'
import { soundEntries, type LabFile } from './lab-file.ts'
import { tooLarge } from './lab-size.ts'
import { listed } from './listed.ts'
import { readLabFiles, type ReadFile } from './lab-files.ts'
import { positionOf } from './position.ts'
import type { Problem } from './problem.ts'
import { requirementsIn, type Requirement } from './requirement.ts'
import { resolve } from './resolve/resolve.ts'
import { brokenRules } from './rules/rules.ts'
import { encryptedSecrets, secretsFile, type EncryptedSecrets } from './secrets-file.ts'
import { serviceFindings, uncarriedNetworks, unheldRouters } from './service-findings.ts'
import { sortedKeys } from './sorted-keys.ts'
import type { Source } from './source.ts'

export interface Definition {
  /** What lab.yaml says that the lab is; null where it says nothing. */
  readonly title: string | null
  /** Null where there is any error. */
  readonly lab: Lab | null
  /** As much of it as could be understood, errors or not. */
  readonly draft: Draft
  /** Sorted by place. Of a file with very many, the last one says how many there are besides. */
  readonly problems: readonly Problem[]
  /** The errors among them, by the places that they speak of. */
  readonly errors: readonly Finding[]
  /** How many files were read. */
  readonly files: number
  /** In the order of the file; none where it has a mistake. */
  readonly requirements: readonly Requirement[]
  /** What is known of the secrets without a key. */
  readonly secrets: Omit<EncryptedSecrets, 'findings'>
  /** The same with what is found later, when the lab is rendered. */
  withFindings(findings: readonly Finding[]): Definition
  /** A finding on its line, whether it is among the problems or not. */
  located(finding: Finding): Problem
}

/**
 * Reads, checks and resolves. `labPath` is the lab's folder relative to the repository's root, "" for the root itself. Everything that can be
 * said about all files is said at once: a mistake in one of them hides nothing in the others. Never throws, whatever the sources hold.
 */
export function define(all: readonly Source[], labPath: string, renderers: readonly Renderer[]): Definition {
  const size = tooLarge(all.map(({ path }) => path))
  const sources = size === null ? all : all.filter(({ path }) => path === labFile)
  const files = readLabFiles(sources, renderers)
  const { draft, findings } = resolve(
    files.definitions,
    textsOf(sources),
    renderers.map(({ service }) => service),
    renderers.filter(({ carrying }) => carrying !== undefined).map(({ service }) => service),
  )
  const valueAt = (place: Place) => valueIn(files.byPath.get(place.file)?.value, place.path)
  const secrets = encryptedSecrets(files.byPath.get(secretsFile)?.value)
  const general = [...files.findings, ...findings, ...secrets.findings, ...brokenRules(draft)]
  // What else is said of files in another format, or of a part of them, may be wrong.
  const unreadable = size ?? otherFormat(files.byPath.get(labFile)?.value)
  const found =
    unreadable === null ? [...general, ...serviceFindings(draft, renderers, general, valueAt)] : [unreadable]
  const lab = found.some(isError) ? null : sortedKeys(withFlows(draft.lab, renderers))
  const located = (finding: Finding) => toProblem(finding, files.byPath, labPath)
  const late = lab === null ? [] : [...uncarriedNetworks(lab, renderers), ...unheldRouters(lab)]
  const withFindings = (said: readonly Finding[]): Definition => ({
    title: titleIn(files.definitions),
    lab: said.some(isError) ? null : lab,
    draft,
    problems: listed(said, located),
    errors: said.filter(isError),
    files: all.length,
    requirements: requirementsIn(files.definitions),
    secrets,
    withFindings: (more) => withFindings([...said, ...more]),
    located,
  })
  return withFindings([...found, ...late])
}

function titleIn(files: readonly LabFile[]): string | null {
  const file = files.find(({ kind }) => kind.of === 'lab')
  const title = file === undefined ? undefined : new Map(soundEntries(file)).get('title')
  return typeof title === 'string' ? title : null
}

function isError({ severity }: Finding): boolean {
  return severity === 'error'
}

function textsOf(sources: readonly Source[]): Pick<Lab, 'files' | 'asFound'> {
  const below = (folder: string): Readonly<Record<string, string>> => {
    const texts = sources.filter(({ path, fault }) => path.startsWith(folder) && fault === undefined)
    const entries = texts.map(({ path, text }) => [path.slice(folder.length), text] as const)
    return Object.fromEntries(entries.toSorted(([a], [b]) => (a < b ? -1 : 1)))
  }
  const asFound = below(foundFolder)
  return { files: below('files/'), ...(Object.keys(asFound).length === 0 ? {} : { asFound }) }
}

function toProblem(finding: Finding, files: ReadonlyMap<string, ReadFile>, labPath: string): Problem {
  const { rule, severity, at, message, help } = finding
  const file = files.get(at.file)
  const span = file?.span(finding) ?? { start: 0, end: 1 }
  // What stands in the secrets' file is shown to nobody, encrypted or not; nor is what may be a secret in the wrong place.
  const isHidden = ['secrets', 'unexpected'].includes(fileKind(at.file).kind)
  const position = positionOf(file?.text ?? '', span, isHidden)
  return { severity, rule, file: labPath === '' ? at.file : `${labPath}/${at.file}`, ...position, message, help }
}

function valueIn(value: unknown, path: Place['path']): unknown {
  return path.reduce<unknown>((inner, step) => {
    if (inner === null || typeof inner !== 'object' || !Object.hasOwn(inner, step)) return undefined
    return (inner as Readonly<Record<string | number, unknown>>)[step]
  }, value)
}
