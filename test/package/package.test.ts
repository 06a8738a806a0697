import { execFileSync, spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { dirname, join, relative, posix } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { generateAgentLab } from '../../scripts/lib/bench/synthetic-labs.ts'
import { generateSshKeyPair } from '../../scripts/lib/simulator/ssh-server.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { documents } from '../docs/documents.ts'
import { aliasLine } from '../docs/manual.ts'
import { createTempFolder } from '../tools/folders.ts'

interface RelativeLink {
  readonly page: string
  /** Relative to the same folder as `page`, without an anchor. */
  readonly target: string
}

/** Finds a Markdown page's links and images: inline, as reference definitions, and in HTML attributes. */
function listRelativeLinks(page: string, markdown: string): readonly RelativeLink[] {
  const prose = markdown.replaceAll(/^( *)```[\s\S]*?^\1```$|`[^`\n]*`/gm, '')
  return [...prose.matchAll(/(?:\]\(|^\[[^\]]+\]: +|\b(?:src|href)=")([^\s)"#]+)/gm)]
    .map(([, url = '']) => url)
    .filter((url) => !/^[a-z]+:/.test(url))
    .map((url) => ({ page, target: posix.join(posix.dirname(page), url).replace(/\/$/, '') }))
}

/** The inputs of `npm pack`. They are packed from a copy, so that a concurrent build is not disturbed. */
const packed = [
  '.github',
  'package.json',
  'package-lock.json',
  'lab.schema.json',
  'lab',
  'tsconfig.json',
  'tsconfig.types.json',
  'LICENSE',
  'README.md',
  'SECURITY.md',
  'SUPPORT.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'docs',
  'renderers',
  'scripts',
]

const root = createTempFolder()
const repository = join(root, 'lab-repository')
const quiet = ['--no-audit', '--no-fund', '--loglevel', 'error']

test.before(() => {
  const sources = join(root, 'sources')
  mkdirSync(sources)
  for (const name of packed) cpSync(join(repositoryRoot, name), join(sources, name), { recursive: true })
  keepBuildersOnly(sources)
  gitIn(sources, 'init', '--initial-branch=main')
  gitIn(sources, 'add', '.')
  gitIn(sources, 'commit', '-m', 'quorate')
  symlinkSync(join(repositoryRoot, 'node_modules'), join(sources, 'node_modules'))
  execFileSync('npm', ['pack', '--silent', '--pack-destination', root], { cwd: sources })
  const tarball = readdirSync(root).find((name) => name.endsWith('.tgz')) ?? ''

  mkdirSync(repository)
  cpSync(join(repositoryRoot, 'docs/examples/demo'), join(repository, 'lab'), { recursive: true })
  write('package.json', '{ "private": true }')
  write('.gitignore', 'node_modules/\n')
  execFileSync('npm', ['install', '--prefer-offline', '--ignore-scripts', ...quiet, join(root, tarball)], {
    cwd: repository,
  })
})

/**
 * For a git URL, npm installs the development dependencies and then builds the package. This keeps only the build
 * tools, because unpacking the linters and browser tools takes longer than all other tests in this file.
 */
function keepBuildersOnly(folder: string): void {
  const builders = /^(?:@types\/.*|esbuild|quorate|typescript)$/
  const keep = (all: Readonly<Record<string, string>>) =>
    Object.fromEntries(Object.entries(all).filter(([name]) => builders.test(name)))
  for (const name of ['package.json', 'package-lock.json']) {
    const file = join(folder, name)
    const whole = JSON.parse(readFileSync(file, 'utf8')) as Manifest & { packages?: Record<string, Manifest> }
    const manifest = whole.packages?.[''] ?? whole
    manifest.devDependencies = keep(manifest.devDependencies)
    writeFileSync(file, `${JSON.stringify(whole, null, 2)}\n`)
  }
}

/** The version of each package whose code is in a build. licences.txt is generated from esbuild's list of input files. */
function bundledLibraries(build: string): Readonly<Record<string, string>> {
  const entries = readFileSync(join(build, 'licences.txt'), 'utf8').split(`\n${'-'.repeat(80)}\n`)
  return Object.fromEntries(entries.map((entry) => entry.split(/\s/, 2) as [string, string]))
}

interface Manifest {
  devDependencies: Readonly<Record<string, string>>
}

function write(path: string, text: string): void {
  mkdirSync(dirname(join(repository, path)), { recursive: true })
  writeFileSync(join(repository, path), text)
}

/** Runs the installed quorate in the lab's repository. */
function quorate(...args: readonly string[]) {
  return quorateIn(repository, ...args)
}

/** Runs the symlink directly, because npx takes a second to find it. */
function quorateIn(cwd: string, ...args: readonly string[]) {
  return ran(cwd, 'node_modules/.bin/quorate', args)
}

const npx = (cwd: string, ...args: readonly string[]) => ran(cwd, 'npx', ['--no-install', 'quorate', ...args])

/** An alias takes effect on the line after its definition. */
const runWithAlias = (cwd: string, line: string) => ran(cwd, 'sh', ['-c', `${aliasLine}\n${line}`])

function ran(cwd: string, program: string, args: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(program, args, {
    cwd,
    encoding: 'utf8',
    env: { ...process.env, GITHUB_ACTIONS: '' },
  })
  return { status, stdout, stderr }
}

function git(...args: readonly string[]): void {
  gitIn(repository, ...args)
}

function gitIn(cwd: string, ...args: readonly string[]): void {
  execFileSync('git', ['-c', 'user.name=a', '-c', 'user.email=a@example.net', '-c', 'commit.gpgsign=false', ...args], {
    cwd,
    stdio: 'ignore',
  })
}

/** The contents of every file below a folder, by path. */
function contentsOf(folder: string): Readonly<Record<string, string>> {
  const entries = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile())
  const paths = entries.map(({ parentPath, name }) => join(parentPath, name)).toSorted()
  return Object.fromEntries(
    paths.map((path) => [relative(folder, path), createHash('sha256').update(readFileSync(path)).digest('hex')]),
  )
}

test("npx and the manual's alias work in a clean clone after npm ci, and quorate builds itself there", () => {
  const clone = join(root, 'clone')
  mkdirSync(clone)
  for (const name of packed) cpSync(join(repositoryRoot, name), join(clone, name), { recursive: true })
  // Reuses the installed node_modules, because running `npm ci` for the clone would take longer than the rest of the
  // test. Symlinks in it point into the clone.
  const modules = join(clone, 'node_modules')
  mkdirSync(modules)
  for (const name of readdirSync(join(repositoryRoot, 'node_modules'))) {
    const there = join(repositoryRoot, 'node_modules', name)
    if (name === '.bin' || lstatSync(there).isSymbolicLink()) execFileSync('cp', ['-a', there, modules])
    else symlinkSync(there, join(modules, name))
  }
  const { status, stdout, stderr } = npx(clone, 'check')
  assert.is(status, 0, stdout + stderr)
  assert.match(stdout, 'lab example')
  assert.ok(existsSync(join(clone, 'node_modules/.bin/quorate')))
  assert.match(runWithAlias(clone, 'quorate check').stdout, 'lab example')
})

test('an installation from a git URL has the same files as one from a tarball, and runs', () => {
  const other = join(root, 'from-git')
  mkdirSync(other)
  writeFileSync(join(other, 'package.json'), '{ "private": true }')
  const url = `git+file://${join(root, 'sources')}`
  // Installs without a compiler, as most users do. ssh2 falls back to the crypto of Node.js, and compiling its native
  // module would take longer than the rest of the test.
  const env = { ...process.env, CC: 'false', CXX: 'false' }
  execFileSync('npm', ['install', '--prefer-offline', ...quiet, url], { cwd: other, stdio: 'pipe', env })
  const [fromGit, fromFile] = [other, repository].map((folder) =>
    Object.keys(contentsOf(join(folder, 'node_modules/quorate'))),
  )
  assert.equal(fromGit, fromFile)
  assert.is(npx(other, '--version').status, 0)
})

