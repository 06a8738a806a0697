/** Checks the manual's YAML examples against a new lab, and the comment that the README shows. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { storageSecrets } from '../pictures/readme-comment.ts'
import { createTempFolder } from '../tools/folders.ts'
import { documents, readPage, applyExample, listYamlBlocks } from './manual.ts'
import { quorate } from './typing.ts'

const folder = createTempFolder()
const here = process.cwd()

const git = (...args: readonly string[]) =>
  execFileSync('git', ['-c', 'user.name=you', '-c', 'user.email=you@localhost', ...args], { stdio: 'pipe' })

async function succeed(...args: readonly string[]): Promise<string> {
  const { exit, said, out } = await quorate(args)
  assert.is(exit, 0, said)
  return out
}

/** The labs that the examples extend. `findShape` picks one. */
const shapes = {
  rented: ['--node', 'pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24'],
  lan: ['--shape', 'lan', '--node', 'pve1=192.168.1.11/24', 'pve2=192.168.1.12/24', 'pve3=192.168.1.13/24'],
}
type Shape = keyof typeof shapes

/** What every page may assume: the README's container, with a storage for it and one for its backups. */
const wiki = (shape: Shape) => `
# lab/services/proxmox.yaml
storage:
  local-zfs: { zfspool: rpool/data, content: [images, rootdir] }
  safe: { pbs: { server: backup.example.com, datastore: vms, username: lab@pbs }, content: [backup] }
backups: { storage: safe }
# lab/guests/wiki.yaml
type: lxc
vmid: 110
node: pve1
addresses: ${shape === 'lan' ? '{ lan: { address: 192.168.1.20, gateway: 192.168.1.1 } }' : '{ services: 10.1.0.20 }'}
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
  for (const shape of ['lan', 'rented'] as const) {
    enterLab(shape)
    git('reset', '--hard')
    git('clean', '-fd')
    applyExample(wiki(shape))
  }
})

test.after(() => {
  process.chdir(here)
})

test('the picture in the README has the headline of the comment for its guest', async () => {
  writeFileSync('lab/secrets.yaml', storageSecrets)
  git('add', 'lab/secrets.yaml')
  git('commit', '-m', "Set the storage's password")
  listYamlBlocks('README.md').forEach(applyExample)
  const comment = await succeed('comment', '--dry-run', '--base', 'HEAD')
  git('reset', '--hard', 'HEAD~1')
  const [, headline] = /^#+ \S+ (.*?)(?: &nbsp;.*)?$/m.exec(comment) ?? []
  assert.match(
    readPage('README.md'),
    `alt="${headline}"`,
    `run "npm run pictures", and set the alt text to: ${headline}`,
  )
})

/** Tells from an example's networks and addresses which lab it extends. One that names neither extends the same lab as the previous one. */
function findShape(block: string, previous: Shape): Shape {
  if (/\blan\b|\b192\.168\./.test(block)) return 'lan'
  return /\b(?:network|over): (?:services|public|cluster)\b|\b10\.[01]\.0\./.test(block) ? 'rented' : previous
}

/** These pages have tests of their own. */
const pages = documents.filter((path) => path.startsWith('docs/') && !/services|add-a-service|home-lab/.test(path))
const pagesWithExamples = pages.filter((path) => listYamlBlocks(path).length > 0)
assert.ok(pagesWithExamples.length >= 10, 'the search finds the examples')
for (const page of pagesWithExamples)
  test(`each example in ${page} passes check`, async () => {
    let shape: Shape = 'rented'
    for (const block of listYamlBlocks(page)) {
      // The job file of another CI system is not part of a lab.
      if (/^# \.\S+\.ya?ml\n/.test(block)) {
        assert.type(parse(block), 'object')
        continue
      }
      shape = findShape(block, shape)
      enterLab(shape)
      applyExample(block)
      for (const [, path = '', text = ''] of readPage(page).matchAll(/^```text\n# (lab\/files\/\S+)\n([^`]*)/gm)) {
        mkdirSync(dirname(path), { recursive: true })
        writeFileSync(path, text)
      }
      const { exit, said } = await quorate(['check'])
      assert.is(exit, 0, `in the ${shape} lab:\n${block}\n${said}`)
    }
  })

test('the tunnel in docs/monitoring.md leads to the address that Prometheus listens on', async () => {
  const [, target, server] = /^ssh -L \d+:(\S+) root@(\S+)$/m.exec(readPage('docs/monitoring.md')) ?? []
  listYamlBlocks('docs/monitoring.md').forEach(applyExample)
  const out = join(folder, 'out')
  await succeed('render', '--out', out)
  assert.match(readFileSync(join(out, 'pve3/etc/default/prometheus'), 'utf8'), `--web.listen-address=${target} `)
  assert.match(readFileSync('lab/nodes/pve3.yaml', 'utf8'), `address: ${server}/`)
})

test.run()
