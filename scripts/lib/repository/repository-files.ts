/**
 * Generates all files of a new lab's repository, except the pinned quorate package, which comes from pack-quorate.ts.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { template } from '../../../renderers/shared/templates/template.ts'
import { formatTextWithPlaceholderNames } from '../bundle/text.ts'
import { formatYaml } from '../definition/yaml/format-yaml.ts'
import { quoratePackageRoot } from '../roots.ts'
import { formatSopsConfig } from '../secrets/first-recipient.ts'
import type { InitWizardAnswers } from './answers.ts'
import { generateNewLabYamlFiles } from './lab-files.ts'
import { addNpmSettings, npmSettingsPath } from './npm-settings.ts'
import readme from './readme.njk'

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

/** Returns the files by path relative to the repository, with forward slashes. Needs no network. */
export async function generateNewLabRepositoryFiles(
  answers: InitWizardAnswers,
  renderers: readonly Renderer[],
  ci: LabCiSystem = 'github',
): Promise<Readonly<Record<string, string>>> {
  const { version } = JSON.parse(await readShipped('package.json')) as { readonly version: string }
  // The name that npm, and therefore packQuorateTarball(), gives the file.
  const packageFile = `quorate-${version}.tgz`
  const lab = Object.entries(generateNewLabYamlFiles(answers, renderers)).map(
    ([path, text]) => [`lab/${path}`, text] as const,
  )
  const nodes = answers.nodes.map(({ name }) => name)
  const pins = [...nodes, ...(answers.witness === null ? [] : [answers.witness])].map((node) => `${node}=SHA256:…`)
  const addresses = answers.nodes.map(({ name, addresses: [first = ''] }) => `${name}=${first.split('/')[0]}`)
  const hasExampleGuest = lab.some(([path]) => path.startsWith('lab/guests/'))
  return {
    'README.md': formatTextWithPlaceholderNames(
      template(readme, { name: answers.name, packageFile, pins, addresses, ci, hasExampleGuest }),
    ),
    'package.json': json({ private: true, dependencies: { quorate: `file:${packageFile}` } }),
    [npmSettingsPath]: addNpmSettings(''),
    '.gitignore': ['node_modules/', 'out/', 'quorate-demo/', 'quorate-site/', ''].join('\n'),
    '.sops.yaml': formatSopsConfig('lab/secrets.yaml', answers.recipients),
    '.vscode/extensions.json': json({ recommendations: ['redhat.vscode-yaml'] }),
    // Each file refers to its locally installed schema, so the online schema store is not needed.
    '.vscode/settings.json': json({ 'yaml.schemaStore.enable': false }),
    ...(ci === 'github' ? await generateGitHubFiles() : {}),
    ...Object.fromEntries(lab),
  }
}

async function generateGitHubFiles(): Promise<Readonly<Record<string, string>>> {
  const workflows = await Promise.all(
    bundledGitHubWorkflowPaths.map(async (path) => [path, await readShipped(path)] as const),
  )
  return { '.github/dependabot.yml': formatYaml(dependabotConfig), ...Object.fromEntries(workflows) }
}

async function readShipped(path: string): Promise<string> {
  return await readFile(join(quoratePackageRoot, path), 'utf8')
}

function json(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`
}

/** Dependabot finds the actions used in workflows by itself, but other folders must be listed. */
const dependabotConfig = {
  version: 2,
  updates: [
    {
      'package-ecosystem': 'npm',
      directory: '/',
      schedule: { interval: 'weekly' },
      // A package with this name on the registry is not ours.
      ignore: [{ 'dependency-name': 'quorate' }],
    },
    {
      'package-ecosystem': 'github-actions',
      directories: ['/', '/.github/actions/setup'],
      schedule: { interval: 'weekly' },
    },
  ],
}
