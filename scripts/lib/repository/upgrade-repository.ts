/**
 * Upgrades a lab's repository to the installed version of quorate: the format of the lab's files, the workflows, and
 * the settings of npm, Dependabot and the editor.
 */
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative, sep } from 'node:path'
import { labFile } from '../../../renderers/renderer.ts'
import { openGitRepository } from '../bundle/revisions/git.ts'
import {
  migrateLabFiles,
  labFormatMigrations,
  type LabFormatMigrationResult,
  type LabFormatMigration,
} from '../definition/format-migrations.ts'
import { readLabSourceFiles, type LabSourceFile } from '../definition/read-sources.ts'
import { failed } from '../failure.ts'
import { quoratePackageRoot } from '../roots.ts'
import { dependabotPath, type SuggestedEdit } from './dependabot-settings.ts'
import { addSchemaMappings, editorSettingsPath } from './editor-settings.ts'
import {
  checksumsPath,
  findReplacedEdit,
  formatChecksums,
  listReplacedPins,
  type GeneratedFile,
  type ReplacedEdit,
  type ReplacedPin,
} from './generated-files.ts'
import { npmSettingsPath, bundledGitHubWorkflowPaths, addNpmSettings } from './repository-files.ts'
import { planDependabotUpgrade } from './upgrade-dependabot.ts'
import { upkeepWorkflowPath, insertCronIntoUpkeepWorkflow } from './upkeep-schedule.ts'

export interface LabRepoUpgradeResult extends Omit<LabFormatMigrationResult, 'sources' | 'invalidFiles'> {
  /** All files that were written, relative to the repository and sorted. */
  readonly files: readonly string[]
  /** The user's edits that were overwritten. Absent if there are none. */
  readonly replacedEdits?: readonly ReplacedEdit[]
  /** The newer pins of actions that were overwritten. Absent if there are none. */
  readonly replacedPins?: readonly ReplacedPin[]
  /** What is left to the user, because the file has their edits. Absent if there is nothing. */
  readonly suggestedEdits?: readonly SuggestedEdit[]
}

/**
 * Throws a FailureError without writing anything: exit 2 if a file to be changed is not committed or the lab's format
 * is too new, exit 1 if a lab file cannot be read.
 */
export async function upgradeRepository(
  repoRoot: string,
  labFolder: string,
  all: readonly LabFormatMigration[] = labFormatMigrations,
): Promise<LabRepoUpgradeResult> {
  const original = readLabSourceFiles(labFolder)
  const { sources, invalidFiles, ...format } = migrateLabFiles(original, all)
  if (format.from > format.to)
    throw failed('lab-format-newer', labFolder, {
      what: `the lab's files are in format ${format.from}, but this version of quorate supports only formats up to ${format.to}`,
      now: 'nothing was written',
      next: 'install the version listed in package.json: npm ci',
      exit: 2,
    })
  if (invalidFiles.length > 0)
    throw failed('lab-invalid', labFolder, {
      what: `${invalidFiles.join(', ')} cannot be read, and so cannot be converted to the new format`,
      now: 'nothing was written',
      next: 'run "npx --no-install quorate check" with the older version, fix the errors, then try again',
      exit: 1,
    })
  const lab = relative(repoRoot, labFolder).split(sep).join('/')
  const generated = await listGeneratedFiles(repoRoot, readUpkeepWindow(original))
  const workflows = generated.filter(({ own, there }) => own !== there)
  const texts = new Map(sources.map(({ path, text }) => [lab === '' ? path : `${lab}/${path}`, text]))
  for (const { path, own } of workflows) texts.set(path, own)
  await requireCommitted(repoRoot, [...texts.keys()].toSorted())
  const replaced = await listReplacedChanges(repoRoot, workflows)
  for (const [path, text] of await extendSettings(repoRoot, lab)) texts.set(path, text)
  const { text: dependabotText, suggestedEdits } = planDependabotUpgrade(repoRoot, {
    path: lab,
    sourcePaths: original.map(({ path }) => path),
    usesBundledWorkflows: generated.length > 0,
  })
  // It need not be committed either, because it has nothing of the user's.
  if (dependabotText !== undefined) texts.set(dependabotPath, dependabotText)
  for (const [path, text] of texts) {
    await mkdir(dirname(join(repoRoot, path)), { recursive: true })
    await writeFile(join(repoRoot, path), text)
  }
  return {
    ...format,
    files: [...texts.keys()].toSorted(),
    ...replaced,
    ...(suggestedEdits.length > 0 && { suggestedEdits }),
  }
}

/**
 * Returns the new texts of the settings that lack something. These files need not be committed, because the upgrade only
 * adds to them, and an .npmrc may hold a token. Editor settings that the user deleted are not restored.
 */
