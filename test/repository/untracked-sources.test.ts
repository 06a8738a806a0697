/** `check` refuses a deployed file that a commit would lack. */
import { execFileSync, execSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { runCheckCommand } from '../../scripts/commands/check.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'

const test = suiteWithFolder('files that git leaves out')

const git = (cwd: string, ...words: readonly string[]) =>
  execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.net', ...words], { cwd, stdio: 'pipe' })

function writeLab(folder: string, more: Readonly<Record<string, string>>): void {
  const files = {
    ...buildSmallLab('services/apps.yaml: { shop: { hosts: [web] } }'),
    'apps/shop/compose.yaml': 'services:\n  web:\n    image: web:1.0\n',
    ...more,
  }
  for (const { path, text } of labValuesToSources(files)) {
    mkdirSync(dirname(join(folder, 'lab', path)), { recursive: true })
    writeFileSync(join(folder, 'lab', path), text)
  }
  writeFileSync(join(folder, 'package.json'), '{}\n')
}

async function listErrors(folder: string): Promise<readonly Problem[]> {
  const { printed, terminal } = recordingTerminal()
  await runCheckCommand({ lab: join(folder, 'lab'), json: true }, terminal)
  return (JSON.parse(printed.out) as { problems: Problem[] }).problems.filter(({ severity }) => severity === 'error')
}

const followHelp = (cwd: string, { help }: Problem) => execSync(/run: ([^;]+)/.exec(help)![1]!, { cwd, stdio: 'pipe' })

test("a file that the vendor's .gitignore names is an error until it is added", async ({ folder }) => {
  writeLab(folder, { 'apps/shop/.gitignore': '.env\n*.ini\n', 'apps/shop/.env': 'A=1\n', 'apps/shop/ü [1].ini': '' })
  assert.equal(await listErrors(folder), [])

  git(folder, 'init')
  const errors = await listErrors(folder)
  assert.equal(
    errors.map(({ rule, file }) => `${rule} ${file}`),
    ['file-not-in-git lab/apps/shop/.env', 'file-not-in-git lab/apps/shop/ü [1].ini'],
  )
  for (const error of errors) followHelp(folder, error)
  assert.equal(await listErrors(folder), [])
})

test("a clone of the vendor's repository is one error, also after git has added it as a link", async ({ folder }) => {
  writeLab(folder, { 'apps/shop/.env': 'A=1\n' })
  for (const words of [['init'], ['add', '.'], ['commit', '-m', 'start']]) git(join(folder, 'lab/apps/shop'), ...words)
  for (const words of [['init'], ['add', '.']]) git(folder, ...words)
  const [error, ...others] = await listErrors(folder)
  assert.equal([error?.rule, others], ['file-not-in-git', []])

  rmSync(join(folder, 'lab/apps/shop/.git'), { recursive: true })
  followHelp(folder, error!)
  assert.equal(await listErrors(folder), [])
})

test.run()
