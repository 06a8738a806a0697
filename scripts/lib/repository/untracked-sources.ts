/** Finds the files of a lab that git would leave out of a commit, so that CI and every other clone would lack them. */
import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { errorFinding, type Finding } from '../../../renderers/renderer.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { quoteShellWord } from '../../../renderers/shared/quote-shell-word.ts'
import { openGitRepository } from '../bundle/revisions/git.ts'
import { nullForFailure } from '../failure.ts'

/** A vendor's folder often has a .gitignore that names .env, and may be a repository of its own. `files` are relative to the lab's folder. */
export async function findFilesHiddenFromGit(labFolder: string, files: readonly string[]): Promise<readonly Finding[]> {
  const git = await openGitRepository(labFolder).catch(nullForFailure)
  const visible = new Set((await git?.visibleFiles())?.map((path) => path.normalize()))
  // Git may ignore the whole lab, such as a copy for a trial.
  if (visible.size === 0) return []

  const hidden = files.filter((path) => !visible.has(path.normalize()))
  const byRepository = Map.groupBy(hidden, (path) => findInnerRepository(labFolder, path))
  return [...byRepository].flatMap(([folder, paths]) =>
    folder === null ? paths.map(describeIgnoredFile) : describeInnerRepository(folder, paths),
  )
}

function findInnerRepository(labFolder: string, path: string): string | null {
  for (let folder = posix.dirname(path); folder !== '.'; folder = posix.dirname(folder))
    if (existsSync(join(labFolder, folder, '.git'))) return folder
  return null
}

function describeIgnoredFile(file: string): Finding {
  const message = `git ignores lab/${file}, so CI and other clones would deploy without this file`
  const help = `move any passwords in it to the lab's secrets, and run: git add --force ${quoteShellWord(`lab/${file}`)}; or delete the file if the hosts do not need it`
  return errorFinding('file-not-in-git', { file, path: [] }, message, help)
}

function describeInnerRepository(folder: string, paths: readonly string[]): Finding {
  const message = `lab/${folder} is a git repository of its own, so a commit of the lab would lack ${pluralize(paths.length, 'file')} in it`
  const quoted = quoteShellWord(`lab/${folder}`)
  const help = `move lab/${folder}/.git out of the lab, and run: git rm --cached --force --ignore-unmatch ${quoted} && git add ${quoted}`
  return errorFinding('file-not-in-git', { file: paths[0]!, path: [] }, message, help)
}
