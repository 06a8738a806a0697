/** Follows docs/contributing/add-a-service.md in a copy of this repository. */
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Renderer } from '../../renderers/renderer.ts'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { isExhaustiveRun } from '../tools/cases.ts'
import { parseTextArchive } from '../tools/text-archive.ts'
import { createTempFolder } from '../tools/folders.ts'

const page = readFileSync(join(repositoryRoot, 'docs/contributing/add-a-service.md'), 'utf8')
const copy = createTempFolder()

/** The page's service, and the same under a name that is not a valid identifier. */
const services = [
  { name: 'motd', variable: 'motd', type: 'MotdService' },
  { name: '389-motd', variable: 'motd389', type: 'Service389Motd' },
] as const

/** The first code block after these words. */
function blockAfter(words: string): string {
  const [, block] = /```\w+\n([\s\S]*?)^```$/m.exec(page.slice(page.indexOf(words))) ?? []
  if (!page.includes(words) || block === undefined) throw new Error(`the page has no code block after "${words}"`)
  return block
}

const read = (path: string) => readFileSync(join(copy, path), 'utf8')

function write(path: string, text: string): void {
  mkdirSync(dirname(join(copy, path)), { recursive: true })
  writeFileSync(join(copy, path), text)
}

/** Runs a shell command in the copy, and returns its output. */
function run(command: string): string {
  const { QUORATE_EVERY_CASE: _everyCase, QUORATE_UPDATE_GOLDENS: _update, ...env } = process.env
  const { status, stdout, stderr } = spawnSync('/bin/sh', ['-ec', command], { cwd: copy, encoding: 'utf8', env })
  assert.is(status, 0, `${command}\n${stdout}${stderr}`)
  return stdout
}

function addService({ name, variable, type }: (typeof services)[number]): void {
  const rename = (text: string) =>
    text
      .replaceAll('motd', name)
      .replaceAll('MotdService', type)
      .replace(`const ${name}:`, `const ${variable}:`)
      .replace(/^ {2}(\d[\w-]*):/, "  '$1':")
  const blockFor = (path: string) => rename(blockAfter(`\`${path}\``))

  const files = ['schema.json', 'motd.njk', 'index.ts'].map((file) => `renderers/motd/${file}`)
  for (const path of [...files, 'test/labs/basics/services/motd.yaml']) write(rename(path), blockFor(path))
  for (const path of ['test/settings/servers.yaml', 'test/settings/servers-changed.yaml'])
    write(path, read(path) + blockFor(path))
  const cases = 'test/rehearsal/machines/rollback-cases.ts'
  write(
    cases,
    read(cases).replace(/^export const rollbackCases.*\n/m, (line) => line + blockFor(cases)),
  )

  const registry = read('renderers/index.ts')
  const next = [...registry.matchAll(/^ {2}(\w+),$/gm)].find(([, other = '']) => other > name)?.[0] ?? ''
  const listed = registry.replace(`${next}\n`, `  ${variable},\n${next}\n`)
  write('renderers/index.ts', `import { ${variable} } from './${name}/index.ts'\n${listed}`)
}

test("the page's commands generate the service's type and goldens, and render its file", () => {
  for (const name of new Set(readSourceTree('.').map(({ path }) => path.split('/')[0] ?? '')))
    cpSync(join(repositoryRoot, name), join(copy, name), { recursive: true })
  symlinkSync(join(repositoryRoot, 'node_modules'), join(copy, 'node_modules'))
  for (const service of services) addService(service)
  run(blockAfter('Generate the derived files'))
  for (const { name, type } of services) {
    assert.match(read(`renderers/${name}/schema.ts`), `export type ${type} =`)
    const [path, golden] = [`host1/etc/${name}`, `renderers/${name}/golden/basics.txt`]
    for (const text of [read(`out/${path}`), parseTextArchive(read(golden), golden).get(path)])
      assert.is(text, 'host1: be careful, this is a quorum\n')
  }
})

test('explain, plan and site accept a service name with a hyphen and a leading digit', () => {
  const quorate = (words: string) => run(`node scripts/launcher.js ${words}`)
  assert.match(quorate('explain 389-motd'), 'services/389-motd.yaml')
  assert.match(quorate('plan --lab test/labs/basics --json'), '/etc/389-motd')
  quorate('site --lab test/labs/basics --out quorate-site')
  assert.ok(existsSync(join(copy, 'quorate-site/service-389-motd.html')))
})

test('the tests that apply to every service pass with the new service', () => {
  run(
    'npm run test:unit -- conventions/source definition/errors definition/schema definition/explanation docs/reference rollout/rollback.test',
  )
  run('node test/ts.js test/rehearsal/machines/rollback-cases.ts')
  if (!isExhaustiveRun) return
  run('npm run test:types && npm run test:lint')
  run(
    'npm run test:unit -- settings/planned renderers/registry renderers/groups services/basics services/rollback-state',
  )
})

type RequiredMember = { [Name in keyof Renderer]-?: undefined extends Renderer[Name] ? never : Name }[keyof Renderer]

/** The type checker fails if this differs from the interface. */
const requiredMembers: Readonly<Record<RequiredMember, true>> = {
  service: true,
  version: true,
  schema: true,
  problems: true,
  settings: true,
  parts: true,
  groups: true,
  transition: true,
}

test('the table lists every required member of a renderer once', () => {
  const rows = [...page.matchAll(/^\| `(\w+)` +\| \S/gm)].map(([, name = '']) => name)
  assert.equal(rows.toSorted(), Object.keys(requiredMembers).toSorted())
})

test.run()
