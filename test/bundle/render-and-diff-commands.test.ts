import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { parseDocument, YAMLMap, visit } from 'yaml'
import { runDiffCommand, type DiffCommandOptions } from '../../scripts/commands/diff.ts'
import { isCodeOrBuildFilePath } from '../../scripts/lib/bundle/revisions/code-changes.ts'
import { runPlanCommand } from '../../scripts/commands/plan.ts'
import { runRenderCommand } from '../../scripts/commands/render.ts'
import type { TerminalOutput } from '../../scripts/cli/terminal.ts'
import { assertContract } from '../contracts/contract.ts'
import { createTemporaryRepository, type TemporaryRepository } from './temporary-repository.ts'
import { expectFailure, assertRefused } from '../tools/assert-refused.ts'
import { withTempFolder } from '../tools/folders.ts'

const exampleLab = fileURLToPath(new URL('../../docs/examples/demo', import.meta.url))

const test = suite<{ repository: TemporaryRepository; lab: string }>('render and diff')
test.before.each(async (context) => {
  context.repository = await createTemporaryRepository()
  context.lab = join(context.repository.folder, 'lab')
  await cp(exampleLab, context.lab, { recursive: true })
  await context.repository.commit({ '.gitignore': 'node_modules/\n' })
})
test.after.each(async ({ repository }) => repository.remove())

interface Printed extends TerminalOutput {
  readonly outs: string[]
  readonly notes: string[]
}

function createRecorder(): Printed {
  const outs: string[] = []
  const notes: string[] = []
  return {
    outs,
    notes,
    out: (text) => outs.push(text),
    note: (text) => notes.push(text),
    colour: false,
    columns: 80,
    live: false,
  }
}

async function rendered(lab: string, host: readonly string[] = []): Promise<string> {
  const terminal = createRecorder()
  assert.is(await runRenderCommand({ lab, host, json: true }, terminal), 0)
  assert.is(terminal.outs.length, 1)
  return terminal.outs.join('')
}

async function runDiff(lab: string, over: Partial<DiffCommandOptions> = {}): Promise<string> {
  const terminal = createRecorder()
  assert.is(await runDiffCommand({ lab, format: 'text', json: false, ...over }, terminal), 0)
  return terminal.outs.join('')
}

async function change(lab: string, path: string, from: string, to: string): Promise<void> {
  const text = await readFile(join(lab, path), 'utf8')
  assert.ok(text.includes(from))
  await writeFile(join(lab, path), text.replace(from, to))
}

async function readAllFiles(folder: string): Promise<string> {
  const files = await readdir(folder, { recursive: true, withFileTypes: true })
  const texts = files
    .filter((file) => file.isFile())
    .map(async (file) => readFile(join(file.parentPath, file.name), 'utf8'))
  return (await Promise.all(texts)).join('\n')
}

/** Reverses the key order of every map in every YAML file of the lab. */
async function shuffleKeys(lab: string): Promise<void> {
  for (const file of await readdir(lab, { recursive: true, withFileTypes: true })) {
    if (!file.isFile() || !file.name.endsWith('.yaml')) continue
    const path = join(file.parentPath, file.name)
    const document = parseDocument(await readFile(path, 'utf8'))
    visit(document, {
      Map: (_key, map) => {
        if (map instanceof YAMLMap) map.items.splice(0, Infinity, ...map.items.toReversed())
      },
    })
    await writeFile(path, document.toString())
  }
}

test("the example lab's rendering matches its contract, and is reproducible", async ({ lab }) => {
  const text = await rendered(lab)
  assertContract('rendering', JSON.parse(text))
  assert.is(await rendered(lab), text)
})

test("the rendering does not depend on the lab's folder or on the order of YAML keys", async ({ lab }) => {
  const text = await rendered(lab)
  assert.is(await rendered(relative(process.cwd(), lab)), text)
  await withTempFolder(async (other) => {
    await cp(lab, join(other, 'labs', 'other'), { recursive: true })
    await shuffleKeys(join(other, 'labs', 'other'))
    assert.is(await rendered(join(other, 'labs', 'other')), text)
  })
})

