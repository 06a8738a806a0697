/**
 * No command imports modules that it does not use, because every import is loaded and run before the command starts.
 */
import { posix } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { readSourceTree } from './source-tree.ts'

const sources = new Map(
  [...readSourceTree('scripts', /\.(ts|js)$/), ...readSourceTree('renderers', /\.ts$/)].map(({ path, text }) => [
    path,
    text,
  ]),
)

/** The transitive static imports of a module: project files by path, packages by name. Dynamic imports are excluded. */
function loaded(entry: string, texts: ReadonlyMap<string, string> = sources): ReadonlySet<string> {
  const seen = new Set<string>()
  const open = [entry]
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    if (seen.has(path)) continue
    seen.add(path)
    for (const target of importsOf(texts.get(path) ?? '')) {
      open.push(target.startsWith('.') ? posix.join(posix.dirname(path), target) : packageOf(target))
    }
  }
  return seen
}

/** Skips type imports, because they are erased. */
function importsOf(text: string): readonly string[] {
  return [...text.matchAll(/^(?:import|export) (?!type )[^'\n]*(?:\{[^}']*\} )?from '([^'\n]+)'/gm)].map(
    ([, target = '']) => target,
  )
}

function packageOf(target: string): string {
  return target.startsWith('@') ? target.split('/').slice(0, 2).join('/') : (target.split('/')[0] ?? '')
}

const definition = ['ajv', 'yaml', 'ip-address', 'nunjucks']
const hosts = ['scripts/lib/deployment/ssh/connector.ts', 'scripts/lib/deployment/ssh/load-ssh2.ts']
const twin = ['scripts/lib/twin/simulated/lab.ts', 'scripts/lib/twin/twin.ts']
const bench = ['scripts/lib/bench/environment.ts']
/** Libraries that are loaded on first use. */
const rest = ['@actions/core', 'diff', 'esbuild', 'simple-git', 'ssh2', 'ssh2-sftp-client']
const git = ['scripts/lib/bundle/revisions/git.ts']

/** The modules that each entry point must not load. */
const unused: Readonly<Record<string, readonly string[]>> = {
  quorate: [...definition, ...hosts, ...twin, ...bench, ...rest, ...git, 'p-limit'],
  check: [...hosts, ...twin, ...bench, ...rest, ...git, 'commander', 'scripts/lib/rollout/plan.ts'],
  render: [...hosts, ...twin, ...bench, ...rest, 'commander', 'scripts/lib/rollout/plan.ts'],
  diff: [...hosts, ...twin, ...bench, ...rest, 'commander'],
  plan: [...hosts, ...twin, ...bench, ...rest, 'commander'],
  failures: [...hosts, ...twin, ...bench, ...rest, ...git, 'commander', 'scripts/lib/rollout/plan.ts'],
  site: [...hosts, ...twin, ...bench, ...rest, 'commander', 'scripts/lib/rollout/plan.ts'],
  next: [...hosts, ...twin, ...bench, ...rest, ...git, 'commander', 'scripts/lib/bundle/render.ts'],
  init: [...hosts, ...twin, ...bench, ...rest, 'commander', 'scripts/lib/rollout/plan.ts'],
  completion: [...definition, ...hosts, ...twin, ...bench, ...rest, ...git, 'commander'],
  comment: [...hosts, ...twin, ...bench, ...rest, 'yaml', 'commander'],
  deploy: [...twin, ...bench, ...rest, 'commander'],
  drift: [...twin, ...bench, ...rest, 'commander'],
  status: [...twin, ...bench, ...rest, 'commander'],
  import: [...twin, ...bench, ...rest, ...git, 'commander', 'scripts/lib/rollout/plan.ts'],
}

for (const [entry, names] of Object.entries(unused)) {
  test(`${entry} does not load modules that it does not need`, () => {
    const all = loaded(`scripts/${entry}.ts`)
    assert.equal(
      names.filter((name) => all.has(name)),
      [],
    )
  })
}

test('the import scan follows multi-line and transitive imports, and skips type and dynamic imports', () => {
  const texts = new Map([
    [
      'scripts/a.ts',
      `import {\n  b,\n} from './lib/b.ts'\nimport type { C } from './c.ts'\nconst d = await import('./d.ts')`,
    ],
    ['scripts/lib/b.ts', `export { e } from '../e.ts'\nimport yaml from 'yaml/util'`],
    ['scripts/e.ts', `import x, { y } from '@actions/core/z'`],
  ])
  assert.equal([...loaded('scripts/a.ts', texts)].toSorted(), [
    '@actions/core',
    'scripts/a.ts',
    'scripts/e.ts',
    'scripts/lib/b.ts',
    'yaml',
  ])
  assert.ok(loaded('scripts/deploy.ts').has('p-limit'), 'the packages that a verb does use are found')
  assert.ok(loaded('scripts/deploy.ts').has('scripts/lib/deployment/ssh/load-ssh2.ts'))
})

test.run()
