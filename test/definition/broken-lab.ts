/**
 * Builds broken labs from the example lab. test/errors/<name>.txt is a text archive: its files below lab/ replace the
 * example's, "removed" lists the files to leave out, and "report" is what quorate must print.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { formatTextArchive, parseTextArchive } from '../tools/text-archive.ts'

const folder = join(quoratePackageRoot, 'test', 'errors')
const casePath = (name: string) => join(folder, `${name}.txt`)
const readCase = (name: string) => parseTextArchive(readFileSync(casePath(name), 'utf8'), casePath(name))

/** Sorted by name. */
export const brokenLabNames: readonly string[] = readdirSync(folder)
  .map((file) => basename(file, '.txt'))
  .toSorted()

export function readExpectedReport(name: string): string {
  return readCase(name).get('report') ?? ''
}

export function writeExpectedReport(name: string, report: string): void {
  writeFileSync(casePath(name), formatTextArchive(readCase(name).set('report', report)))
}

export function exampleSources(): readonly LabSourceFile[] {
  return readLabSourceFiles(join(quoratePackageRoot, 'docs/examples/demo'))
}

export function brokenLabSources(name: string): readonly LabSourceFile[] {
  const sources = new Map(exampleSources().map((source) => [source.path, source]))
  for (const [heading, text] of readCase(name)) {
    const path = heading.slice('lab/'.length)
    if (heading.startsWith('lab/')) sources.set(path, { path, text })
    else if (heading === 'removed') for (const removed of text.trim().split('\n')) sources.delete(removed)
    else if (heading !== 'report') throw new Error(`${casePath(name)}: "${heading}" is not lab/PATH, removed or report`)
  }
  return [...sources.values()].toSorted((a, b) => (a.path < b.path ? -1 : 1))
}