async function extendSettings(repoRoot: string, labPath: string): Promise<ReadonlyMap<string, string>> {
  const texts = new Map<string, string>()
  for (const [path, extend] of [
    [npmSettingsPath, addNpmSettings],
    [editorSettingsPath, (text: string) => addSchemaMappings(text, labPath)],
  ] as const) {
    const there = (await readIfExists(join(repoRoot, path))) ?? ''
    const extended = extend(there)
    if (extended !== there) texts.set(path, extended)
  }
  return texts
}

/** `there` is null if the file does not exist yet. */
type WantedFile = Omit<GeneratedFile, 'there'> & { readonly there: string | null }

async function listReplacedChanges(
  repoRoot: string,
  outdated: readonly WantedFile[],
): Promise<Pick<LabRepoUpgradeResult, 'replacedEdits' | 'replacedPins'>> {
  const files = outdated.filter((file): file is GeneratedFile => file.there !== null && file.path !== checksumsPath)
  const checksums = (await readIfExists(join(repoRoot, checksumsPath))) ?? ''
  const listVersions = async (path: string) => (await (await openGitRepository(repoRoot))?.fileVersions(path)) ?? []
  const edits = await Promise.all(files.map((file) => findReplacedEdit(file, checksums, () => listVersions(file.path))))
  const replacedEdits = edits.filter((edit) => edit !== null)
  const replacedPins = files.flatMap(listReplacedPins)
  return { ...(replacedEdits.length > 0 && { replacedEdits }), ...(replacedPins.length > 0 && { replacedPins }) }
}

/** Parses the raw text, because a lab in an older format does not load. */
function readUpkeepWindow(sources: readonly LabSourceFile[]): string | undefined {
  const text = sources.find(({ path }) => path === labFile)?.text ?? ''
  return /^[^#\n]*\bwindow:\s*['"]?((?:Sun|Mon|Tue|Wed|Thu|Fri|Sat) \d\d:\d\d.\d\d:\d\d)/m.exec(text)?.[1]
}

/** A workflow that the user deleted is not restored. The actions and scripts that workflows use are always included. */
async function listGeneratedFiles(repoRoot: string, window: string | undefined): Promise<readonly WantedFile[]> {
  const all: (WantedFile & { readonly isWorkflow: boolean })[] = []
  for (const path of bundledGitHubWorkflowPaths) {
    const shipped = (await readIfExists(join(quoratePackageRoot, path))) ?? ''
    const own = path === upkeepWorkflowPath ? insertCronIntoUpkeepWorkflow(shipped, window) : shipped
    const there = await readIfExists(join(repoRoot, path))
    all.push({ path, own, there, isWorkflow: path.startsWith('.github/workflows/') })
  }
  // A lab without quorate's workflows may have the user's own under the same names, such as deploy.yml.
  const usesBundledFiles = all.some(
    ({ there, isWorkflow }) => there !== null && (!isWorkflow || there.includes('.github/actions/')),
  )
  if (!usesBundledFiles) return []
  // The rehearsal used to be a job in pull-request.yml. Until that file refers to rehearsal.yml, the user has not deleted it.
  const predatesRehearsal = all.some(
    ({ path, there }) => path.endsWith('/pull-request.yml') && there?.includes('rehearsal.yml') === false,
  )
  const isNew = (path: string) => predatesRehearsal && path.endsWith('/rehearsal.yml')
  const checksums = {
    path: checksumsPath,
    own: formatChecksums(all.map(({ path, own }) => [path, own])),
    there: await readIfExists(join(repoRoot, checksumsPath)),
  }
  const present = all.filter(({ path, there, isWorkflow }) => there !== null || !isWorkflow || isNew(path))
  return [...present, checksums]
}

/** Returns null if the file does not exist. */
async function readIfExists(file: string): Promise<string | null> {
  try {
    return await readFile(file, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

async function requireCommitted(repoRoot: string, all: readonly string[]): Promise<void> {
  const files = all.filter((file) => existsSync(join(repoRoot, file)))
  if (files.length === 0) return
  const git = await openGitRepository(repoRoot)
  const commit = (await git?.head()) ?? null
  const [first, ...more] = git === null || commit === null ? files : await git.unrecoverableFiles(commit, files)
  if (first === undefined) return
  const others = more.length === 0 ? '' : ` and ${more.length} more`
  throw failed('uncommitted-changes', repoRoot, {
    what: `the upgrade would overwrite uncommitted changes in ${first}${others}`,
    now: 'nothing was written',
    next: 'commit first, so that you can review the upgrade with "git diff" and undo it with "git restore"; a file that git ignores needs "git add --force"',
    exit: 2,
  })
}
