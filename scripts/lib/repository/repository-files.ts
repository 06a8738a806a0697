/** All files of a new lab's repository but quorate itself, which is a package of a pinned version: own-package.ts brings it. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Renderer } from '../../../renderers/renderer.ts'
import { template } from '../../../renderers/shared/templates/template.ts'
import { shownText } from '../bundle/text.ts'
import { yamlText } from '../definition/yaml/yaml-text.ts'
import { packageRoot } from '../roots.ts'
import type { Answers } from './answers.ts'
import { labFiles } from './lab-files.ts'
import readme from './readme.njk'

/** Of quorate's own, and the same there: a test compares them with what is packed. */
export const workflowFiles = [
  '.github/actions/deployed.sh',
  '.github/actions/setup/action.yml',
  '.github/actions/vpn.sh',
  '.github/workflows/comment.yml',
  '.github/workflows/deploy.yml',
  '.github/workflows/drift.yml',
  '.github/workflows/pull-request.yml',
  '.github/workflows/restore-test.yml',
  '.github/workflows/site.yml',
  '.github/workflows/upkeep.yml',
]

/** By path relative to the repository, with "/". Needs no network. */
export async function repositoryFiles(
  answers: Answers,
  renderers: readonly Renderer[],
): Promise<Readonly<Record<string, string>>> {
  const own = async (path: string) => await readFile(join(packageRoot, path), 'utf8')
  const { version } = JSON.parse(await own('package.json')) as { readonly version: string }
  // As npm names it, and ownPackage() with it.
  const packageFile = `quorate-${version}.tgz`
  const workflows = await Promise.all(workflowFiles.map(async (path) => [path, await own(path)] as const))
  const lab = Object.entries(labFiles(answers, renderers)).map(([path, text]) => [`lab/${path}`, text] as const)
  const nodes = answers.nodes.map(({ name }) => name)
  const pins = nodes.map((node) => `${node}=SHA256:…`)
  const addresses = answers.nodes.map(({ name, addresses: [first = ''] }) => `${name}=${first.split('/')[0]}`)
  return {
    'README.md': shownText(template(readme, { name: answers.name, packageFile, pins, addresses })),
    'package.json': json({ private: true, dependencies: { quorate: `file:${packageFile}` } }),
    '.gitignore': ['node_modules/', 'out/', 'quorate-demo/', 'quorate-site/', ''].join('\n'),
    '.sops.yaml': sopsRules(answers.recipients),
    '.vscode/extensions.json': json({ recommendations: ['redhat.vscode-yaml'] }),
    // Each file names its schema, which is installed: nothing has to be looked up.
    '.vscode/settings.json': json({ 'yaml.schemaStore.enable': false }),
    '.github/dependabot.yml': yamlText(updates),
    ...Object.fromEntries([...workflows, ...lab]),
  }
}

function json(value: object): string {
  return `${JSON.stringify(value, null, 2)}\n`
}

function sopsRules(recipients: readonly string[]): string {
  // With commas, because older versions of SOPS know no list.
  const rule = { path_regex: String.raw`lab/secrets\.yaml$`, age: recipients.join(',') }
  return `# Who may read the lab's secrets: public age keys, separated by commas.\n${yamlText({ creation_rules: [rule] })}`
}

/** Dependabot looks for actions in the workflows, and elsewhere where it is told to. */
const updates = {
  version: 2,
  updates: [
    { 'package-ecosystem': 'npm', directory: '/', schedule: { interval: 'weekly' } },
    {
      'package-ecosystem': 'github-actions',
      directories: ['/', '/.github/actions/setup'],
      schedule: { interval: 'weekly' },
    },
  ],
}
