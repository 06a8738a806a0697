/** Format versions of a lab's files. Only the first version exists so far, so the migrations here are fictional. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { isMap } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import {
  migrateLabFiles,
  currentLabFormatVersion,
  checkLabFormatVersion,
  type LabFormatMigration,
} from '../../scripts/lib/definition/format-migrations.ts'
import { formatLabProblems } from '../../scripts/lib/definition/problem.ts'

const lab = `# The lab of the office.
name: office # short, on purpose
platform: debian
management: { network: public }
`
const node = `# In the cellar.
id: 1
memory: 64GiB # all of it

addresses:
  public: { port: eno1, address: 198.51.100.11/24, gateway: 198.51.100.1 }
`
const sources = [
  { path: 'lab.yaml', text: lab },
  { path: 'nodes/one.yaml', text: node },
  { path: 'files/nodes/etc/motd', text: 'memory: 1\n' },
  { path: 'services/sysctl.yaml', text: 'forwarding:   [nodes]\n' },
]

const moved: LabFormatMigration = {
  description: 'what is built into a node stands under "hardware"',
  change(document, def) {
    if (def !== 'node' || !isMap(document.contents)) return
    const pair = document.contents.items.find(({ key }) => String(key) === 'memory')
    if (pair === undefined) return
    document.delete('memory')
    document.set('hardware', document.createNode({}))
    document.addIn(['hardware'], pair)
  },
}
const renamed: LabFormatMigration = {
  description: 'a platform is an operating system',
  change(document, def) {
    if (def !== 'lab') return
    document.set('system', document.get('platform'))
    document.delete('platform')
  },
}

test('files in an older format go through every later migration, and keep their comments', () => {
  const { from, to, changes, sources: changed } = migrateLabFiles(sources, [moved, renamed])
  assert.equal([from, to, changes], [1, 3, [moved.description, renamed.description]])
  assert.equal(
    changed.map(({ path }) => path),
    ['lab.yaml', 'nodes/one.yaml'],
  )
  assert.is(
    changed[0]?.text,
    `# The lab of the office.
name: office # short, on purpose
management: { network: public }
system: debian
format: 3
`,
  )
  assert.is(
    changed[1]?.text,
    `# In the cellar.
id: 1

addresses:
  public: { port: eno1, address: 198.51.100.11/24, gateway: 198.51.100.1 }
hardware:
  memory: 64GiB # all of it
`,
  )
})

test("only migrations newer than the lab's format are applied, and only once", () => {
  const second = [{ path: 'lab.yaml', text: `${lab}format: 2\n` }, ...sources.slice(1)]
  const once = migrateLabFiles(second, [moved, renamed])
  assert.equal(
    [once.from, once.changes, once.sources.map(({ path }) => path)],
    [2, [renamed.description], ['lab.yaml']],
  )
  const again = migrateLabFiles([...once.sources, ...second.slice(1)], [moved, renamed])
  assert.equal(again, { from: 3, to: 3, changes: [], sources: [], invalidFiles: [] })
})

test('no file is migrated if one of them is invalid YAML', () => {
  for (const path of ['nodes/one.yaml', 'lab.yaml']) {
    const broken = sources.map((source) => (source.path === path ? { path, text: 'memory: [\n' } : source))
    const found = migrateLabFiles(broken, [moved])
    assert.equal([found.sources, found.invalidFiles], [[], [path]])
  }
})

test('a lab in a newer format gets a single error, about its format', () => {
  const later = sources.map((source) =>
    source.path === 'lab.yaml' ? { ...source, text: `${lab}format: 7\nnews: true\n` } : source,
  )
  const definition = parseAndValidateLab(later, 'lab', renderers)
  assert.is(definition.lab, null)
  assert.is(definition.problems.length, 1)
  const report = formatLabProblems(definition, { colour: false })
  assert.match(report, /lab\/lab\.yaml:5:9/)
  assert.match(report, `in format 7, but this version of quorate reads format ${currentLabFormatVersion}`)
  assert.match(report, 'npm ci')
})

test('a lab in an older format gets the advice to run quorate upgrade', () => {
  assert.match(checkLabFormatVersion({ name: 'office' }, 2)?.help ?? '', 'npx --no-install quorate upgrade')
  assert.is(checkLabFormatVersion({ name: 'office' }, 1), null)
  // A value that is not a version number is left for the schema to reject.
  assert.is(checkLabFormatVersion({ format: 'two' }, 1), null)
})

test.run()
