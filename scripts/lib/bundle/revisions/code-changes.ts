/**
 * Finds the security-sensitive files in a change: code, which runs during review and later with access to the hosts'
 * keys, and files that define trust.
 */
import { resolve } from 'node:path'
import { findRepoRoot } from '../../roots.ts'
import { openGit } from './git.ts'

/** Matches at any depth, because quorate may be in a sub-folder. */
const codeFolders = /(?:^|\/)(?:renderers|scripts|node_modules|\.github|\.ci)\//
/** Files that npm and the build read. */
const buildFiles =
  /(?:^|\/)(?:package\.json|package-lock\.json|npm-shrinkwrap\.json|\.npmrc|tsconfig[^/]*\.json|lab\.schema\.json|[^/]+\.(?:tgz|tar\.gz))$/
/** Includes the lab's own templates, because nunjucks is not a sandbox. */
const templates = /\.njk$/

/** The pinned SSH host keys, and the list of who can decrypt the secrets. */
const trustFiles = /(?:^|\/)(?:known_hosts|\.sops\.yaml)$/

/** `path` is relative to the repository root and uses "/". */
export function isTrustFile(path: string): boolean {
  return trustFiles.test(path)
}

/** `path` is relative to the repository root and uses "/". */
export function isCodeFile(path: string): boolean {
  return codeFolders.test(path) || buildFiles.test(path) || templates.test(path)
}

/**
 * Lists the code and trust files that differ between a commit and the working tree. The paths are sorted and relative
 * to the repository root.
 */
export async function changedCodeAndTrustFiles(labFolder: string, commit: string | null): Promise<readonly string[]> {
  const git = await openGit(findRepoRoot(resolve(labFolder)))
  if (git === null || commit === null) return []
  return (await git.changedAnywhere(commit)).filter((path) => isCodeFile(path) || isTrustFile(path)).toSorted()
}
