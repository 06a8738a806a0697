/** The labs that both versions get, and the command lines that run on them. They come from this checkout. */
import { createHash } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { filterValues, mapValues } from '../../renderers/shared/collections.ts'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { brokenLabNames, brokenLabSources } from '../definition/broken-lab.ts'
import { listMistakeLabs } from '../renderers/mistakes/index.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { buildSettingCase, listSettingCommits, locateAllSettings } from '../settings/setting-cases.ts'
import { writeOutDefaultBackups } from './default-backups.ts'
import { labsWithNewPlans, newCases, newLabFiles, newLabKeys, rewrittenFiles } from './intended-differences.ts'

/** File contents by path relative to the lab's folder. */
export type LabFiles = Readonly<Record<string, string>>

export interface LabCase {
  readonly kind: 'lab'
  readonly name: string
  /** The lab in the repository's only commit. Without it, nothing is committed. */
  readonly before?: LabFiles
  /** The working tree. */
  readonly files: LabFiles
  /** The words after "quorate". */
  readonly lines: readonly string[]
}

/** Chooses cases by name. `isQuick` says whether a case is in the selection of --quick. */
export type CaseFilter = (name: string, isQuick: boolean) => boolean

const checks = ['check', 'check --json']
const failures = ['failures', 'failures --json']
const plans = ['plan', 'plan --json']
const diffs = ['diff', 'diff --json']
const otherFormats = ['diff --format markdown', 'diff --format mermaid', 'plan --format mermaid', 'render --out out']
const againstBase = (lines: readonly string[]) => lines.map((line) => `${line} --base HEAD`)

const toFiles = (sources: readonly LabSourceFile[]): LabFiles =>
  Object.fromEntries(sources.map(({ path, text }) => [path, text]).toSorted(([a], [b]) => (a! < b! ? -1 : 1)))

const withoutNewKeys = (text: string) => newLabKeys.reduce((rest, key) => rest.replace(key, ''), text)

const toReleasedFiles = (values: Parameters<typeof labValuesToSources>[0]): LabFiles =>
  toFiles(
    labValuesToSources(values)
      .filter(({ path }) => !newLabFiles.includes(path))
      .map((source) => ({ ...source, text: withoutNewKeys(source.text) })),
  )

const makeComparable = (files: LabFiles): LabFiles =>
  writeOutDefaultBackups(filterValues(files, (_text, path) => !rewrittenFiles.includes(path)))

/** Some labs of the tests mix real addresses with names that are reserved for documentation, which is an error now. */
const withOwnNames = (files: LabFiles): LabFiles =>
  mapValues(files, (text) => text.replaceAll(/\bexample\.(?:com|net|org)\b|\bremote\.example\b/g, 'example-lab.org'))

/** A number below `limit`. It depends only on the name, so that a new case does not change what the others run. */
const pickByName = (name: string, limit: number) => createHash('sha256').update(name).digest().readUInt32BE() % limit

/**
 * There are thousands of settings' labs and changes, and all commands on all of them take over an hour. Unless
 * `everyCommand` is set, each lab is rendered and each change is planned, and the other commands run on a sample.
 */
export function listLabCases(isWanted: CaseFilter, everyCommand: boolean): readonly LabCase[] {
  const cases = new Map<string, LabCase>()
  // Many settings share a lab or a change. Such a case is listed once, under its first name.
  const add = (name: string, files: LabFiles, lines: readonly string[], before?: LabFiles) => {
    const key = JSON.stringify([name.split('/')[0], before, files])
    if (cases.has(key)) return

    const committed = before && { before: makeComparable(before) }
    cases.set(key, { kind: 'lab', name, files: makeComparable(files), lines, ...committed })
  }
  const isSampled = (name: string, oneIn: number) => isWanted(name, pickByName(name, oneIn) === 0)
  // Each line runs in one of `turns` cases.
  const takeTurns = (name: string, lines: readonly string[], turns = lines.length) =>
    lines.filter((_line, index) => everyCommand || index === pickByName(`${name} ${lines[0]}`, turns))

  // lab/ is left out, because it may use keys that the release does not have.
  for (const folder of [...listFolders('docs/examples'), ...listFolders('test/labs')]) {
    if (!isWanted(`labs/${folder}`, !folder.startsWith('test/'))) continue
    const files = toFiles(readLabSourceFiles(join(repositoryRoot, folder)))
    const ownPlans = labsWithNewPlans.includes(folder) ? [] : plans
    add(`labs/${folder}`, folder.startsWith('test/') ? withOwnNames(files) : files, [
      ...checks,
      'render --json',
      ...failures,
      ...ownPlans,
      ...diffs,
      ...otherFormats,
    ])
  }

  const mistakeLines = (name: string) => [...checks, ...takeTurns(name, ['render --json', ...failures], 15)]
  for (const name of brokenLabNames)
    if (isSampled(`errors/${name}`, 8)) add(`errors/${name}`, toFiles(brokenLabSources(name)), mistakeLines(name))
  for (const { name, files, before } of listMistakeLabs()) {
    if (!isSampled(`mistakes/${name}`, 30)) continue
    add(`mistakes/${name}`, withOwnNames(files), mistakeLines(name))
    if (before === undefined) continue
    add(`mistakes/${name}, as a change`, files, againstBase([...plans, ...takeTurns(name, diffs, 10)]), before)
  }

  for (const setting of locateAllSettings()) {
    if (!isSampled(`settings/${setting.asked.key}`, 60)) continue
    for (const [what, from, to] of listSettingCommits(buildSettingCase(setting))) {
      const name = `settings/${setting.asked.key} ${what}`
      const [before, files] = [toReleasedFiles(from), toReleasedFiles(to)]
      add(name, files, ['render --json', ...takeTurns(name, [...checks, ...failures], 12)])
      add(
        `${name}, as a change`,
        files,
        againstBase([...takeTurns(name, plans), ...takeTurns(name, diffs, 20)]),
        before,
      )
    }
  }
  return [...cases.values()].filter(({ name }) => !newCases.some((pattern) => pattern.test(name)))
}

function listFolders(parent: string): readonly string[] {
  const entries = readdirSync(join(repositoryRoot, parent), { withFileTypes: true })
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => `${parent}/${name}`)
}
