import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import * as esbuild from 'esbuild'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { freshBuild } from '../../scripts/build/build.js'
import { refuseUnpinnedLibraries } from '../../scripts/build/bundled-libraries.js'
import { findExportingFile, repositoryRoot } from '../conventions/source-tree.ts'

test('the build refuses to bundle a library that is not pinned to its exact version in dependencies', () => {
  const libraries = [{ name: 'yaml', version: '2.9.1' }]
  refuseUnpinnedLibraries(libraries, { yaml: '2.9.1' })
  for (const versions of [{}, { yaml: '2.9.0' }, { yaml: '^2.9.1' }])
    assert.throws(() => refuseUnpinnedLibraries(libraries, versions), /yaml 2\.9\.1/)
})

/** The texts of the files that Node.js loads before a command starts. */
async function loadedBy(command: string): Promise<readonly string[]> {
  const build = dirname(fileURLToPath(await freshBuild()))
  const texts = new Map<string, string>()
  const load = (name: string) => {
    if (texts.has(name)) return
    const text = readFileSync(join(build, name), 'utf8')
    texts.set(name, text)
    for (const [, imported = ''] of text.matchAll(/(?:from|import)"\.\/([\w.-]+\.js)"/g)) load(imported)
  }
  load('quorate.js')
  const [, entry] = new RegExp(String.raw`import\("\./(${command}-\w{8}\.js)"`).exec([...texts.values()].join()) ?? []
  assert.ok(entry, `the build has no entry for ${command}`)
  load(entry)
  assert.ok(texts.size > 2, 'the search follows the imports of shared chunks')
  return [...texts.values()]
}

for (const [command, maxMegabytes] of [
  ['completion', 0.3],
  ['render', 2.86],
  ['plan', 3.28],
  ['failures', 3.29],
  ['comment', 3.43],
  ['init', 3.36],
  ['status', 3.67],
  ['drift', 3.66],
  ['deploy', 5.05],
] as const) {
  test(`${command} loads at most ${maxMegabytes} MB`, async () => {
    const { length } = (await loadedBy(command)).join('')
    assert.ok(length <= maxMegabytes * 1e6, `${length} bytes`)
    assert.ok(length > maxMegabytes * 3e5, 'the search finds the large chunks')
  })
}

test('large bundle files contain only ASCII, because any other character doubles their size in memory', async () => {
  const large = (await loadedBy('deploy')).filter(({ length }) => length > 100_000)
  assert.ok(large.length > 0)
  assert.equal(
    large.flatMap((text) => text.match(/.{20}[^\p{ASCII}]/gu) ?? []),
    [],
  )
})

const { metafile } = await esbuild.build({
  absWorkingDir: repositoryRoot,
  entryPoints: ['scripts/quorate.ts'],
  bundle: true,
  format: 'esm',
  platform: 'node',
  packages: 'external',
  loader: { '.njk': 'empty', '.sh': 'empty', '.py': 'empty', '.html': 'empty' },
  write: false,
  metafile: true,
  logLevel: 'silent',
})
const allImports = Object.values(metafile.inputs).flatMap(({ imports }) => imports)
const packageName = (specifier: string) => /^(?:@[^/]+\/)?[^/]+/.exec(specifier)?.[0] ?? specifier

/** The files and packages that a command imports before it starts. The command list loads each command with import(). */
function listStaticImports(command: string): ReadonlySet<string> {
  const entries = allImports.filter(({ kind, path }) => kind === 'dynamic-import' && path.endsWith(`/${command}.ts`))
  const found = new Set(command === 'quorate' ? ['scripts/quorate.ts'] : entries.map(({ path }) => path))
  assert.is(found.size, 1, `exactly one file must be the command ${command}`)
  for (const file of found) {
    for (const { path, kind, external } of metafile.inputs[file]?.imports ?? []) {
      if (kind === 'import-statement') found.add(external === true ? packageName(path) : path)
    }
  }
  return found
}

const { dependencies, peerDependencies } = JSON.parse(readFileSync(join(repositoryRoot, 'package.json'), 'utf8'))

/** A name is a package, or an export that stands for its file. One that no longer exists throws. */
const findModule = (name: string) => (name in dependencies || name in peerDependencies ? name : findExportingFile(name))

const definition = ['ajv', 'yaml', 'ip-address', 'nunjucks']
const hosts = ['createSshConnector', 'loadSsh2']
const git = 'openGitRepository'
const disposableHosts = ['startSimulatedLab', 'createRehearsalEnvironment', 'benchmarkDeployments']
const loadedOnFirstUse = ['@actions/core', 'diff', 'esbuild', 'simple-git', 'ssh2', 'ssh2-sftp-client']

/** What each command must not import besides the two lists above, because every import is loaded and run before the command starts. */
const unneeded: Readonly<Record<string, readonly string[]>> = {
  quorate: [...definition, ...hosts, git, 'p-limit'],
  check: [...hosts, git, 'commander', 'planRollout'],
  render: [...hosts, 'commander', 'planRollout'],
  diff: [...hosts, 'commander'],
  plan: [...hosts, 'commander'],
  failures: [...hosts, git, 'commander', 'planRollout'],
  site: [...hosts, 'commander', 'planRollout'],
  next: [...hosts, git, 'commander', 'renderLab'],
  init: [...hosts, 'commander', 'planRollout'],
  completion: [...definition, ...hosts, git, 'commander'],
  comment: [...hosts, 'yaml', 'commander'],
  deploy: ['commander'],
  drift: ['commander'],
  status: ['commander'],
  import: [git, 'commander', 'planRollout'],
}

for (const [command, names] of Object.entries(unneeded)) {
  test(`${command} does not load modules that it does not need`, () => {
    const imports = listStaticImports(command)
    assert.equal(
      [...disposableHosts, ...loadedOnFirstUse, ...names].filter((name) => imports.has(findModule(name))),
      [],
    )
  })
}

test('the import scan finds the files and packages that a command imports indirectly', () => {
  const imports = listStaticImports('deploy')
  for (const name of [...hosts, git, 'planRollout', 'renderLab', 'yaml', 'p-limit'])
    assert.ok(imports.has(findModule(name)), name)
})

test.run()
