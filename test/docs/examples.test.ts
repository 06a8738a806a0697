/** Checks the manual's YAML examples against a new lab, and the comment that the README shows. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { reviewReadmeExample } from '../pictures/readme-comment.ts'
import { createTempFolder } from '../tools/folders.ts'
import { initOptions } from './first-day.ts'
import { documents } from './documents.ts'
import { readPage, rentedPage, applyExample, listYamlBlocks } from './manual.ts'
import { quorate } from './typing.ts'
import { useOwnValues } from './own-values.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'

const folder = createTempFolder()
const here = process.cwd()

const git = (...args: readonly string[]) =>
  execFileSync('git', ['-c', 'user.name=you', '-c', 'user.email=you@localhost', ...args], { stdio: 'pipe' })

async function succeed(...args: readonly string[]): Promise<string> {
  const { exit, said, out } = await quorate(args)
  assert.is(exit, 0, said)
  return out
}

/** The labs that the examples extend. */
const shapes = { rented: initOptions('Rented').split(' '), lan: initOptions('Three nodes').split(' ') }
type Shape = keyof typeof shapes

/** What every page may assume: the README's container, with a storage for it and one for its backups. */
const wiki = (shape: Shape) => `
# lab/services/proxmox.yaml
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { pbs: { server: backup.my-lab.test, datastore: vms, username: lab@pbs }, content: [backup] }
backups: { storage: safe }
# lab/guests/wiki.yaml
type: lxc
vmid: 110
node: pve1
addresses: ${shape === 'lan' ? '{ lan: 192.168.1.20 }' : '{ services: 10.1.0.20 }'}
create: {}
`

const enterLab = (shape: Shape) => process.chdir(join(folder, shape))

test.before(async () => {
  for (const shape of ['rented', 'lan'] as const) {
    await succeed('init', join(folder, shape), '--name', 'my-lab', ...shapes[shape])
    enterLab(shape)
    applyExample(wiki(shape).replace(/# lab\/guests[^]*/, ''))
    git('add', '-A')
    git('commit', '-m', 'Create the lab')
  }
})

test.before.each(() => {
  for (const shape of ['rented', 'lan'] as const) {
    enterLab(shape)
    git('reset', '--hard')
    git('clean', '-fd')
    applyExample(wiki(shape))
  }
})

test.after(() => {
  process.chdir(here)
})

test("the README's guest is a routine change in a new lab, and the picture has its headline", async () => {
  const comment = await reviewReadmeExample(folder)
  assert.match(comment, /^#+ ✅ /m)
  const [, headline] = /^#+ \S+ (.*?)(?: &nbsp;.*)?$/m.exec(comment) ?? []
  assert.match(
    readPage('README.md'),
    `alt="${headline}"`,
    `run "npm run pictures", and set the alt text to: ${headline}`,
  )
})

/** These pages have tests of their own. */
const pages = documents.filter((path) => path.startsWith('docs/') && !/reference\/keys\/|add-a-service/.test(path))
const pagesWithExamples = pages.filter((path) => listYamlBlocks(path).length > 0)
assert.ok(pagesWithExamples.length >= 10, 'the search finds the examples')
for (const page of pagesWithExamples)
  test(`each example in ${page} passes check`, async () => {
    const shape = page === rentedPage ? 'rented' : 'lan'
    enterLab(shape)
    for (const block of listYamlBlocks(page)) {
      // The job file of another CI system is not part of a lab.
      if (/^# \.\S+\.ya?ml\n/.test(block)) {
        assert.type(parse(block), 'object')
        continue
      }
      applyExample(block)
      for (const [, path = '', text = ''] of readPage(page).matchAll(
        /^```text\n# (lab\/(?:files|apps)\/\S+)\n([^`]*)/gm,
      )) {
        mkdirSync(dirname(path), { recursive: true })
        writeFileSync(path, useOwnValues(text))
      }
      if (shape === 'lan' && useOwnValues(block) !== block) await replacePlaceholders(block)
      const { exit, said } = await quorate(['check'])
      assert.is(exit, 0, `in the ${shape} lab:\n${block}\n${said}`)
    }
  })

/** The example as it is printed has errors, but only for the values that its reader must replace. */
async function replacePlaceholders(block: string): Promise<void> {
  const { problems } = JSON.parse((await quorate(['check', '--json'])).out) as { problems: Problem[] }
  const errors = problems.filter(({ severity }) => severity === 'error')
  assert.ok(errors.length > 0, block)
  for (const { rule, file } of errors) {
    assert.match(rule, /^(?:placeholder|documentation-address)$/, block)
    writeFileSync(file, useOwnValues(readFileSync(file, 'utf8')))
  }
}

test('the tunnel in docs/operate/alerts.md leads to the address that Prometheus listens on', async () => {
  enterLab('lan')
  const [, target, server] = /^ssh -L \d+:(\S+) root@(\S+)$/m.exec(readPage('docs/operate/alerts.md')) ?? []
  listYamlBlocks('docs/operate/alerts.md').map(useOwnValues).forEach(applyExample)
  const out = join(folder, 'out')
  await succeed('render', '--out', out)
  assert.match(readFileSync(join(out, 'pve3/etc/default/prometheus'), 'utf8'), `--web.listen-address=${target} `)
  assert.match(readFileSync('lab/nodes/pve3.yaml', 'utf8'), `address: ${server}/`)
})

test('the variables and filters of templates are as docs/guides/own-files.md lists them', async () => {
  enterLab('lan')
  const [section = ''] = /^## Templates[^]*?^## /m.exec(readPage('docs/guides/own-files.md')) ?? []
  const rows = [...section.matchAll(/^\| `(\S+)` +\| `(\S+)` +\|$/gm)]
  assert.ok(rows.length > 5)
  applyExample('# lab/services/custom.yaml\napp: { hosts: [wiki], files: [/app] }')
  mkdirSync('lab/files/all', { recursive: true })

  const [, example] = /```text\n([^`]*)/.exec(section) ?? []
  const syntax =
    '{% for name, other in lab.hosts %}{{ lab.hosts[name].name | upper }} {% endfor %}{% raw %}{{ a }}{% endraw %}'
  writeFileSync('lab/files/all/app.njk', `${example}${rows.map(([, name]) => `{{ ${name} }}\n`).join('')}${syntax}\n`)
  await succeed('render', '--out', join(folder, 'templates'))
  assert.equal(readFileSync(join(folder, 'templates/wiki/app'), 'utf8').split('\n'), [
    'bind 192.168.1.20',
    'replicaof 192.168.1.11 6379',
    ...rows.map((row) => row[2]),
    'PVE1 PVE2 PVE3 WIKI {{ a }}',
    '',
  ])

  writeFileSync('lab/files/all/app.njk', '{{ host.name | unknown }}')
  const filters = /The filters are (.*), as in/.exec(section)?.[1]?.replaceAll('`', '').replace(' and', ',')
  assert.match((await quorate(['check'])).said.replaceAll(/\s+/g, ' '), `available: ${filters} (`)
})

test.run()
