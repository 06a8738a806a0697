/** Runs the test files of a folder one at a time, for suites that need the whole machine. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs } from 'node:util'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { formatCounts, oneFailure, parseCounts, sumCounts, type TestCounts } from './counts.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { resumeOptions, resumeSuite } from './resume.ts'

/** Runs the command line that tests `file`, passes each line of its output to `print`, and returns its exit code. */
export type TestFileLauncher = (
  argv: readonly string[],
  print: (line: string) => void,
  file: string,
) => Promise<number | null>

export const launchDirectly: TestFileLauncher = async ([program = '', ...args], print) => {
  const child = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  createInterface({ input: child.stdout }).on('line', print)
  const [exit] = (await once(child, 'close')) as [number | null]
  return exit
}

export function failSuite(what: string, next: string): never {
  process.stdout.write(`${what}\nnext: ${next}\n${formatCounts(oneFailure)}`)
  process.exit(1)
}

/** Returns the files whose name contains one of the patterns, or all files. Exits if a pattern matches nothing. */
export function selectTestFiles(all: readonly string[], patterns: readonly string[]): readonly string[] {
  const unknown = patterns.filter((pattern) => !all.some((name) => name.includes(pattern)))
  if (unknown.length > 0) failSuite(`no test file matches ${unknown.join(', ')}`, 'list the files with --status')
  return all.filter((name) => patterns.length === 0 || patterns.some((pattern) => name.includes(pattern)))
}

/** Reads the command line, runs the pending files, prints the total and sets the exit code. */
export async function runFilesInTurn(folder: string, launch: TestFileLauncher): Promise<void> {
  const { values, positionals } = parseArgs({ allowPositionals: true, options: resumeOptions })
  const all = readdirSync(folder).filter((name) => name.endsWith('.test.ts'))
  const progress = await resumeSuite(basename(folder), selectTestFiles(all, positionals), values)
  let total = progress.earlier
  for (const file of progress.pending) {
    const start = performance.now()
    const counts = await runFile(folder, file, launch)
    progress.record(file, counts, (performance.now() - start) / 1000)
    total = sumCounts([total, counts])
  }
  process.stdout.write(formatCounts(total))
  process.exitCode = total.failed === 0 ? 0 : 1
}

async function runFile(folder: string, file: string, launch: TestFileLauncher): Promise<TestCounts> {
  const args = nodeTypeScriptArgs(join(repositoryRoot, 'test/run.ts'), '--no-skips', '--dir', folder, file)
  let counts = oneFailure
  const print = (line: string) => {
    const found = parseCounts(line)
    if (found === null) process.stdout.write(`${line}\n`)
    else counts = found
  }
  const exit = await launch([process.execPath, ...args], print, file)
  return exit === 0 ? counts : { ...counts, failed: Math.max(1, counts.failed) }
}