test('--host selects hosts, and an unknown host is refused', async ({ lab }) => {
  const document = JSON.parse(await rendered(lab, ['dns1'])) as { hosts: object }
  assertContract('rendering', document)
  assert.equal(Object.keys(document.hosts), ['dns1'])
  await assertRefused(rendered(lab, ['dns3']), 'unknown-host', ['"dns3"'], 2)
})

test('render writes bundles to --out, and is refused without --out or --json', async ({ lab, repository }) => {
  const terminal = createRecorder()
  const out = join(repository.folder, 'out')
  await runRenderCommand({ lab, out, host: [], json: false }, terminal)
  assert.match(terminal.notes.join(''), /wrote \d+ files for 5 hosts/)
  assert.equal(
    (await readdir(out)).filter((name) => !name.startsWith('.')),
    ['dns1', 'dns2', 'pve1', 'pve2', 'pve3'],
  )
  assert.is((await expectFailure(runRenderCommand({ lab, host: [], json: false }, createRecorder()))).exit, 2)
})

test('a lab with an error is not rendered: the problems are printed and the exit code is 1', async ({ lab }) => {
  await change(lab, 'nodes/pve1.yaml', 'id: 1', 'id: 2')
  const terminal = createRecorder()
  const { exit, message } = await expectFailure(runRenderCommand({ lab, host: [], json: true }, terminal))
  assert.is(exit, 1)
  assert.match(message, /the lab has \d+ errors?/)
  assert.match(terminal.notes.join(''), /pve[12]\.yaml/)
  assert.equal(terminal.outs, [])
})

test('diff reports that there are no changes, in every output format', async ({ lab, repository }) => {
  repository.git('update-ref', 'refs/quorate/deployed', 'HEAD')
  assert.is(await runDiff(lab), 'no changes\n')
  assert.is(await runDiff(lab, { format: 'markdown' }), 'no changes\n')
  const document = JSON.parse(await runDiff(lab, { json: true })) as { changes: unknown }
  assertContract('changes', document)
  assert.equal(document.changes, [])
})

test('diff shows the lines that an edit changes on the hosts', async ({ lab }) => {
  await change(lab, 'services/dnsmasq.yaml', 'lease: 48h', 'lease: 24h')
  const text = await runDiff(lab)
  assert.match(text, /^dns1 {2}\/etc\/dnsmasq\S* {2}\+1 −1/m)
  assert.match(text, /^ {2}-.*48h$/m)
  assert.match(text, /^ {2}\+.*24h$/m)
  assertContract('changes', JSON.parse(await runDiff(lab, { format: 'json' })))
})

test('diff and plan mention merged commits that are not deployed, unless --base is given', async ({
  lab,
  repository,
}) => {
  const deployed = repository.git('rev-parse', 'HEAD').trim()
  await change(lab, 'services/dnsmasq.yaml', 'lease: 48h', 'lease: 24h')
  await repository.commit({})
  const notes = async (base?: string) => {
    const terminal = createRecorder()
    await runDiffCommand({ lab, format: 'text', json: false, ...(base === undefined ? {} : { base }) }, terminal)
    await runPlanCommand({ lab, format: 'text', json: false, ...(base === undefined ? {} : { base }) }, terminal)
    return terminal.notes.join('')
  }
  assert.not.match(await notes(), 'not deployed yet')
  repository.git('update-ref', 'refs/quorate/deployed', deployed)
  await change(lab, 'services/dnsmasq.yaml', 'lease: 24h', 'lease: 12h')
  const told = `1 commit in the base changes the lab but is not deployed yet; the hosts are at ${deployed.slice(0, 7)}`
  assert.is((await notes()).replaceAll(/\s+/g, ' ').split(told).length, 3)
  assert.match(await notes('HEAD'), `compared with ${deployed.slice(0, 7)}`)
  assert.not.match(await notes(deployed), 'deployed')
})

test('diff lists modified, deleted and new code files, in any folder', async ({ lab, repository }) => {
  const code = async () => (JSON.parse(await runDiff(lab, { json: true, base: 'HEAD' })) as { code: unknown }).code
  await repository.commit({ 'scripts/plan.ts': '1', '.github/workflows/ci.yml': 'on: push', 'docs/scripts.md': '1' })
  assert.equal(await code(), [])
  await repository.write({ 'scripts/plan.ts': '2', '.npmrc': 'registry=x', 'docs/scripts.md': '2' })
  await repository.write({ 'tools/renderers/motd/motd.njk': '', 'lab/known_hosts': '#', 'lab/scripts.yaml.txt': '1' })
  await rm(join(repository.folder, '.github'), { recursive: true })
  assert.equal(await code(), [
    '.github/workflows/ci.yml',
    '.npmrc',
    'lab/known_hosts',
    'scripts/plan.ts',
    'tools/renderers/motd/motd.njk',
  ])
})

