/** `quorate upgrade` as a user calls it. */
import { execFileSync } from 'node:child_process'
import { appendFile, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabFormatMigration } from '../../scripts/lib/definition/format-migrations.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { collectInitAnswers } from '../../scripts/lib/repository/collect-answers.ts'
import { checksumsPath, formatChecksums } from '../../scripts/lib/repository/generated-files.ts'
import { generateNewLabRepositoryFiles } from '../../scripts/lib/repository/repository-files.ts'
import { upgradeRepository } from '../../scripts/lib/repository/upgrade-repository.ts'
import { writeNewLabRepository } from '../../scripts/lib/repository/write-repository.ts'
import { runUpgradeCommand, formatRepositoryUpgradeResult } from '../../scripts/commands/upgrade.ts'
import { assertContract } from '../contracts/contract.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { createTempFolder } from '../tools/folders.ts'

const workflow = '.github/workflows/deploy.yml'
const site = '.github/workflows/site.yml'
const action = '.github/actions/deployed.sh'

const test = suite<{ folder: string }>('upgrade')
test.before.each(async (context) => {
  context.folder = join(createTempFolder(), 'lab')
  const answers = await collectInitAnswers({ node: ['pve1=198.51.100.11/24'] }, 'lab', renderers, null)
  await writeNewLabRepository(context.folder, await generateNewLabRepositoryFiles(answers, renderers))
  commit(context.folder)
})

function commit(folder: string): void {
  const who = ['-c', 'user.name=A', '-c', 'user.email=a@example.org']
  execFileSync('git', ['add', '--all'], { cwd: folder })
  execFileSync('git', [...who, 'commit', '--quiet', '--message', 'a state'], { cwd: folder })
}

async function runUpgrade(folder: string, json = false): Promise<string> {
  let printed = ''
  const out = (text: string) => void (printed += text)
  await runUpgradeCommand(
    { lab: join(folder, 'lab'), json },
    { colour: false, columns: 100, live: false, out, note: () => {}, printedWarnings: new Set() },
  )
  return printed
}

test('an up-to-date repository is not changed', async ({ folder }) => {
  assert.is(
    await runUpgrade(folder),
    "the lab's files are already in the latest format (1); everything is up to date\n",
  )
})

test('outdated workflows are updated, and a deleted workflow is not restored', async ({ folder }) => {
  const own = await readFile(join(folder, workflow), 'utf8')
  await writeFile(join(folder, workflow), 'name: an older one\n')
  await rm(join(folder, site))
  await rm(join(folder, action))
  commit(folder)
  const document = JSON.parse(await runUpgrade(folder, true)) as { files: string[] }
  assertContract('upgrade', document)
  assert.equal(document.files, [action, workflow])
  assert.is(await readFile(join(folder, workflow), 'utf8'), own)
})

test("the rehearsal's workflow is added to a lab that predates it, but not restored once deleted", async ({
  folder,
}) => {
  const [review, rehearsal] = ['.github/workflows/pull-request.yml', '.github/workflows/rehearsal.yml']
  const upgradedFiles = async () => (JSON.parse(await runUpgrade(folder, true)) as { files: string[] }).files
  await rm(join(folder, rehearsal))
  commit(folder)
  assert.equal(await upgradedFiles(), [])
  await writeFile(join(folder, review), 'name: pull-request\njobs: { review: {}, rehearse: {} }\n')
  commit(folder)
  assert.equal(await upgradedFiles(), [review, rehearsal])
})

async function replaceInFile(folder: string, path: string, from: string | RegExp, to: string): Promise<void> {
  const text = await readFile(join(folder, path), 'utf8')
  assert.match(text, from)
  await writeFile(join(folder, path), text.replace(from, to))
}

