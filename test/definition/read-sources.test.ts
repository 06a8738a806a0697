import { execFileSync } from 'node:child_process'
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { errorFinding } from '../../renderers/shared/model/findings.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { createTempFolder } from '../tools/folders.ts'

const test = suite<{ base: string; lab: string }>('source')

test.before.each((context) => {
  context.base = createTempFolder()
  context.lab = join(context.base, 'lab')
  mkdirSync(context.lab)
})

function put(lab: string, path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(join(lab, path)), { recursive: true })
  writeFileSync(join(lab, path), content)
}

async function ruleOf(lab: string, path: string): Promise<string | undefined> {
  return readLabSourceFiles(lab).find((source) => source.path === path)?.readError?.rule
}

test('files are sorted by path, use "/" as the separator, and lose their byte order mark', async ({ lab }) => {
  put(lab, 'nodes/b.yaml', '\uFEFFid: 1\n')
  put(lab, 'lab.yaml', 'name: a\n')
  put(lab, 'nodes/a.yaml', '')
  assert.equal(readLabSourceFiles(lab), [
    { path: 'lab.yaml', text: 'name: a\n' },
    { path: 'nodes/a.yaml', text: '' },
    { path: 'nodes/b.yaml', text: 'id: 1\n' },
  ])
})

test('hidden files are ignored, except below files/', async ({ lab }) => {
  put(lab, '.sops.yaml', 'a: b\n')
  put(lab, 'nodes/.pve1.yaml.swp', new Uint8Array([0xff]))
  put(lab, 'files/all/root/.bashrc', 'true\n')
  assert.equal(
    readLabSourceFiles(lab).map(({ path }) => path),
    ['files/all/root/.bashrc'],
  )
})

test("an application's files are read byte for byte, with hidden files and without .git", ({ lab }) => {
  put(lab, 'apps/.DS_Store', new Uint8Array([0xff]))
  put(lab, 'apps/wiki/.git/config', '[core]\n')
  put(lab, 'apps/wiki/.env', '\uFEFFA=1\r\nB=2')
  put(lab, 'apps/wiki/data/.gitkeep', '')
  put(lab, 'apps/wiki/logo.png', new Uint8Array([0x89, 0x50, 0, 0xff]))
  assert.equal(parseAndValidateLab(readLabSourceFiles(lab), 'lab', []).draft.lab.appFiles, {
    'wiki/.env': '\uFEFFA=1\r\nB=2',
    'wiki/data/.gitkeep': '',
    'wiki/logo.png': { base64: 'iVAA/w==' },
  })
})

test("a finding in an application's file is located by its span, or else by its path", ({ lab }) => {
  put(lab, 'apps/wiki/compose.yaml', 'services:\n  web:\n    image: wiki\n')
  const { locate } = parseAndValidateLab(readLabSourceFiles(lab), 'lab', [])
  const finding = errorFinding('rule', { file: 'apps/wiki/compose.yaml', path: ['services', 'web', 'image'] }, '', '')
  assert.is(locate(finding).line, 3)
  assert.is(locate({ ...finding, span: { start: 12, end: 15 } }).line, 2)
})

test('a template with invalid UTF-8 or a NUL byte is reported, and another such file is binary', async ({ lab }) => {
  put(lab, 'files/all/etc/motd.njk', new Uint8Array([0x61, 0xff, 0x62]))
  put(lab, 'files/all/etc/issue.njk', 'a\0b')
  put(lab, 'files/all/etc/issue', 'a\0b')
  assert.is(await ruleOf(lab, 'files/all/etc/motd.njk'), 'file-text')
  assert.is(await ruleOf(lab, 'files/all/etc/issue.njk'), 'file-text')
  assert.equal(readLabSourceFiles(lab)[0], { path: 'files/all/etc/issue', text: '', base64: 'YQBi' })
})

test('a file may have at most 1 MiB', async ({ lab }) => {
  put(lab, 'files/all/a', 'a'.repeat(1024 * 1024))
  put(lab, 'files/all/b', 'a'.repeat(1024 * 1024 + 1))
  assert.is(await ruleOf(lab, 'files/all/a'), undefined)
  assert.is(await ruleOf(lab, 'files/all/b'), 'file-size')
})

test('a symlink may point only to a file in the lab', async ({ base, lab }) => {
  put(base, 'secret', 'hunter2\n')
  put(base, 'lab-other/secret', 'hunter2\n')
  put(lab, 'nodes/pve1.yaml', 'id: 1\n')
  symlinkSync('pve1.yaml', join(lab, 'nodes', 'inside.yaml'))
  symlinkSync(join(base, 'secret'), join(lab, 'nodes', 'outside.yaml'))
  symlinkSync('../../lab-other/secret', join(lab, 'nodes', 'beside.yaml'))
  symlinkSync('nothing', join(lab, 'nodes', 'dangling.yaml'))
  symlinkSync('.', join(lab, 'nodes', 'loop.yaml'))
  const sources = readLabSourceFiles(lab)
  assert.is(sources.find(({ path }) => path === 'nodes/inside.yaml')?.text, 'id: 1\n')
  assert.equal(
    sources.flatMap(({ path, readError }) => (readError === undefined ? [] : [`${path} ${readError.rule}`])),
    [
      'nodes/beside.yaml file-link',
      'nodes/dangling.yaml file-link',
      'nodes/loop.yaml file-kind',
      'nodes/outside.yaml file-link',
    ],
  )
  assert.not.match(JSON.stringify(sources), 'hunter2')
})

test('a named pipe is reported without blocking', async ({ lab }) => {
  execFileSync('mkfifo', [join(lab, 'lab.yaml')])
  assert.is(await ruleOf(lab, 'lab.yaml'), 'file-kind')
})

test('a file name with control characters is reported, and printed without them', async ({ lab }) => {
  put(lab, 'nodes/a\u001b[31m\nb.yaml', 'id: 1\n')
  const [source] = readLabSourceFiles(lab)
  assert.is(source?.readError?.rule, 'file-name')
  const { problems } = parseAndValidateLab([source!], 'lab', [])
  assert.not.match(problems.map(({ file, message }) => file + message).join(''), /[\u0000-\u001f]/)
})

test('an unreadable file is reported as a problem of the lab', async ({ lab }) => {
  put(lab, 'nodes/pve1.yaml', new Uint8Array([0xff]))
  const { problems, lab: defined } = parseAndValidateLab(readLabSourceFiles(lab), 'lab', [])
  assert.ok(problems.some(({ rule, file }) => rule === 'file-text' && file === 'lab/nodes/pve1.yaml'))
  assert.is(defined, null)
})

test('a missing lab folder exits with 2', async ({ base }) => {
  put(base, 'file', '')
  for (const folder of ['nowhere', 'file']) {
    try {
      readLabSourceFiles(join(base, folder))
      assert.unreachable()
    } catch (error) {
      assert.instance(error, FailureError)
      assert.is((error as FailureError).exit, 2)
    }
  }
})

test.run()