test('the installed package checks a repository that contains only lab/', () => {
  const { status, stdout, stderr } = quorate('check')
  assert.is(status, 0, stdout + stderr)
  assert.match(stdout, 'lab example')
})

test('the installed package renders every host', () => {
  const { status, stderr } = quorate('render', '--out', 'out')
  assert.is(status, 0, stderr)
  const hosts = readdirSync(join(repository, 'out'), { withFileTypes: true }).filter((entry) => entry.isDirectory())
  assert.equal(hosts.map(({ name }) => name).toSorted(), ['dns1', 'dns2', 'pve1', 'pve2', 'pve3'])
  rmSync(join(repository, 'out'), { recursive: true })
})

test('a repository from init installs the same package, passes check, render and plan, and works in a clone', () => {
  const nodes = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24']
  const made = join(root, 'new-lab')
  const { status, stderr } = quorate('init', made, '--node', ...nodes)
  assert.is(status, 0, stderr)
  execFileSync('npm', ['install', '--prefer-offline', '--ignore-scripts', ...quiet], { cwd: made })
  // The compile cache of this machine is not packed.
  const used = Object.entries(contentsOf(join(repository, 'node_modules/quorate')))
  const published = used.filter(([path]) => !path.startsWith('dist/compile-cache/'))
  assert.ok(published.length < used.length)
  assert.equal(contentsOf(join(made, 'node_modules/quorate')), Object.fromEntries(published))
  const check = runWithAlias(made, 'quorate check')
  assert.is(check.status, 0, check.stderr)
  assert.match(check.stdout, '3 nodes, 0 guests, 8 services in 16 files; no problems')
  assert.is(quorateIn(made, 'render', '--out', 'out').status, 0)
  assert.ok(existsSync(join(made, 'out/pve3/etc/tinc/cluster/tinc.conf')))
  const plan = quorateIn(made, 'plan')
  assert.is(plan.status, 0, plan.stderr)
  assert.match(plan.stdout, 'safe: no group falls below its minimum')

  gitIn(made, 'add', '.')
  gitIn(made, 'commit', '-m', 'The lab as it begins')
  const clone = join(root, 'new-lab-elsewhere')
  gitIn(root, 'clone', made, clone)
  const [, install = ''] =
    /run: npm (ci .*)/.exec(readFileSync(join(clone, '.github/actions/setup/action.yml'), 'utf8')) ?? []
  execFileSync('npm', [...install.split(' '), '--prefer-offline'], { cwd: clone, stdio: 'ignore' })
  assert.is(quorateIn(clone, 'check').status, 0)
})

