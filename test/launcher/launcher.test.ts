import { execFile } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { top } from '../house/source-tree.ts'

const root = mkdtempSync(join(tmpdir(), 'quorate-launcher-'))
test.after(() => rmSync(root, { recursive: true, force: true }))

const sources: Readonly<Record<string, string>> = {
  'package.json': '{ "name": "quorate", "type": "module" }',
  'package-lock.json': '{}',
  'lab.schema.json': '{}',
  'scripts/quorate.ts': `export async function main(): Promise<void> { (await import('./verb.ts')).verb(); process.exitCode = 0 }`,
  'scripts/verb.ts': `import file from '../renderers/motd.njk'\nexport const verb = (): void => void process.stdout.write(file.name + ': ' + file.text)`,
  'renderers/motd.njk': 'one\n',
  'renderers/renderer.ts': 'export const quiet = 0',
  'renderers/index.ts': 'export const renderers = []',
  'renderers/motd/golden/motd': 'golden\n',
}

/** What builds, and what it compiles templates with. */
const real = [
  'scripts/launcher.js',
  'scripts/build/build.js',
  'scripts/build/load.js',
  'scripts/build/text-files.js',
  'renderers/shared/templates/hole.ts',
  'renderers/shared/templates/template-guard.ts',
  'renderers/shared/templates/template-inspection.ts',
  'renderers/shared/templates/template.ts',
]

/** A checkout of its own with the real launcher and build over a toy. */
function checkout(): string {
  const folder = mkdtempSync(join(root, 'checkout-'))
  for (const [path, text] of Object.entries(sources)) write(folder, path, text)
  for (const path of real) cpSync(join(top, path), join(folder, path))
  symlinkSync(join(top, 'node_modules'), join(folder, 'node_modules'))
  return folder
}

function write(folder: string, path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true })
  writeFileSync(join(folder, path), text)
}

/** Launches in another folder than the checkout, as a user may. */
async function launched(
  folder: string,
): Promise<{ readonly exit: number; readonly out: string; readonly err: string }> {
  return await new Promise((resolve) => {
    const child = execFile(process.execPath, [join(folder, 'scripts/launcher.js')], { cwd: root }, (_, out, err) =>
      resolve({ exit: child.exitCode ?? -1, out, err }),
    )
  })
}

const said = async (folder: string): Promise<string> => (await launched(folder)).out

test('a checkout is built when it is first called, and only then', async () => {
  const folder = checkout()
  assert.is(await said(folder), 'renderers/motd.njk: one\n')
  const builds = readdirSync(join(folder, 'dist'))
  assert.is(builds.length, 1)
  // A second build would need esbuild.
  rmSync(join(folder, 'node_modules'))
  assert.is(await said(folder), 'renderers/motd.njk: one\n')
  assert.equal(readdirSync(join(folder, 'dist')), builds)
})

for (const [path, text, out] of [
  ['renderers/motd.njk', 'two\n', 'renderers/motd.njk: two\n'],
  ['scripts/verb.ts', `export const verb = (): void => void process.stdout.write('three')`, 'three'],
] as const) {
  test(`a stale build is never run: ${path} changed`, async () => {
    const folder = checkout()
    await launched(folder)
    write(folder, path, text)
    assert.is(await said(folder), out)
  })
}

test('other dependencies make another build, other goldens do not', async () => {
  const folder = checkout()
  await launched(folder)
  write(folder, 'renderers/motd/golden/motd', 'another\n')
  await launched(folder)
  assert.is(readdirSync(join(folder, 'dist')).length, 1)
  write(folder, 'package-lock.json', '{ "lockfileVersion": 3 }')
  await launched(folder)
  assert.is(readdirSync(join(folder, 'dist')).length, 2)
})

test('sources that cannot be built are said to be so, and no older build runs instead', async () => {
  const folder = checkout()
  await launched(folder)
  write(folder, 'scripts/verb.ts', 'export const verb = (')
  const { exit, out, err } = await launched(folder)
  assert.is(exit, 4)
  assert.is(out, '')
  assert.match(err, 'error: quorate could not be started')
  assert.match(err, 'scripts/verb.ts:1')
})

