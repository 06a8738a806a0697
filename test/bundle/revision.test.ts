import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, realpath, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { emptyLabDesiredState } from '../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import {
  renderLabAtGitRevision,
  type LabRenderingAtGitRevision,
  type RevisionRenderRequest,
} from '../../scripts/lib/bundle/revisions/render-revision.ts'
import { expectFailureMessage } from '../tools/assert-refused.ts'
import { suiteWithRepository, type TemporaryRepository } from './temporary-repository.ts'

const test = suiteWithRepository('rendering a revision')

const ignore = { '.gitignore': 'node_modules/\n' }

/** A test double for a revision's own quorate. It prints its arguments and what it has access to. */
const launcher = `
import { readFileSync } from 'node:fs'
const [verb, json, flag, lab] = process.argv.slice(2)
if (readFileSync(lab + '/lab.yaml', 'utf8').includes('broken')) { console.error('lab.yaml:1:1 broken'); process.exit(1) }
const secrets = { seen: { kind: 'text', fingerprint: JSON.stringify([verb, json, flag, Object.keys(process.env).sort(), process.env.HOME]) } }
console.log(JSON.stringify({ format: FORMAT, lab: readFileSync(lab + '/lab.yaml', 'utf8').trim(), hosts: {}, contents: {}, secrets }))
`
const ownTool = (format: number | string = 1) => ({
  'package.json': '{"name":"quorate","type":"module"}',
  'scripts/launcher.js': launcher.replace('FORMAT', String(format)),
})

async function atRevision(
  repository: TemporaryRepository,
  over: Partial<RevisionRenderRequest> = {},
): Promise<LabRenderingAtGitRevision> {
  return renderLabAtGitRevision({
    repoRoot: repository.folder,
    labPath: 'lab',
    packageRoot: repository.folder,
    lab: 'now',
    // The lab is named after the content of its file, so that a test can tell which file was read.
    render: async (folder) => emptyLabDesiredState(`in process: ${await readFile(join(folder, 'lab.yaml'), 'utf8')}`),
    ...over,
  })
}

async function leftovers({ folder, git }: TemporaryRepository): Promise<readonly string[]> {
  const base = join(folder, 'node_modules/.cache/quorate/base')
  const trees = git('worktree', 'list', '--porcelain').match(/^worktree .*/gm) ?? []
  return [...(existsSync(base) ? await readdir(base) : []), ...trees.slice(1)]
}

test('renders the lab of the revision instead of the working tree, and leaves no worktree behind', async ({
  repository,
}) => {
  const commit = await repository.commit({ ...ignore, 'lab/lab.yaml': 'old' })
  await repository.write({ 'lab/lab.yaml': 'new' })
  assert.equal(await atRevision(repository), { rendering: emptyLabDesiredState('in process: old'), commit, note: null })
  assert.equal(await leftovers(repository), [])
  assert.is(repository.git('status', '--porcelain').trim(), 'M lab/lab.yaml')
})

test('renders an explicitly named revision', async ({ repository }) => {
  await repository.commit({ ...ignore, 'lab/lab.yaml': 'older' })
  await repository.commit({ 'lab/lab.yaml': 'old' })
  assert.is((await atRevision(repository, { revision: 'HEAD~1' })).rendering.lab, 'in process: older')
  assert.match(await expectFailureMessage(atRevision(repository, { revision: '--all' })), /is not a commit/)
})

test("if renderers or scripts differ, the revision's own quorate renders it, with a clean environment", async ({
  repository,
}) => {
  await repository.commit({ ...ignore, ...ownTool(), 'lab/lab.yaml': 'old' })
  await repository.write({ 'renderers/index.ts': '' })
  process.env['QUORATE_TEST_POISON'] = 'poison'
  try {
    const { rendering } = await atRevision(repository)
    assert.is(rendering.lab, 'old')
    const [verb, json, flag, environment, home] = JSON.parse(rendering.secrets['seen']?.fingerprint ?? '') as [
      string,
      string,
      string,
      string[],
      string,
    ]
    assert.equal([verb, json, flag], ['render', '--json', '--lab'])
    assert.equal(environment, ['HOME', 'NO_COLOR', 'PATH'])
    assert.not.ok(existsSync(home))
  } finally {
    delete process.env['QUORATE_TEST_POISON']
  }
  assert.equal(await leftovers(repository), [])
})

test("a repository that only holds a lab uses the installed quorate, on the revision's files", async ({
  repository,
}) => {
  await repository.commit({
    ...ignore,
    'package.json': '{"devDependencies":{"quorate":"1"}}',
    'lab/lab.yaml': 'old',
    'renderers/index.ts': '1',
  })
  await repository.write({
    'renderers/index.ts': '2',
    'node_modules/quorate/package.json': '{"type":"module"}',
    'node_modules/quorate/scripts/launcher.js': launcher.replace('FORMAT', '1'),
  })
  assert.is((await atRevision(repository)).rendering.lab, 'old')
})

test('a lab in a folder below the top of the repository is found', async ({ repository }) => {
  await repository.commit({ ...ignore, 'sub/package.json': '{}', 'sub/lab/lab.yaml': 'old' })
  const repoRoot = join(repository.folder, 'sub')
  assert.is((await atRevision(repository, { repoRoot })).rendering.lab, 'in process: old')
})