test('the installed package runs diff, site and demo', () => {
  // test/demo/demo.test.ts runs the demo's own lab. This test checks that the packaged simulated hosts are complete.
  const demoLab = (folder: string) => contentsOf(join(folder, 'docs/examples/demo'))
  assert.equal(demoLab(join(repository, 'node_modules/quorate')), demoLab(repositoryRoot))
  assert.is(quorate('init', 'small', '--node', 'pve1=192.168.1.11/24').status, 0)
  write('small/lab/services/interfaces.yaml', 'hosts: [nodes]\n')
  for (const words of [['diff'], ['site', '--out', 'pages'], ['demo', '--lab', 'small/lab']]) {
    const { status, stdout, stderr } = quorate(...words)
    assert.is(status, 0, words.join(' ') + stdout + stderr)
    if (words[0] === 'demo') assert.is(stdout, readFileSync(join(repository, 'quorate-demo/report.txt'), 'utf8'))
  }
  assert.ok(existsSync(join(repository, 'pages/index.html')))
  for (const name of ['pages', 'quorate-demo', 'small']) rmSync(join(repository, name), { recursive: true })
})

test('the installed package plans a change against a commit', () => {
  git('init', '--initial-branch=main')
  git('add', '.')
  git('commit', '-m', 'the lab')
  write('lab/files/nodes/etc/sysctl.d/60-forwarding.conf', '# Another line.\nnet.ipv4.ip_forward = 1\n')
  const { status, stdout, stderr } = quorate('plan', '--base', 'HEAD', '--json')
  assert.is(status, 0, stdout + stderr)
  assert.match(stdout, '/etc/sysctl.d/60-forwarding.conf')
  git('checkout', '--', 'lab')
})