test('launchers that build at the same time do not break each other and leave one whole build', async () => {
  const folder = checkout()
  const outs = await Promise.all([said(folder), said(folder), said(folder)])
  assert.equal(
    outs,
    Array.from({ length: 3 }, () => 'renderers/motd.njk: one\n'),
  )
  assert.is(readdirSync(join(folder, 'dist')).length, 1)
})

test('builds of older sources are cleared away, a few are kept for those who still run them', async () => {
  const folder = checkout()
  for (let turn = 0; turn < 7; turn++) {
    write(folder, 'renderers/motd.njk', `${turn}\n`)
    assert.is(await said(folder), `renderers/motd.njk: ${turn}\n`)
  }
  assert.is(readdirSync(join(folder, 'dist')).length, 5)
})

/** A checkout that has run once: its program, and the code that was compiled of it. */
async function compiledOnce() {
  const folder = checkout()
  await launched(folder)
  const build = join(folder, 'dist', readdirSync(join(folder, 'dist'))[0] ?? '')
  return { folder, program: join(build, 'program.js'), compiled: join(build, 'help.compiled') }
}

test('compiled code is kept once, and anew where it is damaged', async () => {
  const { folder, compiled } = await compiledOnce()
  const { ino, size } = statSync(compiled)
  await launched(folder)
  assert.is(statSync(compiled).ino, ino)
  writeFileSync(compiled, readFileSync(compiled).fill(0xff, Math.floor(size / 2)))
  assert.is(await said(folder), 'renderers/motd.njk: one\n')
  assert.is.not(statSync(compiled).ino, ino)
})

test('a program that was patched does not run the code of before, though it is as long', async () => {
  const { folder, program } = await compiledOnce()
  writeFileSync(program, readFileSync(program, 'utf8').replace('": "', '"= "'))
  assert.is(await said(folder), 'renderers/motd.njk= one\n')
})

test('the code of a library is kept from the first run that loads it, and is not run once the library was patched', async () => {
  const folder = checkout()
  const verb = `import { existsSync } from 'node:fs'
    const library = () => createRequire(import.meta.url)(['..', '..', 'library/index.js'].join('/'))
    export const verb = () => process.stdout.write(existsSync('${folder}/library') ? library().word() : 'none')`
  write(folder, 'scripts/verb.ts', verb)
  assert.is(await said(folder), 'none')
  const compiled = join(folder, 'dist', readdirSync(join(folder, 'dist'))[0] ?? '', 'help.compiled')
  // Each of the two needs the other, and one that is missing is an error that can be caught.
  write(
    folder,
    'library/index.js',
    `exports.end = '!'; try { require('./native.node') } catch { exports.word = require('./word') }`,
  )
  write(folder, 'library/word.js', `const { end } = require('./index.js'); module.exports = () => 'früher' + end`)
  const before = statSync(compiled).ino
  assert.is(await said(folder), 'früher!')
  const { ino } = statSync(compiled)
  assert.is.not(ino, before)
  assert.is(await said(folder), 'früher!')
  assert.is(statSync(compiled).ino, ino)
  write(folder, 'library/word.js', `const { end } = require('./index.js'); module.exports = () => 'später' + end`)
  assert.is(await said(folder), 'später!')
  write(folder, 'library/index.js', `export const word = () => 'a module'`)
  assert.is(await said(folder), 'a module')
})

test('where compiled code cannot be kept it runs all the same, and leaves nothing', async () => {
  const { folder, compiled } = await compiledOnce()
  rmSync(compiled)
  mkdirSync(compiled)
  const before = readdirSync(dirname(compiled))
  assert.equal(await launched(folder), { exit: 0, out: 'renderers/motd.njk: one\n', err: '' })
  assert.equal(readdirSync(dirname(compiled)), before)
})

test('an installed package runs what it was published with and builds nothing', async () => {
  const folder = checkout()
  write(folder, 'dist/quorate.js', `export async function main() { process.stdout.write('published') }`)
  rmSync(join(folder, 'scripts/quorate.ts'))
  rmSync(join(folder, 'scripts/build/build.js'))
  assert.is(await said(folder), 'published')
})

test('one that npm took from git without building it says so', async () => {
  const folder = checkout()
  rmSync(join(folder, 'scripts/quorate.ts'))
  const { exit, err } = await launched(folder)
  assert.is(exit, 4)
  assert.match(err, /it was not built: npm took it from git.*\n {2}next {2}npm ci.*without --ignore-scripts/)
})

test.run()
