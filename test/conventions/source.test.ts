import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { spawnSync } from 'node:child_process'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { renderers } from '../../renderers/index.ts'
import { readSourceTree, repositoryRoot } from './source-tree.ts'

const services = renderers.map(({ service }) => service)
const folders = readdirSync(join(repositoryRoot, 'renderers'), { withFileTypes: true })
  .filter((entry) => entry.isDirectory() && entry.name !== 'shared')
  .map(({ name }) => name)
  .toSorted()

test('a service has the same name in the registry, in the schema and as a folder', () => {
  assert.equal(services, folders)
  const { $defs } = assembleLabJsonSchema(renderers) as { $defs: Record<string, unknown> }
  assert.equal(
    services.filter((service) => $defs[service] === undefined),
    renderers.flatMap(({ service, isDefinedInLabFile }) => (isDefinedInLabFile === true ? [service] : [])),
  )
})

test('the renderer registry is sorted by service and has no duplicates', () => {
  assert.equal(services, [...new Set(services)].toSorted())
})

test("a renderer's folder holds its schema and its goldens", () => {
  const missing = folders.flatMap((folder) =>
    ['index.ts', 'schema.json', 'golden']
      .filter((name) => !existsSync(join(repositoryRoot, 'renderers', folder, name)))
      .map((name) => `renderers/${folder}/${name}`),
  )
  // These services render no files.
  assert.equal(missing, ['renderers/ceph/golden', 'renderers/groups/golden'])
})

test('code in scripts/lib never branches on the name of a service', () => {
  const comparisons = new RegExp(`[!=]==? '(${services.join('|')})'|'(${services.join('|')})' [!=]==?`)
  assert.ok(comparisons.test(`if (service === 'corosync')`), 'the rule finds what it is for')
  const named = readSourceTree('scripts/lib', /\.ts$/).filter(
    ({ path, text }) => !/\/(?:rehearsal|simulator)\//.test(path) && comparisons.test(text),
  )
  assert.equal(
    named.map(({ path }) => path),
    [],
  )
})

test('renderers, the planner and the analysis use no I/O, clock, randomness or environment', () => {
  const impure = [
    /from 'node:(?:child_process|dgram|dns|fs|https?|os|perf_hooks|process|timers|tls)\b/,
    /import (?!\{ isIP(?:v[46])? \})[^']* from 'node:net'/,
    /\b(?:process\.[a-z]|Date\.now|new Date\(\)|performance\.now|Math\.random|random(?:UUID|Bytes|Int)\b|fetch\(|setTimeout\()/,
  ]
  const isImpure = (text: string) => impure.some((pattern) => pattern.test(text))
  assert.ok(isImpure(`import { readFile } from 'node:fs/promises'`) && isImpure('const now = Date.now()'))
  const files = ['renderers', 'scripts/lib/rollout', 'scripts/lib/analysis'].flatMap((folder) =>
    readSourceTree(folder, /\.ts$/),
  )
  assert.equal(
    files.filter(({ text }) => isImpure(text)).map(({ path }) => path),
    [],
  )
})

test('every test file runs its tests', () => {
  const idle = readSourceTree('test', /\.test\.ts$/).filter(({ text }) => !/\.run\(\)\s*$/.test(text))
  assert.equal(
    idle.map(({ path }) => path),
    [],
  )
})

test('no file contains the path of the folder above this checkout', () => {
  const here = `${dirname(repositoryRoot.replace(/\/$/, ''))}/`
  // These folders exist on every machine, so many files mention them legitimately.
  const common = [
    '/',
    '/home/',
    '/media/',
    '/mnt/',
    '/opt/',
    '/root/',
    '/srv/',
    '/usr/local/',
    '/usr/src/',
    '/var/lib/',
  ]
  if ([...common, `${tmpdir()}/`].includes(here)) return
  const named = readSourceTree('.', /\.(ts|js|json|md|txt|ya?ml|njk|sh|py)$/).filter(({ text }) => text.includes(here))
  assert.equal(
    named.map(({ path }) => path),
    [],
  )
})

test('the top level has only the five source folders and the standard project files', () => {
  const rooms = ['docs', 'lab', 'renderers', 'scripts', 'test']
  const known =
    /^\..*|^(package(-lock)?|lab\.schema|knip|tsconfig(\.types)?)\.json$|^(README|CONTRIBUTING|SECURITY|SUPPORT|CHANGELOG)\.md$|^LICENSE$/
  const others = readSourceTree('.')
    .map(({ path }) => path.split('/')[0] ?? '')
    .filter((name) => !rooms.includes(name) && !known.test(name))
  assert.equal([...new Set(others)], [])
})

test('the product uses the libraries that are fixed for this project, and uploads with ssh2-sftp-client', () => {
  const { dependencies } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8'))
  const fixed = ['@actions/core', 'ajv', 'diff', 'simple-git', 'ssh2-sftp-client']
  const rule = 'these libraries are a requirement, and may not be replaced, not even for speed'
  assert.equal(
    fixed.filter((name) => !Object.hasOwn(dependencies, name)),
    [],
    rule,
  )
  const isUploader = (text: string) => /^import SftpClient from 'ssh2-sftp-client'$/m.test(text)
  assert.ok(
    readSourceTree('scripts/lib', /\.ts$/).some(({ text }) => isUploader(text)),
    rule,
  )
})

test('dist/ and node_modules/ are not committed', () => {
  const { status, stdout } = spawnSync('git', ['ls-files', 'dist', 'node_modules'], {
    cwd: repositoryRoot,
    encoding: 'utf8',
  })
  if (status === 0) assert.is(stdout, '')
})

test.run()