test('a missing ssh2 library is reported as such, not as an unreachable host', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  const key = generateSshKeyPair()
  for (const { path, text } of generateAgentLab({ n1: '192.0.2.1' }, 'root', 0)) write(`one/lab/${path}`, text)
  write('one/key', key.privateKey)
  // This is "deploy" with the host's address on loopback, which no lab may name.
  const words = ['bench-part', 'preview', '--lab', 'one/lab']
  const reach = { ports: { '192.0.2.1': port }, knownHosts: `192.0.2.1 ${key.publicKey}\n`, identity: 'one/key' }
  const options = { cwd: repository, encoding: 'utf8', input: JSON.stringify(reach) } as const
  const library = join(repository, 'node_modules/ssh2')
  renameSync(library, `${library}.aside`)
  const { status, stderr } = spawnSync('node_modules/.bin/quorate', words, options)
  renameSync(`${library}.aside`, library)
  rmSync(join(repository, 'one'), { recursive: true })
  server.close()
  assert.match(stderr, /^error: a library that quorate needs is not installed: .*ssh2.*\n.*\n {2}next {2}run "npm ci"/m)
  assert.is(status, 4)
})

const motd = `import { noEffect, type Renderer } from 'quorate/renderer'
import { renderers as own } from 'quorate/renderers'
import text from './motd.njk'

const motd: Renderer = {
  service: 'motd',
  version: 1,
  schema: { type: 'object', additionalProperties: false, properties: {} },
  problems: () => [],
  settings: (lab) => Object.fromEntries(Object.keys(lab.hosts).map((host) => [host, {}])),
  parts: (host) => [
    {
      id: 'motd',
      layer: 1,
      reach: 'host',
      files: [
        { path: '/etc/motd', mode: '0644', owner: 'root:root', store: 'disk', text: [text.text, host, '\\n'], from: [], onChange: noEffect },
      ],
      onRemove: noEffect,
      needs: { packages: {}, directories: [] },
      check: [],
      probe: [],
    },
  ],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
}

export const renderers: readonly Renderer[] = [...own, motd].toSorted((a, b) => (a.service < b.service ? -1 : 1))
`

test("a renderers/index.ts in the lab's repository adds a service, and a missing esbuild is reported", () => {
  write('renderers/index.ts', motd)
  write('renderers/motd.njk', 'This is ')
  write('lab/services/motd.yaml', '{}\n')
  const without = quorate('check')
  assert.is(without.status, 2)
  assert.match(without.stderr, 'npm install --save-dev esbuild')

  symlinkSync(join(repositoryRoot, 'node_modules/esbuild'), join(repository, 'node_modules/esbuild'))
  const { status, stdout, stderr } = quorate('render', '--json', '--host', 'pve1')
  assert.is(status, 0, stderr)
  const rendering = JSON.parse(stdout) as { contents: Record<string, readonly string[]> }
  assert.ok(Object.values(rendering.contents).some((content) => content.join('') === 'This is pve1\n'))
})

test("a custom renderer is type-checked against the package's types", () => {
  const options = { target: 'es2026', module: 'nodenext', strict: true, noEmit: true, types: ['quorate/text-files'] }
  write('package.json', '{ "private": true, "type": "module" }')
  write('tsconfig.json', JSON.stringify({ compilerOptions: options, include: ['renderers'] }))
  const compile = () =>
    spawnSync(process.execPath, [join(repositoryRoot, 'node_modules/typescript/bin/tsc')], {
      cwd: repository,
      encoding: 'utf8',
    })
  assert.is(compile().stdout, '')
  write('renderers/index.ts', motd.replace('layer: 1,', 'layer: 99,'))
  assert.match(compile().stdout, "not assignable to type 'RolloutLayer'")
})

test('the prepare script changes nothing in an installed package, where npm 9 always runs it', () => {
  const installed = join(repository, 'node_modules/quorate')
  const before = contentsOf(installed)
  const { status, stderr } = spawnSync('npm', ['run', 'prepare'], { cwd: installed, encoding: 'utf8' })
  assert.is(status, 0, stderr)
  assert.equal(contentsOf(installed), before)
})

