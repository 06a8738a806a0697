/**
 * Finds the security-sensitive files in a change. There are two kinds:
 * - Code, which runs during review and later with access to the hosts' keys.
 * - Trust files, which pin SSH host keys or say who can decrypt the secrets.
 */
import { resolve } from 'node:path'
import { findRepoRoot } from '../../roots.ts'
import { openGitRepository } from './git.ts'

/** Matches at any depth, because quorate may be in a sub-folder. */
const codeFolders = /(?:^|\/)(?:renderers|scripts|node_modules|\.github|\.ci)\//
/** Files that npm and the build read. */
const buildFiles =
  /(?:^|\/)(?:package\.json|package-lock\.json|npm-shrinkwrap\.json|\.npmrc|tsconfig[^/]*\.json|lab\.schema\.json|[^/]+\.(?:tgz|tar\.gz))$/
/** Includes the lab's own templates, because nunjucks is not a sandbox. */
const templates = /\.njk$/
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

/**
 * Lists the code and trust files that differ between a commit and the working tree. The paths are sorted and relative
 * to the repository root.
 */
export async function listSensitiveChanges(labFolder: string, commit: string | null): Promise<readonly string[]> {
  const git = await openGitRepository(findRepoRoot(resolve(labFolder)))
  if (git === null || commit === null) return []
  return (await git.changedAnywhere(commit))
    .filter((path) => isCodeOrBuildFilePath(path) || isKnownHostsOrSopsConfig(path))
    .toSorted()
}