test('a base without the lab or without quorate counts as an empty lab, with a note', async ({ repository }) => {
  const commit = await repository.commit({ ...ignore, 'README.md': '' })
  await repository.write({ 'lab/lab.yaml': 'new' })
  assert.equal(await atRevision(repository), {
    rendering: emptyLabDesiredState('now'),
    commit,
    note: `${commit.slice(0, 7)} has no lab/, so an empty lab is used for comparison`,
  })
  await repository.commit({})
  await repository.write({ 'package.json': '{"devDependencies":{"quorate":"1"}}' })
  const { rendering, note } = await atRevision(repository)
  assert.equal(rendering, emptyLabDesiredState('now'))
  assert.match(note ?? '', /does not depend on quorate/)
})

test('outside of git, and before the first commit, there is nothing to compare with', async ({ repository }) => {
  assert.match((await atRevision(repository)).note ?? '', /nothing is committed yet/)
  repository.git('--version')
  const outside = await realpath('/')
  assert.match((await atRevision(repository, { repoRoot: outside })).note ?? '', /is not in a git repository/)
})

test('a broken base fails the comparison with its own error output, and leaves no worktree behind', async ({
  repository,
}) => {
  await repository.commit({ ...ignore, ...ownTool(), 'lab/lab.yaml': 'broken' })
  await repository.write({ 'scripts/more.ts': '', 'lab/lab.yaml': 'fine' })
  assert.match(await expectFailureMessage(atRevision(repository)), /lab\.yaml:1:1 broken.*--base REV/s)
  const fails = async (): Promise<LabRendering> => Promise.reject(new Error('in process'))
  repository.git('checkout', '-q', '.')
  repository.git('clean', '-qfd')
  assert.match(await atRevision(repository, { render: fails }).then(() => 'it was rendered', String), /in process/)
  assert.equal(await leftovers(repository), [])
})

for (const format of [2, 'undefined', '"1"']) {
  test(`a rendering of format ${format} is refused`, async ({ repository }) => {
    await repository.commit({ ...ignore, ...ownTool(format), 'lab/lab.yaml': 'old' })
    await repository.write({ 'scripts/more.ts': '' })
    assert.match(await expectFailureMessage(atRevision(repository)), /format .* instead of 1/)
  })
}

test('a revision with a different lock file gets its own packages, installed once and without scripts', async ({
  repository,
}) => {
  const own = {
    name: 'quorate',
    type: 'module',
    devDependencies: { quorate: 'file:.' },
    scripts: { postinstall: 'touch ran' },
  }
  const lock = (version: string) => {
    const packages = { '': { ...own, version }, 'node_modules/quorate': { resolved: '', link: true } }
    return JSON.stringify({ name: 'quorate', version, lockfileVersion: 3, requires: true, packages })
  }
  const seesModules = `${launcher.replace('FORMAT', '1')}\nreadFileSync(new URL('../node_modules/.package-lock.json', import.meta.url))`
  await repository.commit({
    ...ignore,
    'package.json': JSON.stringify({ ...own, version: '1.0.0' }),
    'package-lock.json': lock('1.0.0'),
    'scripts/launcher.js': seesModules,
    'lab/lab.yaml': 'old',
  })
  await repository.write({ 'package-lock.json': lock('2.0.0') })
  assert.is((await atRevision(repository)).rendering.lab, 'old')
  const modules = join(repository.folder, 'node_modules/.cache/quorate/modules')
  const [kept = '', ...more] = await readdir(modules)
  assert.equal(more, [])
  assert.not.ok(existsSync(join(modules, kept, 'ran')))
  // A second run reuses the installed packages.
  await writeFile(join(modules, kept, 'node_modules/.package-lock.json'), 'kept')
  assert.is((await atRevision(repository)).rendering.lab, 'old')
  assert.is(await readFile(join(modules, kept, 'node_modules/.package-lock.json'), 'utf8'), 'kept')
  assert.equal(await leftovers(repository), [])
})

test('output that is not JSON is refused', async ({ repository }) => {
  await repository.commit({
    ...ignore,
    ...ownTool(),
    'scripts/launcher.js': 'console.log("hello {}")',
    'lab/lab.yaml': 'old',
  })
  await repository.write({ 'scripts/more.ts': '' })
  assert.match(await expectFailureMessage(atRevision(repository)), /valid JSON/)
})

test('the worktree of a killed run is removed, and that of a running process is kept', async ({ repository }) => {
  const commit = await repository.commit({ ...ignore, 'lab/lab.yaml': 'old' })
  const base = join(repository.folder, 'node_modules/.cache/quorate/base')
  await mkdir(base, { recursive: true })
  repository.git('worktree', 'add', '-q', '--detach', join(base, `${commit}.4194304999.1`), commit)
  repository.git('worktree', 'add', '-q', '--detach', join(base, `${commit}.${process.ppid}.1`), commit)
  await symlink(repository.folder, join(base, 'link'))
  await atRevision(repository)
  assert.equal(await readdir(base), [`${commit}.${process.ppid}.1`])
  assert.is(await repository.read('lab/lab.yaml'), 'old')
})

test('two concurrent renderings do not interfere', async ({ repository }) => {
  await repository.commit({ ...ignore, 'lab/lab.yaml': 'old' })
  const both = await Promise.all([atRevision(repository), atRevision(repository)])
  assert.equal(
    both.map(({ rendering }) => rendering.lab),
    ['in process: old', 'in process: old'],
  )
})

test.run()