test("the lab's lock file lists every bundled library in its bundled version, for npm audit", () => {
  const installed = join(repository, 'node_modules/quorate')
  const bundled = bundledLibraries(join(installed, 'dist/published'))
  assert.ok('yaml' in bundled, Object.keys(bundled).join())
  const { packages } = JSON.parse(readFileSync(join(repository, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { version: string }>
  }
  assert.equal(
    Object.fromEntries(Object.keys(bundled).map((name) => [name, packages[`node_modules/${name}`]?.version])),
    bundled,
  )
})

test('every dependency is either bundled or imported', () => {
  const installed = join(repository, 'node_modules/quorate')
  const bundled = bundledLibraries(join(installed, 'dist/published'))
  const { dependencies } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')) as { dependencies: object }
  const code = readdirSync(join(installed, 'dist/published'))
    .map((name) => readFileSync(join(installed, 'dist/published', name), 'utf8'))
    .join('\n')
  const isImported = (name: string) => new RegExp(String.raw`(?:from|import\(|\)\() ?"${name}["/]`).test(code)
  assert.equal(
    Object.keys(dependencies).filter((name) => isImported(name) === name in bundled),
    [],
  )
})

/** Runs quorate while a file of an installed library throws when it is loaded. */
function quorateWithBroken(libraryFile: string, ...args: readonly string[]) {
  const file = join(repository, 'node_modules', libraryFile)
  const original = readFileSync(file, 'utf8')
  writeFileSync(file, `${original}\nthrow new Error('the library was changed')\n`)
  try {
    return quorate(...args)
  } finally {
    writeFileSync(file, original)
  }
}

test('changing an installed dependency changes the code that runs, and only in the commands that use it', () => {
  assert.match(quorateWithBroken('simple-git/dist/index.cjs', 'diff').stderr, 'the library was changed')
  assert.is(quorateWithBroken('simple-git/dist/index.cjs', '--version').status, 0)
})

test('a valid lab is checked by the precompiled validators, without loading the schema compiler', () => {
  const { status, stderr } = quorateWithBroken('ajv/dist/2020.js', 'check', '--lab', 'node_modules/quorate/lab')
  assert.is(status, 0, stderr)
})

test('the package holds what it needs at run time, and no sources or tests', () => {
  const installed = join(repository, 'node_modules/quorate')
  assert.ok((statSync(join(installed, 'scripts/lib/simulator/bin/systemctl')).mode & 0o111) !== 0)
  for (const name of ['lab.schema.json', 'lab/lab.yaml']) assert.ok(existsSync(join(installed, name)), name)
  for (const name of ['test', 'renderers', 'scripts/quorate.ts']) assert.not.ok(existsSync(join(installed, name)), name)
})

test('every relative link and picture of the manual exists in the installed package', () => {
  const installed = join(repository, 'node_modules/quorate')
  const files = Object.keys(contentsOf(installed))
  assert.equal(
    documents.filter((page) => !files.includes(page)),
    [],
  )
  const links = files
    .filter((path) => path.endsWith('.md'))
    .flatMap((page) => listRelativeLinks(page, readFileSync(join(installed, page), 'utf8')))
  assert.ok(links.some(({ target }) => target === 'docs/pictures/comment.png'))
  assert.equal(
    links.filter(({ target }) => !files.some((path) => path === target || path.startsWith(`${target}/`))),
    [],
  )
})

test("every link and page that a new lab's README names exists after npm install", () => {
  for (const ci of ['github', 'none']) {
    const lab = join(root, `readme-${ci}`)
    assert.is(quorate('init', lab, '--node', 'pve1=192.168.1.11/24', '--ci', ci).status, 0)
    symlinkSync(join(repository, 'node_modules'), join(lab, 'node_modules'))
    const text = readFileSync(join(lab, 'README.md'), 'utf8')
    const pages = [...text.matchAll(/`([\w/-]+\.md)`/g)].map(([, name]) => `node_modules/quorate/docs/${name}`)
    const targets = [...pages, ...listRelativeLinks('README.md', text).map(({ target }) => target)]
    assert.ok(targets.length > 0)
    assert.equal(
      targets.filter((path) => !existsSync(join(lab, path))),
      [],
    )
  }
})

test.run()
