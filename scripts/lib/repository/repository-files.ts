/** Generates the files of a new lab's repository. */
import { readFile, mkdtemp, readdir, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { promisify } from 'node:util'
import type { Renderer } from '../../../renderers/renderer.ts'
import { template } from '../../../renderers/shared/templates/template.ts'
import { formatWithPlaceholders } from '../bundle/text.ts'
import { quoratePackageRoot } from '../roots.ts'
import { formatSopsConfig } from '../secrets/creation-rule.ts'
import { failed } from '../failure.ts'
import type { InitAnswers } from './answers.ts'
import { dependabotPath, formatDependabotSettings, listComposeFolders, toAppFolder } from './dependabot-settings.ts'
import { editorSettingsPath, formatEditorSettings } from './editor-settings.ts'
import { hasExampleContainer } from './example-guests.ts'
import { checksumsPath, formatChecksums } from './generated-files.ts'
import { generateNewLabYamlFiles } from './lab-files.ts'
import readme from './readme.njk'
import { parseAndValidateLab } from '../definition/definition.ts'
import { acceptDocumentationValues } from '../definition/rules/example-values.ts'

/** Copied unchanged from quorate's own repository. A test compares this list with the package's contents. */
export const bundledGitHubWorkflowPaths = [
  '.github/actions/deployed.sh',
  '.github/actions/setup/action.yml',
  '.github/actions/vpn.sh',
  '.github/workflows/comment.yml',
  '.github/workflows/deploy.yml',
  '.github/workflows/drift.yml',
  '.github/workflows/pull-request.yml',
  '.github/workflows/rehearsal.yml',
  '.github/workflows/restore-test.yml',
  '.github/workflows/site.yml',
  '.github/workflows/upkeep.yml',
]

/** The CI system that a new lab gets files for. */
export type LabCiSystem = 'github' | 'none'

/** All files except quorate's tarball, by path relative to the repository, with forward slashes. Needs no network. */
export async function generateNewLabRepositoryFiles(
  answers: InitAnswers,
  renderers: readonly Renderer[],
  ci: LabCiSystem = 'github',
): Promise<Readonly<Record<string, string>>> {
  const sources = Object.entries(generateNewLabYamlFiles(answers, renderers)).map(([path, text]) => ({ path, text }))
  const definition = parseAndValidateLab(sources, 'lab', renderers, { isLenient: true })
  const accepted = acceptDocumentationValues(sources, definition, 'This value was given to init.')
  return await generateRepositoryFiles(answers, Object.fromEntries(accepted.map(({ path, text }) => [path, text])), ci)
}

/** Like `generateNewLabRepositoryFiles`. The paths of `files` are relative to the lab's folder. */
export async function generateImportedRepositoryFiles(
  lab: Pick<InitAnswers, 'name' | 'recipients'> & { readonly files: LabFiles },
  ci: LabCiSystem,
): Promise<Readonly<Record<string, string>>> {
  return await generateRepositoryFiles({ ...lab, nodes: [], witness: null, isImported: true }, lab.files, ci)
}

type LabFiles = Readonly<Record<string, string>>

async function generateRepositoryFiles(
  answers: Pick<InitAnswers, 'name' | 'recipients' | 'nodes' | 'witness' | 'installed'> & {
    readonly isImported?: true
  },
  labFiles: LabFiles,
  ci: LabCiSystem,
): Promise<Readonly<Record<string, string>>> {
  const { version } = JSON.parse(await readShipped('package.json')) as { readonly version: string }
  // The name that npm, and therefore packQuorateTarball(), gives the file.
  const packageFile = `quorate-${version}.tgz`
  const lab = Object.entries(labFiles).map(([path, text]) => [`lab/${path}`, text] as const)
  const nodes = answers.nodes.map(({ name }) => name)
  const pins = [...nodes, ...(answers.witness === null ? [] : [answers.witness])].map((node) => `${node}=SHA256:…`)
  const addresses = answers.nodes.map(({ addresses: [first = ''] }) => first.split('/')[0])
  const isImported = answers.isImported === true
  const arePinned = isImported || (answers.installed !== undefined && answers.witness === null)
  const hasExampleGuest = hasExampleContainer(labFiles)
  return {
    'README.md': formatWithPlaceholders(
      template(readme, {
        name: answers.name,
        packageFile,
        pins,
        addresses,
        ci,
        hasExampleGuest,
        isImported,
        arePinned,
      }),
    ),
    'package.json': json({ private: true, dependencies: { quorate: `file:${packageFile}` } }),
    [npmSettingsPath]: addNpmSettings(''),
    '.gitignore': ['node_modules/', '/out/', 'quorate-demo/', 'quorate-site/', ''].join('\n'),
    '.sops.yaml': formatSopsConfig('lab/secrets.yaml', answers.recipients),
    '.vscode/extensions.json': json({ recommendations: ['redhat.vscode-yaml'] }),
    [editorSettingsPath]: formatEditorSettings(),
    ...(ci === 'github' ? await generateGitHubFiles(labFiles) : {}),
    ...Object.fromEntries(lab),
  }
}

async function generateGitHubFiles(labFiles: LabFiles): Promise<Readonly<Record<string, string>>> {
  const appFolders = listComposeFolders(Object.keys(labFiles)).length > 0 ? [toAppFolder('lab')] : []
  const workflows = await Promise.all(
    bundledGitHubWorkflowPaths.map(async (path) => [path, await readShipped(path)] as const),
  )
  return {
    [dependabotPath]: formatDependabotSettings({ appFolders, generatedWorkflows: [], hasOwnActions: false }),
    [checksumsPath]: formatChecksums(workflows),
    ...Object.fromEntries(workflows),
  }
}

async function readShipped(path: string): Promise<string> {
  return await readFile(join(quoratePackageRoot, path), 'utf8')
}

function json(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`
}

export const npmSettingsPath = '.npmrc'

const npmSettings = `# If quorate is not installed here, npx must fail instead of downloading an unrelated package with that name.
yes=false
`

/** Appends the setting to the text of an .npmrc. If the user has set `yes`, the text is returned unchanged. */
export function addNpmSettings(text: string): string {
  if (/^[ \t]*yes[ \t]*(?:=|\r?$)/m.test(text)) return text
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n'
  const separator = text === '' || text.endsWith('\n') ? '' : lineEnd
  return `${text}${separator}${npmSettings.replaceAll('\n', lineEnd)}`
}

/**
 * Packs the running quorate from a checkout's sources or from the installed package, and returns it under npm's file
 * name. The repository includes the tarball, so that `npm install` finds it both locally and in CI. Needs no network.
 * Throws a FailureError (exit 2).
 */
export async function packQuorateTarball(): Promise<Readonly<Record<string, Uint8Array>>> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-package-'))
  const checkoutPackScript = join(quoratePackageRoot, 'scripts/build/package-file.js')
  const [program, ...args] = existsSync(checkoutPackScript)
    ? [process.execPath, checkoutPackScript, folder]
    : ['npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', folder]
  try {
    await promisify(execFile)(program, args, { cwd: quoratePackageRoot })
    const [file = ''] = await readdir(folder)
    return { [file]: await readFile(join(folder, file)) }
  } catch (error) {
    const { stderr = '', message } = error as Error & { readonly stderr?: string }
    const what = `quorate cannot be packaged for the new repository: ${stderr.trim() || message}`
    const next = 'check that "npm --version" works; in a checkout of quorate, run npm ci'
    throw failed('pack-failed', quoratePackageRoot, { what, now: 'nothing was written', next, exit: 2, cause: error })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
