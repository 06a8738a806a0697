/** Runs one version's command line in this process, and records what a user would see. */
import { execFileSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import type { runCli } from '../../scripts/quorate.ts'
import { createMemoryFolder } from '../memory-folder.ts'
import { plainCliHooks, recordingTerminal } from '../tools/recording-terminal.ts'
import type { Observations } from './differences.ts'
import type { LabCase, LabFiles } from './lab-cases.ts'
import { valueAtPath } from '../../scripts/lib/definition/value-at-path.ts'
import { changedSchemaPaths } from './intended-differences.ts'

type CommandLine = typeof runCli

async function runLine(run: CommandLine, line: string, more: readonly string[] = []): Promise<Observations> {
  const { printed, terminal } = recordingTerminal({ columns: 120 })
  const exit = await run([...line.split(' '), ...more], terminal, plainCliHooks)
  return { [`${line}: exit code`]: String(exit), [`${line}: stdout`]: printed.out, [`${line}: stderr`]: printed.note }
}

function readComparableSchema(root: string): string {
  const schema = JSON.parse(readFileSync(join(root, 'lab.schema.json'), 'utf8')) as { $defs: object }
  for (const path of changedSchemaPaths.map((each) => each.split('.')))
    Reflect.deleteProperty(valueAtPath(schema.$defs, path.slice(0, -1)) ?? {}, path.at(-1)!)
  return `${JSON.stringify(schema, null, 2)}\n`
}

/** The version, the schema, and the help of every command that the help lists. */
export async function observeHelp(run: CommandLine, root: string): Promise<Observations> {
  const seen = await runLine(run, '--version')
  seen['lab.schema.json'] = readComparableSchema(root)
  const commands = ['']
  for (const command of commands) {
    Object.assign(seen, await runLine(run, `${command}--help`))
    const help = seen[`${command}--help: stdout`] ?? ''
    if (!/^Usage: .*\[command\]/m.test(help)) continue
    for (const [, name] of help.matchAll(/^ {2}(?!help |npx |quorate )([a-z][a-z-]+) /gm))
      commands.push(`${command}${name} `)
  }
  if (!commands.includes('secrets set ')) throw new Error(`the help lists only these commands: ${commands.join(', ')}`)
  return seen
}

export async function observeLab(run: CommandLine, { before, files, lines }: LabCase): Promise<Observations> {
  const folder = realpathSync(createMemoryFolder('quorate-release-'))
  const start = process.cwd()
  try {
    createRepository(folder, before)
    writeLab(folder, files)
    process.chdir(folder)
    const seen: Observations = {}
    // Plans are compared in full.
    for (const line of lines)
      Object.assign(seen, await runLine(run, line, line.startsWith('plan') ? ['--verbose'] : []))
    for (const [label, text] of Object.entries(seen)) seen[label] = text.replaceAll(folder, '<repository>')
    return { ...seen, ...readFiles(join(folder, 'out'), 'out/') }
  } finally {
    process.chdir(start)
    rmSync(folder, { recursive: true, force: true })
  }
}

/** The commit has a fixed date, so that its hash is the same in every run. */
function createRepository(folder: string, committed: LabFiles | undefined): void {
  const identity = { NAME: 'Test', EMAIL: 'test@example.net', DATE: '2026-01-01T00:00:00Z' }
  const env: NodeJS.ProcessEnv = { PATH: process.env['PATH'], HOME: folder, GIT_CONFIG_NOSYSTEM: '1' }
  for (const [key, value] of Object.entries(identity)) env[`GIT_AUTHOR_${key}`] = env[`GIT_COMMITTER_${key}`] = value
  writeFileSync(join(folder, '.gitignore'), 'node_modules/\nout/\n')
  if (committed !== undefined) writeLab(folder, committed)
  const commit = committed === undefined ? '' : '&& git add --all && git commit -qm base'
  execFileSync('sh', ['-c', `git init -q --template= -b main ${commit}`], { cwd: folder, env })
}

function writeLab(folder: string, files: LabFiles): void {
  rmSync(join(folder, 'lab'), { recursive: true, force: true })
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, 'lab', path)), { recursive: true })
    writeFileSync(join(folder, 'lab', path), text)
  }
}

/** Labels each file with `prefix` and its path, and starts its text with its mode. Follows no symbolic link. */
export function readFiles(folder: string, prefix: string): Observations {
  const seen: Observations = {}
  for (const entry of existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []) {
    const [path, label] = [join(folder, entry.name), `${prefix}${entry.name}`]
    if (entry.isDirectory()) Object.assign(seen, readFiles(path, `${label}/`))
    else if (entry.isSymbolicLink()) seen[label] = `link to ${readlinkSync(path)}`
    else if (entry.isFile())
      seen[label] = `mode ${(statSync(path).mode & 0o7777).toString(8)}\n${readFileSync(path, 'utf8')}`
  }
  return seen
}
