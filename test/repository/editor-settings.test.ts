/** The editor settings of a lab, with the real language server and files that do not name their schema. */
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { runInNewContext } from 'node:vm'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { classifyLabFile } from '../../scripts/lib/definition/file-kind.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { addSchemaMappings, formatEditorSettings } from '../../scripts/lib/repository/editor-settings.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createTempFolder } from '../tools/folders.ts'
import { startLanguageServer, type LanguageServer } from './language-server.ts'

type Settings = Readonly<Record<string, unknown>>

async function withEditor(use: (editor: LanguageServer) => Promise<unknown>): Promise<void> {
  const folder = join(createTempFolder(), 'my-lab')
  mkdirSync(join(folder, 'node_modules'), { recursive: true })
  symlinkSync(repositoryRoot, join(folder, 'node_modules/quorate'))
  const editor = await startLanguageServer(folder, JSON.parse(formatEditorSettings()) as Settings)
  try {
    await use(editor)
  } finally {
    editor.close()
  }
}

test('every kind of lab file is completed as if it named its schema, and other files are not', () =>
  withEditor(async (editor) => {
    const services = renderers.filter(({ isDefinedInLabFile }) => isDefinedInLabFile !== true)
    const names = ['lab', 'networks', 'requirements', 'guest-defaults', 'nodes/new', 'guests/new']
    const compare = async (name: string) => {
      const kind = classifyLabFile(`${name}.yaml`)
      const def = kind.kind === 'definition' ? kind.def : ''
      const header = `# yaml-language-server: $schema=node_modules/quorate/lab.schema.json#/$defs/${def}`
      const text = 'nope: [[1]]\n'
      const [mapped, named] = await Promise.all([
        editor.open(`lab/${name}.yaml`, `# A comment\n${text}`),
        editor.open(`named-${def}.yaml`, `${header}\n${text}`),
      ])
      assert.ok(named.underlined.length > 0, name)
      assert.equal(mapped, named, name)
    }
    await Promise.all([...names, ...services.map(({ service }) => `services/${service}`)].map(compare))

    assert.ok((await editor.open('lab/guests/wiki.yaml', 'type: lxc\ncreate:\n  ')).offered.includes('cores'))
    for (const path of ['lab/secrets.yaml', 'lab/files/nodes/etc/app.yaml', 'lab/services/mine.yaml'])
      assert.equal(await editor.open(path, 'nope: 1\n'), { underlined: [], offered: [] }, path)
  }))

test('nothing is underlined in the example lab', () =>
  withEditor(async (editor) => {
    const files = readLabSourceFiles(join(repositoryRoot, 'lab')).filter(({ path }) => path.endsWith('.yaml'))
    assert.ok(files.length > 8)
    const check = async ({ path, text }: (typeof files)[number]) =>
      assert.equal((await editor.open(`lab/${path}`, text.replace(/^# yaml-lang.*/, ''))).underlined, [], path)
    await Promise.all(files.map(check))
  }))

const { 'yaml.schemas': mappings } = JSON.parse(formatEditorSettings()) as { 'yaml.schemas': Settings }
const guestSchema = './node_modules/quorate/scripts/schemas/guest.json'

test("the mappings are inserted, and the user's settings, comments and line endings stay", () => {
  for (const [before, after] of [
    ['{', '}'],
    ['\uFEFF// "yaml.schemas": {\r\n{', '\r\n\t"a": "http://x/*", /* b */\r\n}\r\n'],
    ['{', ' "[yaml]": { "yaml.schemas": {} }, "c": "yaml.schemas" }'],
    ['{ "a": [1,], "yaml.schemas": /* { */ {', ' // none\n} }'],
    ['{ "yaml.schemas": {', ' "compose.json": ["compose.yaml"] } }'],
  ] as const) {
    const text = addSchemaMappings(before + after, 'lab')
    assert.ok(text.startsWith(before) && text.endsWith(after), text)
    assert.is(/(?<!\r)\n/.test(text), !before.includes('\r'), text)
    // Settings are JSON with comments and trailing commas, which is also JavaScript.
    const { 'yaml.schemas': schemas } = runInNewContext(`(${text})`) as { 'yaml.schemas': Settings }
    const { 'compose.json': _, ...added } = schemas
    assert.equal(added, mappings, text)
    assert.is(addSchemaMappings(text, 'lab'), text)
  }
})

test("the user's own mapping of a schema or a pattern stays the only one", () => {
  for (const own of [{ [guestSchema]: 'mine/*.yaml' }, { 'mine.json': ['lab/guests/*.yaml'] }]) {
    const { [guestSchema]: _, ...others } = mappings
    const text = addSchemaMappings(JSON.stringify({ 'yaml.schemas': own }), 'lab')
    assert.equal(JSON.parse(text), { 'yaml.schemas': { ...others, ...own } })
  }
})

test('the patterns follow the folder of the lab', () => {
  assert.match(addSchemaMappings('{}', 'sites/home'), '"sites/home/guests/*.yaml"')
})

test('settings that cannot be read are left alone', () => {
  for (const text of ['', '[]', '{ "a": ', '{ "yaml.schemas": null }', '<<<<<<< HEAD\n{}'])
    assert.is(addSchemaMappings(text, 'lab'), text)
})

test.run()