test("the user's edits and newer pins are named, but not an older pin or quorate's own changes", async ({ folder }) => {
  // An earlier version wrote these files.
  const paths = [workflow, site, action]
  for (const path of paths) await appendFile(join(folder, path), '# an earlier version\n')
  const written = await Promise.all(
    paths.map(async (path) => [path, await readFile(join(folder, path), 'utf8')] as const),
  )
  await writeFile(join(folder, checksumsPath), formatChecksums(written))
  commit(folder)
  await replaceInFile(folder, workflow, '      - name: Deploy\n', '      - run: tailscale up\n      - name: Deploy\n')
  await replaceInFile(folder, site, /actions\/checkout@.*/, `actions/checkout@${'a'.repeat(40)} # v70.0.0`)
  await replaceInFile(folder, site, /actions\/deploy-pages@.*/, `actions/deploy-pages@${'b'.repeat(40)} # v1.0.0`)
  commit(folder)
  const lines = (await runUpgrade(folder)).split('\n')
  assert.equal(
    lines.slice(5, -2).map((line) => line.replace(/^warning: .*|v[\d.]+$/, '…')),
    ['…', `  ${workflow}:`, '    +      - run: tailscale up', '…', `  ${site}: actions/checkout v70.0.0 is now …`],
  )
  execFileSync('git', ['restore', '.'], { cwd: folder })
  const document = JSON.parse(await runUpgrade(folder, true)) as Record<string, unknown[]>
  assertContract('upgrade', document)
  assert.equal([document['replacedEdits']?.length, document['replacedPins']?.length], [1, 1])
  assert.is(document['warnings']?.length, 2)
})

test('an edit that was committed together with the generated file is named too', async ({ folder }) => {
  await writeFile(join(folder, checksumsPath), formatChecksums([[site, 'as an earlier version wrote it']]))
  await appendFile(join(folder, site), '# mine\n')
  commit(folder)
  assert.match(await runUpgrade(folder), `${site}: git has no unedited version`)
})

test('a new window is not an edit', async ({ folder }) => {
  await appendFile(join(folder, 'lab/lab.yaml'), 'upkeep: { window: Sun 03:00-05:00 }\n')
  commit(folder)
  await runUpgrade(folder)
  await replaceInFile(folder, 'lab/lab.yaml', '{ window: Sun', '{ window: Mon')
  commit(folder)
  assert.match(await runUpgrade(folder), '1 file updated:\n  .github/workflows/upkeep.yml\nnext:')
})

test('a repository without workflows gets none', async ({ folder }) => {
  await rm(join(folder, '.github'), { recursive: true })
  commit(folder)
  assert.match(await runUpgrade(folder), 'everything is up to date')
})

test('a lab without CI gets no workflows, and keeps its own deploy.yml', async ({ folder }) => {
  const answers = await collectInitAnswers({ node: ['pve1=198.51.100.11/24'] }, 'lab', renderers, null)
  const files = await generateNewLabRepositoryFiles(answers, renderers, 'none')
  assert.equal(
    Object.keys(files).filter((path) => path.startsWith('.github')),
    [],
  )
  const other = join(folder, '../other')
  await writeNewLabRepository(other, { ...files, [workflow]: 'name: mine\n' })
  commit(other)
  assert.match(await runUpgrade(other), 'everything is up to date')
})

test('an older lab gets the npm setting once, after its own lines', async ({ folder }) => {
  const file = join(folder, '.npmrc')
  const settings = await readFile(file, 'utf8')
  assert.match(settings, /^yes=false$/m)
  for (const [own, expected] of [
    [null, settings],
    ['fund=false', `fund=false\n${settings}`],
    ['; yes=true\r\n', `; yes=true\r\n${settings.replaceAll('\n', '\r\n')}`],
  ] as const) {
    await (own === null ? rm(file) : writeFile(file, own))
    assert.match(await runUpgrade(folder), '1 file updated:\n  .npmrc\n')
    assert.match(await runUpgrade(folder), 'everything is up to date')
    assert.is(await readFile(file, 'utf8'), expected)
  }
})

