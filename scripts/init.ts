/** `quorate init`: a new lab's repository, from options or from questions. No network and no host is asked. */
import { join, resolve } from 'node:path'
import { openQuestions, type Keyboard } from './cli/keyboard.ts'
import { loadRenderers } from './lib/definition/registry.ts'
import type { Exit } from './lib/failure.ts'
import { answered, type Given } from './lib/repository/answered.ts'
import { labNameFor } from './lib/repository/lab-name.ts'
import { ownPackage } from './lib/repository/own-package.ts'
import { repositoryFiles } from './lib/repository/repository-files.ts'
import { requireEmpty, writeRepository, type History } from './lib/repository/write-repository.ts'
import { packageRoot } from './lib/roots.ts'
import type { Terminal } from './cli/terminal.ts'
import { plural } from './lib/plural.ts'

export interface InitOptions extends Given {
  /** The folder. */
  readonly words: readonly string[]
  readonly json: boolean
}

/** Writes all of it and says where. Throws a FailureError (exit 2), and then nothing was written. */
export async function init(
  options: InitOptions,
  terminal: Terminal,
  keyboard: Keyboard = process.stdin,
): Promise<Exit> {
  const [named = '.'] = options.words
  const folder = resolve(named)
  await requireEmpty(folder)
  const renderers = await loadRenderers(packageRoot)
  const person = keyboard.isTTY === true ? openQuestions(keyboard, terminal) : null
  try {
    const answers = await answered(options, labNameFor(folder), renderers, person?.ask ?? null)
    const files = { ...(await repositoryFiles(answers, renderers)), ...(await ownPackage()) }
    const git = await writeRepository(folder, files)
    const paths = Object.keys(files).toSorted()
    const count = plural(paths.length, 'file')
    if (options.json) terminal.out(`${JSON.stringify({ format: 1, folder, git, files: paths }, null, 2)}\n`)
    else terminal.out(`${count} in ${folder}${histories[git]}\n\n${nextSteps(named)}`)
    return 0
  } finally {
    person?.close()
  }
}

/** Commands that work as they stand: quorate comes with the folder, and "npx quorate" elsewhere would ask npm's registry for one. */
function nextSteps(folder: string): string {
  const there = /^[\w./@:+-]+$/.test(folder) ? folder : `'${folder.replaceAll("'", String.raw`'\''`)}'`
  return `next, install quorate there, look for mistakes, and try the lab on simulated servers:
  ${resolve(folder) === process.cwd() ? '' : `cd ${there} && `}npm install
  npx quorate check
  npx quorate demo --lab lab
${join(folder, 'README.md')} leads from there to the first deployment.
`
}

const histories: Readonly<Record<History, string>> = {
  begun: ', a git repository without a commit',
  there: '; GitHub runs workflows only if .github is at the top of a repository',
  missing: '; git is not installed, and quorate needs it to see what changes',
}
