/**
 * Checks the direction of imports: scripts/commands → scripts/lib → renderers, and within lib from later stages of the
 * pipeline to earlier ones.
 */
import { posix } from 'node:path'
import type { SourceFile } from './source-tree.ts'

/** In pipeline order. A stage may import the stages before it. */
const stages = [
  'definition',
  'bundle',
  'rollout',
  'analysis',
  'secrets',
  'ssh',
  'host-script',
  'hosts',
  'proxmox',
  'engine',
  'deploy',
  'procedures',
  'inventory',
  'simulator',
  'rehearsal',
  'bench',
  'repository',
]

/** These come after all stages, and have rules of their own. */
const presentation = ['review', 'site']

/** The folders in renderers/ that lib may import. Proxmox VE and corosync are the platform. */
const rendererFoldersForLib = /^renderers\/(?:shared|proxmox|corosync)\//

/** The files that may import each external package. Each package is confined to one place. */
const externalImporters: Readonly<Record<string, readonly RegExp[]>> = {
  '@actions/core': [/^scripts\/lib\/review\/github\/workflow-commands\.ts$/],
  'age-encryption': [/^scripts\/lib\/secrets\//],
  ajv: [/^scripts\/lib\/definition\//, /^scripts\/lib\/review\/validate-document\.ts$/],
  commander: [/^scripts\/cli\/(command-line|commands\/[a-z-]+)\.ts$/],
  esbuild: [/^scripts\/build\/(build|shared-chunks|text-files)\.js$/, /^scripts\/lib\/definition\/load-renderers\.ts$/],
  nunjucks: [/^renderers\/shared\/templates\/template\.ts$/],
  'simple-git': [/^scripts\/lib\/bundle\/revisions\/git\.ts$/],
  'ssh2-sftp-client': [/^scripts\/lib\/ssh\/[a-z-]+\.ts$/],
  ssh2: [/^scripts\/lib\/ssh\/[a-z0-9-]+\.ts$/, /^scripts\/lib\/simulator\/[a-z-]+\.ts$/],
  yaml: [/^scripts\/lib\/definition\//, /^renderers\/shared\/yaml\//, /^renderers\/apps\/compose\/parse-file\.ts$/],
}

/** Besides the command list in cli/commands/, the only file that may import commands. It runs three of them whole. */
const commandRunner = 'scripts/cli/working-tree-review.ts'

/** Returns one message for each import that breaks the rules. */
export function importProblems(files: readonly SourceFile[]): readonly string[] {
  return files.flatMap((file) =>
    parseImports(file.text).flatMap(({ target, isDynamic }) => {
      const reason = target.startsWith('.')
        ? internalImportProblem(file.path, posix.join(posix.dirname(file.path), target), isDynamic)
        : externalImportProblem(file.path, target)
      return reason === null ? [] : [`${file.path} imports ${target}: ${reason}`]
    }),
  )
}

function parseImports(text: string): readonly { target: string; isDynamic: boolean }[] {
  return [...text.matchAll(/\b(from|import) *(\(?) *'([^'\n]+)'/g)].map(([, , bracket, target = '']) => ({
    target,
    isDynamic: bracket === '(',
  }))
}

function externalImportProblem(from: string, target: string): string | null {
  const name = Object.keys(externalImporters).find((module) => target === module || target.startsWith(`${module}/`))
  const allowed = name === undefined ? undefined : externalImporters[name]
  if (allowed === undefined || allowed.some((pattern) => pattern.test(from))) return null
  return `it is imported in ${allowed.map(({ source }) => source).join(' and ')} only`
}

function internalImportProblem(from: string, to: string, isDynamic: boolean): string | null {
  if (from.startsWith('renderers/')) return rendererProblem(from, to)
  const hostClient = /^.*\/(?=protocol\/)/.exec(to)?.[0]
  if (hostClient !== undefined && !from.startsWith(hostClient)) return 'raw calls are private to the host client'
  if (!from.startsWith('scripts/lib/')) return commandProblem(from, to)
  if (to.startsWith('scripts/lib/')) return stageProblem(stageName(from), stageName(to))
  if (to === 'renderers/renderer.ts' || rendererFoldersForLib.test(to)) return null
  if (to === 'renderers/index.ts' && isDynamic && from === 'scripts/lib/definition/load-renderers.ts') return null
  return to.startsWith('renderers/')
    ? 'lib is given the registry and knows no renderer but proxmox and corosync'
    : 'lib knows only lib and the renderers'
}

function commandProblem(from: string, to: string): string | null {
  if (!isCommand(to)) return null
  if (isCommand(from)) return 'no command imports another; move what they share to scripts/cli/'
  if (!from.startsWith('scripts/cli/') || from.startsWith('scripts/cli/commands/') || from === commandRunner)
    return null
  return 'code that commands share imports no command'
}

function isCommand(path: string): boolean {
  return path.startsWith('scripts/commands/')
}

function rendererProblem(from: string, to: string): string | null {
  if (!to.startsWith('renderers/')) return 'a renderer knows nothing but renderers/'
  if (from === 'renderers/index.ts') return null
  if (to === 'renderers/index.ts') return 'the registry is passed in'
  const folder = to.split('/').length > 2 ? to.split('/')[1] : null
  return folder === null || folder === 'shared' || folder === from.split('/')[1] ? null : 'no renderer knows another'
}

function stageProblem(from: string, to: string): string | null {
  const unknown = [from, to].find((name) => name !== '' && !stages.includes(name) && !presentation.includes(name))
  if (unknown !== undefined) return `add ${unknown} to the stages in import-rules.ts`
  if (to === '' || from === to || from === 'site') return null
  if (to === 'site') return 'only the commands use the site'
  if (from === 'review') return null
  if (to === 'review') return 'only the commands and the site use review'
  if (to === 'analysis') return 'only the commands, review and the site use the analysis'
  if (from === '') return 'what all of lib uses knows no stage'
  return stages.indexOf(to) < stages.indexOf(from) ? null : `${to} comes after ${from}`
}

/** Returns "bundle" for scripts/lib/bundle/revisions/git.ts, and "" for a file directly in lib. */
function stageName(path: string): string {
  const parts = path.split('/')
  return parts.length > 3 ? (parts[2] ?? '') : ''
}
