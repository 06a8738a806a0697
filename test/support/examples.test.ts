/** Checks the manual's YAML examples against a new lab, and the comment that the README quotes. QUORATE_UPDATE_GOLDENS=1 updates the quotation. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse, stringify } from 'yaml'
import { repositoryRoot } from '../house/source-tree.ts'
import { applyMergePatch, type LabValues } from '../keys/lab-files.ts'
import { documents, readPage } from './manual.ts'
import { quorate } from './typing.ts'

const folder = mkdtempSync(join(tmpdir(), 'quorate-examples-'))
const here = process.cwd()

const git = (...args: readonly string[]) =>
  execFileSync('git', ['-c', 'user.name=you', '-c', 'user.email=you@localhost', ...args], { stdio: 'pipe' })

async function succeed(...args: readonly string[]): Promise<string> {
  const { exit, said, out } = await quorate(args)
  assert.is(exit, 0, said)
  return out
}

/** Merges a page's YAML examples into the files that their "# lab/…" comments name. */
function applyExamples(page: string, only = /./): void {
  const blocks = [...readPage(page).matchAll(/^```yaml\n([\s\S]*?)^```$/gm)].map(([, block = '']) => block)
  for (const text of blocks.flatMap((block) => block.split(/^(?=# lab\/)/m))) {
    const [, path] = /^# (lab\/\S+\.yaml)/.exec(text) ?? []
    assert.ok(path, `${page}: an example does not name its file:\n${text}`)
    if (!only.test(path)) continue
    if (!text.includes('likewise for each node')) mergeInto(path, text)
    else for (const id of [1, 2, 3]) mergeInto(`lab/nodes/pve${id}.yaml`, text.replace(/\.1 }/, `.${id} }`))
  }
}

function mergeInto(path: string, text: string): void {
  const old = existsSync(path) ? ({ [path]: parse(readFileSync(path, 'utf8')) as unknown } as LabValues) : {}
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, stringify(applyMergePatch(old, { [path]: parse(text) as unknown } as LabValues)[path]))
}

test.before(async () => {
  const nodes = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24']
  await succeed('init', join(folder, 'my-lab'), ...nodes.flatMap((node) => ['--node', node]))
  process.chdir(join(folder, 'my-lab'))
  for (const page of ['docs/backups.md', 'docs/high-availability.md']) applyExamples(page, /proxmox/)
  git('add', '-A')
  git('commit', '-m', 'Create the lab')
})

test.before.each(() => {
  git('reset', '--hard')
  git('clean', '-fd')
  applyExamples('README.md')
})

test.after(() => {
  process.chdir(here)
  rmSync(folder, { recursive: true, force: true })
})

test('the README quotes the start of the comment for its guest', async () => {
  const comment = await succeed('comment', '--dry-run', '--base', 'HEAD')
  const [, headline, effects] = /^#+ (.*?)(?: &nbsp;.*)?\n\n((?:- .*\n)+)/m.exec(comment) ?? []
  assert.ok(effects, comment)
  const quotation = `> **${headline}**\n>\n${effects.replaceAll(/^- /gm, '> - ')}`
  const expected = readPage('README.md').replace(/(?:^>.*\n)+/m, () => quotation)
  if (process.env['QUORATE_UPDATE_GOLDENS'] === '1') writeFileSync(join(repositoryRoot, 'README.md'), expected)
  assert.fixture(readPage('README.md'), expected)
})

const pages = documents.filter((path) => path.startsWith('docs/') && !/services|add-a-service/.test(path))
for (const page of pages.filter((path) => readPage(path).includes('```yaml')))
  test(`the examples in ${page} pass check`, async () => {
    applyExamples(page)
    for (const [, path = '', text = ''] of readPage(page).matchAll(/^```text\n# (lab\/files\/\S+)\n([^`]*)/gm)) {
      mkdirSync(dirname(path), { recursive: true })
      writeFileSync(path, text)
    }
    await succeed('check')
  })

test('the tunnel in docs/monitoring.md leads to the address that Prometheus listens on', async () => {
  const [, target, server] = /^ssh -L \d+:(\S+) root@(\S+)$/m.exec(readPage('docs/monitoring.md')) ?? []
  applyExamples('docs/monitoring.md')
  const out = join(folder, 'out')
  await succeed('render', '--out', out)
  assert.match(readFileSync(join(out, 'pve3/etc/default/prometheus'), 'utf8'), `--web.listen-address=${target} `)
  assert.match(readFileSync('lab/nodes/pve3.yaml', 'utf8'), `address: ${server}/`)
})

test.run()
