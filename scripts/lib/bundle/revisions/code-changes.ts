/**
 * Finds the security-sensitive files in a change. There are two kinds:
 * - Code, which runs during review and later with access to the hosts' keys.
 * - Trust files, which pin SSH host keys or say who can decrypt the secrets.
 */
import { lstatSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { findRepoRoot } from '../../roots.ts'
import { openGitRepository } from './git.ts'

/** Matches at any depth, because quorate may be in a sub-folder. */
const codeFolders = /(?:^|\/)(?:renderers|scripts|node_modules|\.github|\.ci)\//
/** Files that npm and the build read. With .gitattributes, a file in the working tree can differ from the committed one. */
const buildFiles =
  /(?:^|\/)(?:package\.json|package-lock\.json|npm-shrinkwrap\.json|\.npmrc|\.gitattributes|tsconfig[^/]*\.json|lab\.schema\.json|[^/]+\.(?:tgz|tar\.gz))$/
/** Includes the lab's own templates, because nunjucks is not a sandbox. */
const templates = /\.njk$/
const hostTemplates = /(?:^|\/)files\/.*\.njk$/s
/** These are only copied to hosts, whatever their names. A template in files/ may have such a path too. */
const applicationFiles = /(?<=(?:^|\/)lab\/apps\/)(?<!(?:^|\/)files\/.*).*/s

/** The pinned SSH host keys, and the list of who can decrypt the secrets. */
const trustFiles = /(?:^|\/)(?:known_hosts|\.sops\.yaml)$/

/** `path` is relative to the repository root and uses "/". */
export function isKnownHostsOrSopsConfig(path: string): boolean {
  return trustFiles.test(path)
}

/** `path` is relative to the repository root and uses "/". */
export function isCodeOrBuildFilePath(path: string): boolean {
  const outside = path.replace(applicationFiles, '')
  return codeFolders.test(outside) || buildFiles.test(outside) || templates.test(outside)
}

/** A file's text before and after a change. A missing file is empty, and null means that the text is unknown. */
export type FileVersions = readonly [old: string | null, next: string | null]

/** Selects the code and trust files. A template for the hosts is not among them if only its literal text changes. */
export async function selectSensitiveChanges(
  paths: readonly string[],
  readVersions: (path: string) => Promise<FileVersions>,
): Promise<readonly string[]> {
  const selected: string[] = []
  for (const path of paths.filter((each) => isCodeOrBuildFilePath(each) || isKnownHostsOrSopsConfig(each))) {
    const isHostTemplate = hostTemplates.test(path) && !codeFolders.test(path)
    if (!isHostTemplate || (await changesTemplateCode(await readVersions(path)))) selected.push(path)
  }
  return selected
}

async function changesTemplateCode([old, next]: FileVersions): Promise<boolean> {
  const { hasSameTemplateCode } = await import('../../../../renderers/shared/templates/template.ts')
  return old === null || next === null || !hasSameTemplateCode(old, next)
}

/**
 * Lists the code and trust files that differ between a commit and the working tree. The paths are sorted and relative
 * to the repository root.
 */
export async function listSensitiveChanges(labFolder: string, commit: string | null): Promise<readonly string[]> {
  const repoRoot = findRepoRoot(resolve(labFolder))
  const git = await openGitRepository(repoRoot)
  if (git === null || commit === null) return []

  const top = resolve(repoRoot, git.prefix.replaceAll(/[^/]+/g, '..'))
  const readVersions = async (path: string): Promise<FileVersions> => [
    (await git.readFile(commit, path)) ?? '',
    readWorkingFile(join(top, path)),
  ]
  return (await selectSensitiveChanges(await git.changedAnywhere(commit), readVersions)).toSorted()
}

/** Null for a symbolic link, whose target can later change under another name. */
function readWorkingFile(path: string): string | null {
  const stats = lstatSync(path, { throwIfNoEntry: false })
  if (stats === undefined) return ''
  return stats.isFile() ? readFileSync(path, 'utf8') : null
}
