/** What a lab's repository has from quorate, brought to the version that is installed: the format of its files, and its workflows. */
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { labFile } from '../../../renderers/renderer.ts'
import { openGit } from '../bundle/revisions/git.ts'
import { migrated, migrations, type Migrated, type Migration } from '../definition/format.ts'
import { readSources } from '../definition/source.ts'
import { FailureError } from '../failure.ts'
import { packageRoot } from '../roots.ts'
import { workflowFiles } from './repository-files.ts'
import { upkeepWorkflow, withSchedule } from './upkeep-schedule.ts'

export interface Upgraded extends Omit<Migrated, 'sources' | 'unread'> {
  /** All that were written, relative to the repository, sorted. */
  readonly files: readonly string[]
}

/**
 * Throws a FailureError, and then nothing was written: exit 2 where git could not bring back a file that would be, or the lab's format is not known yet;
 * exit 1 where a file of the lab cannot be read.
 */
export async function upgradeRepository(
  repoRoot: string,
  labFolder: string,
  all: readonly Migration[] = migrations,
): Promise<Upgraded> {
  const { sources, unread, ...format } = migrated(readSources(labFolder), all)
  if (format.from > format.to) throw tooNew(labFolder, format)
  if (unread.length > 0) throw noYaml(labFolder, unread)
  const lab = relative(repoRoot, labFolder).split(sep).join('/')
  const texts = new Map([
    ...sources.map(({ path, text }) => [lab === '' ? path : `${lab}/${path}`, text] as const),
    ...(await olderWorkflows(repoRoot, readWindow(labFolder))),
  ])
  const files = [...texts.keys()].toSorted()
  await requireCommitted(repoRoot, files)
  for (const [path, text] of texts) {
    await mkdir(dirname(join(repoRoot, path)), { recursive: true })
    await writeFile(join(repoRoot, path), text)
  }
  return { ...format, files }
}

/** From the text, because a lab in an older format does not load. */
function readWindow(labFolder: string): string | undefined {
  const text = readSources(labFolder).find(({ path }) => path === labFile)?.text ?? ''
  return /^[^#\n]*\bwindow:\s*['"]?((?:Sun|Mon|Tue|Wed|Thu|Fri|Sat) \d\d:\d\d.\d\d:\d\d)/m.exec(text)?.[1]
}

/** A workflow that its owner removed stays away. What the others are made of comes with them. */
async function olderWorkflows(
  repoRoot: string,
  window: string | undefined,
): Promise<readonly (readonly [string, string])[]> {
  const all = await Promise.all(
    workflowFiles.map(async (path) => {
      const [own, there] = await Promise.all([packageRoot, repoRoot].map((root) => textIn(join(root, path))))
      return {
        path,
        own: path === upkeepWorkflow ? withSchedule(own ?? '', window) : (own ?? ''),
        there: there ?? null,
        isWorkflow: path.startsWith('.github/workflows/'),
      }
    }),
  )
  if (all.every(({ there }) => there === null)) return []
  return all.flatMap(({ path, own, there, isWorkflow }) =>
    own === there || (there === null && isWorkflow) ? [] : [[path, own] as const],
  )
}

/** Null where there is no such file. */
async function textIn(file: string): Promise<string | null> {
  try {
    return await readFile(file, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

function tooNew(where: string, { from, to }: Pick<Migrated, 'from' | 'to'>): FailureError {
  const what = `the lab's files are in format ${from}, and this version of quorate knows formats up to ${to}`
  const next = 'install the version that package.json names: npm ci'
  return new FailureError({ code: 'lab-format-newer', what, where, now: 'nothing was written', next }, 2)
}

function noYaml(where: string, unread: readonly string[]): FailureError {
  const what = `${unread.join(', ')} cannot be read, and would stay in the old format`
  const next = 'fix what "npx quorate check" of the older version reports, then run this again'
  return new FailureError({ code: 'lab-invalid', what, where, now: 'nothing was written', next }, 1)
}

async function requireCommitted(repoRoot: string, all: readonly string[]): Promise<void> {
  const files = all.filter((file) => existsSync(join(repoRoot, file)))
  if (files.length === 0) return
  const git = await openGit(repoRoot)
  const commit = (await git?.head()) ?? null
  const [first, ...more] = git === null || commit === null ? files : await git.unsaved(commit, files)
  if (first === undefined) return
  const others = more.length === 0 ? '' : ` and ${more.length} more`
  throw new FailureError(
    {
      code: 'uncommitted-changes',
      what: `${first}${others} would be changed, and git does not have the present version`,
      where: repoRoot,
      now: 'nothing was written',
      next: 'commit first: then "git diff" shows what the upgrade changed, and "git restore" undoes it',
    },
    2,
  )
}
