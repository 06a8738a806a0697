/** The measured durations of the test files, and the division of work by them. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { FileResult } from './counts.ts'

/** Seconds, by the path of the file below test/. */
export type Durations = Readonly<Record<string, readonly [cpu: number, wall: number]>>

/**
 * The wall-clock seconds of a file in its slow suite, by its path below test/. An ordinary file has both kinds of entry,
 * because it tries more cases in the long suite.
 */
export type SlowDurations = Readonly<Record<string, number>>

const durationsPath = join(import.meta.dirname, 'durations.json')
const slowDurationsPath = join(import.meta.dirname, 'slow-durations.json')

export const readDurations = (path = durationsPath) => JSON.parse(readFileSync(path, 'utf8')) as Durations

export const readSlowDurations = (path = slowDurationsPath) => JSON.parse(readFileSync(path, 'utf8')) as SlowDurations

/**
 * Replaces the entries of these files, and drops those of deleted files. Ignores a file with a failed or skipped test,
 * because it would seem cheaper than it is.
 */
export function saveDurations(results: readonly FileResult[], path = durationsPath): void {
  const durations = { ...readDurations(path) }
  for (const { file, cpu, wall, passed, failed, skipped } of results)
    if (passed > 0 && failed + skipped === 0) durations[file] = [cpu, wall]
  writeEntries(path, durations, (seconds) => `[${seconds.map((each) => Number(each.toFixed(1))).join(', ')}]`)
}

/** Replaces the entries of these files, and drops those of deleted files. */
export function saveSlowDurations(measured: SlowDurations, path = slowDurationsPath): void {
  writeEntries(path, { ...readSlowDurations(path), ...measured }, String)
}

function writeEntries<Value>(path: string, entries: Readonly<Record<string, Value>>, format: (value: Value) => string) {
  const lines = Object.entries(entries)
    .filter(([file]) => existsSync(join(import.meta.dirname, '..', file)))
    .map(([file, value]) => `  "${file}": ${format(value)}`)
  writeFileSync(path, `{\n${lines.toSorted().join(',\n')}\n}\n`)
}

export type Estimate = (file: string) => number

export const sumSeconds = (files: readonly string[], estimate: Estimate) =>
  files.reduce((sum, file) => sum + estimate(file), 0)

/** Divides the files into `count` parts that take about equally long. The files keep their order. */
export function divideIntoParts(files: readonly string[], count: number, estimate: Estimate): readonly string[][] {
  const parts = Array.from({ length: count }, () => ({ seconds: 0, files: new Set<string>() }))
  for (const file of files.toSorted((a, b) => estimate(b) - estimate(a))) {
    const shortest = parts.reduce((best, part) => (part.seconds < best.seconds ? part : best))
    shortest.files.add(file)
    shortest.seconds += estimate(file)
  }
  return parts.map((part) => files.filter((file) => part.files.has(file)))
}

/**
 * Groups neighbouring files, because the files of one process load their code once and copy the same deployed hosts.
 * The batches get shorter towards the end, so that all lanes finish at about the same time.
 */
export function groupIntoBatches(files: readonly string[], lanes: number, estimate: Estimate): readonly string[][] {
  const batches: string[][] = []
  let room = 0
  for (const [index, file] of files.entries()) {
    if (estimate(file) >= room) {
      batches.push([])
      // Starting a process takes some seconds, and an interrupted slow suite loses its running batches.
      room = Math.min(Math.max(sumSeconds(files.slice(index), estimate) / (lanes + 1), 30), 600)
    }
    batches.at(-1)?.push(file)
    room -= estimate(file)
  }
  return batches
}