test('files that affect review or deployment count as code, but lab data and documentation do not', () => {
  const paths = ['package.json', 'package-lock.json', 'npm-shrinkwrap.json', 'tsconfig.types.json', 'lab.schema.json']
  const deeper = [
    'node_modules/a/index.js',
    'quorate-0.1.0.tgz',
    'x/renderers/y',
    'lab/files/all/srv/lab/apps/x.conf.njk',
    'node_modules/lab/apps/index.js',
    '.ci/run',
    'lab/files/nodes/etc/motd.njk',
    '.github/actions/setup/action.yml',
  ]
  for (const path of [...paths, ...deeper]) assert.ok(isCodeOrBuildFilePath(path), path)
  for (const path of [
    'lab/lab.yaml',
    'README.md',
    'lab/secrets.yaml',
    'lab/files/nodes/etc/motd',
    'renderers',
    'my-package.json',
    'lab/apps/shop/scripts/start.sh',
    'lab/apps/shop/package.json',
  ]) {
    assert.not.ok(isCodeOrBuildFilePath(path), path)
  }
})

test('errors in a base revision that was deployed are labelled as such', async ({ lab, repository }) => {
  await change(lab, 'nodes/pve1.yaml', 'id: 1', 'id: 2')
  repository.git('update-ref', 'refs/quorate/deployed', await repository.commit({}))
  await change(lab, 'nodes/pve1.yaml', 'id: 2', 'id: 1')
  const terminal = createRecorder()
  assert.is((await expectFailure(runDiffCommand({ lab, format: 'text', json: false }, terminal))).exit, 1)
  assert.match(terminal.notes.join(''), /^in the base revision:/)
})

test('a new ciphertext is listed as a changed secret on the hosts that use it, and is never printed', async ({
  lab,
  repository,
}) => {
  const sealed = (data: string) => `keepalived:\n  services: ENC[AES256_GCM,data:${data},iv:aXY=,tag:dGFn,type:str]\n`
  await repository.commit({ 'lab/secrets.yaml': sealed('cG9pc29u') })
  await repository.write({ 'lab/secrets.yaml': sealed('cG9pc29uZWQ=') })
  const document = JSON.parse(await rendered(lab)) as { secrets: Record<string, { fingerprint: string }> }
  const id = Object.keys(document.secrets).find((name) => name.startsWith('keepalived')) ?? ''
  await repository.commit({ 'lab/secrets.yaml': sealed('cG9pc29u').replace('keepalived:\n  services', id) })
  await repository.write({ 'lab/secrets.yaml': sealed('cG9pc29uZWQ=').replace('keepalived:\n  services', id) })
  const text = await runDiff(lab)
  assert.match(text, /^pve1 pve2 pve3 .*content unchanged/m)
  assert.match(text, new RegExp(`secret ${id} changed or was re-encrypted \\(value not shown\\)`))
  const out = join(repository.folder, 'out')
  await runRenderCommand({ lab, out, host: [], json: false }, createRecorder())
  const all = [
    text,
    await runDiff(lab, { format: 'markdown' }),
    await runDiff(lab, { json: true }),
    await rendered(lab),
    await readAllFiles(out),
  ].join('\n')
  assert.not.match(all, /cG9pc29u|ENC\[/)
})

test('a plaintext secret is refused without being printed', async ({ lab, repository }) => {
  await repository.write({ 'lab/secrets.yaml': 'keepalived:\n  services: poison12\n' })
  const terminal = createRecorder()
  const { message, exit } = await expectFailure(runRenderCommand({ lab, host: [], json: true }, terminal))
  assert.is(exit, 1)
  assert.match(terminal.notes.join(''), /^lab\/secrets\.yaml:2:3 .*secret-in-clear/)
  assert.not.match(message + terminal.notes.join(''), /poison12/)
})

test.run()
