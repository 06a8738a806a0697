import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { createTempFolder } from '../tools/folders.ts'

const sources: Readonly<Record<string, string>> = {
  'package.json': '{ "name": "quorate", "type": "module" }',
  'package-lock.json': '{}',
  'lab.schema.json': '{}',
  'scripts/quorate.ts': `export async function main(): Promise<void> { (await import('./verb.ts')).verb(); process.exitCode = 0 }`,
  'scripts/verb.ts': `import file from '../renderers/motd.njk'\nexport const verb = (): void => void process.stdout.write(file.name + ': ' + file.text)`,
  'scripts/commands/check.ts': '',
  'renderers/motd.njk': 'one\n',
  'renderers/renderer.ts': 'export const quiet = 0',
  'renderers/index.ts': 'export const renderers = []',
  'renderers/motd/golden/motd': 'golden\n',
}

/** The launcher, the build and its template compiler. */
const real = ['scripts/launcher.js', 'scripts/build', 'renderers/shared/templates']

/** Creates a separate checkout with the real launcher and build scripts and a toy project. */
function checkout(): string {
  const folder = createTempFolder()
  for (const [path, text] of Object.entries(sources)) write(folder, path, text)
  for (const path of real) cpSync(join(repositoryRoot, path), join(folder, path), { recursive: true })
  symlinkSync(join(repositoryRoot, 'node_modules'), join(folder, 'node_modules'))
  return folder
}

function write(folder: string, path: string, text: string): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true })
  writeFileSync(join(folder, path), text)
}

/** Runs the launcher from a folder outside the checkout, as a user might. */
async function runLauncher(
  folder: string,
  nodeOptions: readonly string[] = [],
): Promise<{ readonly exit: number; readonly out: string; readonly err: string }> {
  return await new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      [...nodeOptions, join(folder, 'scripts/launcher.js')],
      { cwd: createTempFolder() },
      (_, out, err) => resolve({ exit: child.exitCode ?? -1, out, err }),
    )
  })
}

const readLauncherOutput = async (folder: string): Promise<string> => (await runLauncher(folder)).out

test('a checkout is built on the first run, and the build is then reused', async () => {
  const folder = checkout()
  assert.is(await readLauncherOutput(folder), 'renderers/motd.njk: one\n')
  const builds = readdirSync(join(folder, 'dist'))
  assert.is(builds.length, 1)
  // A second build would need esbuild.
  rmSync(join(folder, 'node_modules'))
  assert.is(await readLauncherOutput(folder), 'renderers/motd.njk: one\n')
  assert.equal(readdirSync(join(folder, 'dist')), builds)
})

for (const [path, text, out] of [
  ['renderers/motd.njk', 'two\n', 'renderers/motd.njk: two\n'],
  ['scripts/verb.ts', `export const verb = (): void => void process.stdout.write('three')`, 'three'],
] as const) {
  test(`a stale build is never run: ${path} changed`, async () => {
    const folder = checkout()
    await runLauncher(folder)
    write(folder, path, text)
    assert.is(await readLauncherOutput(folder), out)
  })
}

test('a changed lock file triggers a new build, and a changed golden file does not', async () => {
  const folder = checkout()
  await runLauncher(folder)
  write(folder, 'renderers/motd/golden/motd', 'another\n')
  await runLauncher(folder)
  assert.is(readdirSync(join(folder, 'dist')).length, 1)
  write(folder, 'package-lock.json', '{ "lockfileVersion": 3 }')
  await runLauncher(folder)
  assert.is(readdirSync(join(folder, 'dist')).length, 2)
})

test('a build error is reported, and no older build runs instead', async () => {
  const folder = checkout()
  await runLauncher(folder)
  write(folder, 'scripts/verb.ts', 'export const verb = (')
  const { exit, out, err } = await runLauncher(folder)
  assert.is(exit, 4)
  assert.is(out, '')
  assert.match(err, 'error: quorate could not be started')
  assert.match(err, 'scripts/verb.ts:1')
})

test('concurrent launchers all succeed and leave one build', async () => {
  const folder = checkout()
  const outs = await Promise.all([readLauncherOutput(folder), readLauncherOutput(folder), readLauncherOutput(folder)])
  assert.equal(
    outs,
    Array.from({ length: 3 }, () => 'renderers/motd.njk: one\n'),
  )
  assert.is(readdirSync(join(folder, 'dist')).length, 1)
})

test('only the five newest builds are kept', async () => {
  const folder = checkout()
  for (let turn = 0; turn < 7; turn++) {
    write(folder, 'renderers/motd.njk', `${turn}\n`)
    assert.is(await readLauncherOutput(folder), `renderers/motd.njk: ${turn}\n`)
  }
  assert.is(readdirSync(join(folder, 'dist')).length, 5)
})

const buildIn = (folder: string) => join(folder, 'dist', readdirSync(join(folder, 'dist'))[0] ?? '')

test('the compile cache is enabled next to the build, not in the shared temporary folder', async () => {
  const folder = checkout()
  write(folder, 'fake.cjs', `require('node:module').enableCompileCache = (path) => console.log(path)`)
  const { out } = await runLauncher(folder, ['--require', join(folder, 'fake.cjs')])
  assert.is(out, `${join(realpathSync(buildIn(folder)), 'compile-cache')}\nrenderers/motd.njk: one\n`)
})

test('a Node.js that package.json does not allow is refused before anything is built or run', async () => {
  const { engines } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8'))
  const required = Number(engines.node.replace('>=', ''))
  const folder = checkout()
  const runAs = (major: number) => {
    write(folder, 'fake.cjs', `Object.defineProperty(process.versions, 'node', { value: '${major}.9.0' })`)
    return runLauncher(folder, ['--require', join(folder, 'fake.cjs')])
  }

  const { exit, out, err } = await runAs(required - 1)
  assert.equal([exit, out, readdirSync(folder).includes('dist')], [4, '', false])
  assert.match(err, `needs Node.js ${required} or later, but this is ${required - 1}.9.0`)
  assert.is((await runAs(required)).exit, 0)
})

test('a command runs even if the compile cache cannot be written', async () => {
  const folder = checkout()
  await runLauncher(folder)
  const cache = join(buildIn(folder), 'compile-cache')
  rmSync(cache, { recursive: true, force: true })
  writeFileSync(cache, '')
  assert.equal(await runLauncher(folder), { exit: 0, out: 'renderers/motd.njk: one\n', err: '' })
})

test('an installed package runs its published build, and does not rebuild', async () => {
  const folder = checkout()
  write(folder, 'dist/quorate.js', `export async function main() { process.stdout.write('published') }`)
  rmSync(join(folder, 'scripts/quorate.ts'))
  rmSync(join(folder, 'scripts/build/build.js'))
  assert.is(await readLauncherOutput(folder), 'published')
})

test('a package that npm installed from git without a build reports that, with the fix', async () => {
  const folder = checkout()
  rmSync(join(folder, 'scripts/quorate.ts'))
  const { exit, err } = await runLauncher(folder)
  assert.is(exit, 4)
  assert.match(err, /it was not built.* from git.*\n {2}next {2}run "npm ci".*without --ignore-scripts/)
})

test('the build fails if it would bundle a library that is not in dependencies', async () => {
  const folder = checkout()
  write(folder, 'package.json', '{ "name": "quorate", "type": "module", "dependencies": {} }')
  write(folder, 'scripts/verb.ts', `export { createTar as verb } from 'nanotar'`)
  const { exit, err } = await runLauncher(folder)
  assert.match(err, /the build would bundle nanotar \d/)
  assert.is(exit, 4)
})

test.run()