test('an older lab gets the schemas in its editor settings once, unless it has deleted them', async ({ folder }) => {
  const file = join(folder, '.vscode/settings.json')
  const settings: unknown = JSON.parse(await readFile(file, 'utf8'))
  await writeFile(file, '{\n  "yaml.schemaStore.enable": false\n}\n')
  assert.match(await runUpgrade(folder), '1 file updated:\n  .vscode/settings.json\n')
  assert.equal(JSON.parse(await readFile(file, 'utf8')), settings)
  assert.match(await runUpgrade(folder), 'everything is up to date')
  await rm(file)
  assert.match(await runUpgrade(folder), 'everything is up to date')
})

test('a workflow with uncommitted changes is not overwritten', async ({ folder }) => {
  await appendFile(join(folder, workflow), '# my own word\n')
  try {
    await runUpgrade(folder)
    assert.unreachable()
  } catch (error) {
    assert.instance(error, FailureError)
    assertFailure((error as FailureError).failure, 'uncommitted-changes', [workflow])
  }
  assert.match(await readFile(join(folder, workflow), 'utf8'), '# my own word')
})

test('a changed workflow that git ignores or assumes unchanged is not overwritten', async ({ folder }) => {
  const own = '# my own word\n'
  const git = (...words: readonly string[]) => execFileSync('git', words, { cwd: folder })
  const refused = async () => {
    await runUpgrade(folder).then(
      () => assert.unreachable('it was written over'),
      (error: FailureError) => assertFailure(error.failure, 'uncommitted-changes', [workflow]),
    )
    assert.match(await readFile(join(folder, workflow), 'utf8'), own)
  }
  git('update-index', '--assume-unchanged', workflow)
  await appendFile(join(folder, workflow), own)
  await refused()
  git('update-index', '--no-assume-unchanged', workflow)
  git('rm', '--quiet', '--cached', workflow)
  await appendFile(join(folder, '.gitignore'), 'deploy.yml\n')
  commit(folder)
  await refused()
})

test('a migration rewrites the lab files once, and writes nothing if one of them cannot be parsed', async ({
  folder,
}) => {
  const lab = join(folder, 'lab')
  const titled: LabFormatMigration = {
    description: 'every node has a title',
    change: (document, def) => {
      if (def === 'node') document.set('title', 'a node')
    },
  }
  const node = join(lab, 'nodes/pve1.yaml')
  const text = await readFile(node, 'utf8')
  await writeFile(node, 'id: [\n')
  commit(folder)
  await upgradeRepository(folder, lab, [titled]).then(
    () => assert.unreachable('the lab was partly migrated'),
    (error: FailureError) => assertFailure(error.failure, 'lab-invalid', ['nodes/pve1.yaml']),
  )
  assert.match(await readFile(join(lab, 'lab.yaml'), 'utf8'), 'format: 1')
  await writeFile(node, `${text}# mine\n`)
  commit(folder)
  const first = await upgradeRepository(folder, lab, [titled])
  assert.equal([first.from, first.to, first.files], [1, 2, ['lab/lab.yaml', 'lab/nodes/pve1.yaml']])
  assert.match(await readFile(node, 'utf8'), /title: a node\n[^]*# mine\n/)
  assert.equal((await upgradeRepository(folder, lab, [titled])).files, [])
})

test('a lab in a newer format is refused', async ({ folder }) => {
  const file = join(folder, 'lab/lab.yaml')
  await writeFile(file, (await readFile(file, 'utf8')).replace('format: 1', 'format: 99'))
  commit(folder)
  try {
    await runUpgrade(folder)
    assert.unreachable()
  } catch (error) {
    assertFailure((error as FailureError).failure, 'lab-format-newer', ['99'])
  }
})

test('the result lists the updated files, the changes and the next step', () => {
  const text = formatRepositoryUpgradeResult({
    from: 1,
    to: 2,
    changes: ['a port has a name'],
    files: ['lab/lab.yaml'],
  })
  assert.is(
    text,
    `the lab's files were upgraded from format 1 to 2; 1 file updated:
  lab/lab.yaml
changes to the lab:
  a port has a name
next: review "git diff", and run "npx --no-install quorate diff" to see whether any host's files would change
`,
  )
})

test.run()
