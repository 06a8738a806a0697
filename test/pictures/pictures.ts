/**
 * Generates docs/pictures/ from quorate's current output. Run it with `npm run pictures`; it needs Debian's chromium,
 * fonts-dejavu-core, fonts-liberation and fonts-noto-color-emoji. Check each picture before you commit it. No PNG is
 * drawn by hand: comment.png reviews an edit of a test lab, and the others are runs of the command line. The SVG files
 * are their own source.
 */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { chromium, type Browser } from 'playwright-core'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { runCli } from '../../scripts/quorate.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { applyMergePatch } from '../settings/lab-files.ts'
import { docker, everydayLab, reviewEdit } from '../review/everyday-lab.ts'
import { commentPage, terminalPage } from './frames.ts'
import { plainCliHooks } from '../tools/recording-terminal.ts'
import { reviewReadmeExample } from './readme-comment.ts'

const out = join(quoratePackageRoot, 'docs', 'pictures')
const columns = 118
/** In pixels, wide enough for `columns`. */
const width = 1010
/** The demo's lines are shorter. */
const demoColumns = 88
const demoWidth = 770
/** Narrow, so that the README's picture stays readable on a phone. */
const readmeWidth = 480
/** Kept small, because every reader of the README downloads the pictures. */
const maxBytes = 150_000

/** Runs a quorate command and returns its standard output, in colour. */
async function captureOutput(...args: readonly string[]): Promise<string> {
  let text = ''
  const terminal = { out: (chunk: string) => void (text += chunk), note: () => {}, colour: true, columns, live: false }
  await runCli(args, terminal, plainCliHooks)
  return text
}

/** The review comment for a pull request with three everyday edits. */
function commentHtml(): string {
  const addresses = { lan: { address: '192.0.2.112', gateway: '192.0.2.1' } }
  const edits = {
    [docker]: { memory: '8GiB' },
    'guests/db.yaml': {
      type: 'lxc',
      vmid: 112,
      node: 'pve3',
      addresses,
      create: {},
      survives: { node: '15m' },
      backup: 'daily',
    },
    'services/firewall.yaml': { flows: { web: { from: ['anywhere'], to: ['pve1'], tcp: [443] } } },
  }
  return commentPage(reviewCommentBody(reviewEdit(everydayLab, applyMergePatch(everydayLab, edits)), null))
}

/** The plan for a lower MTU on the VPN that carries corosync in the benchmark lab. */
async function planHtml(): Promise<string> {
  const repository = await createTemporaryRepository()
  try {
    const lab = join(repository.folder, 'lab')
    cpSync(join(quoratePackageRoot, 'docs/examples/benchmark'), lab, { recursive: true })
    await repository.commit({})
    const networks = readFileSync(join(lab, 'networks.yaml'), 'utf8')
    await repository.commit({ 'lab/networks.yaml': networks.replace('mtu: 1400', 'mtu: 1380') })
    return terminalPage(
      'quorate plan --base HEAD~1',
      await captureOutput('plan', '--lab', lab, '--base', 'HEAD~1'),
      columns,
    )
  } finally {
    await repository.remove()
  }
}

/** The last part of the demo, in which a change cuts a host off and is rolled back. */
async function rolloutHtml(folder: string): Promise<string> {
  const parts = (await captureOutput('demo', '--folder', join(folder, 'demo'))).split('\n\n')
  const part = parts.find((text) => stripVTControlCharacters(text).startsWith('6  '))
  if (part === undefined) throw new Error('the demo has no part 6')
  return terminalPage('quorate demo', `…\n${part}`, demoColumns)
}

async function draw(browser: Browser, name: string, html: string, pageWidth = width, scale = 1): Promise<void> {
  const page = await browser.newPage({ viewport: { width: pageWidth, height: 100 }, deviceScaleFactor: scale })
  await page.setContent(html)
  await save(name, async (path) => {
    await page.screenshot({ path, fullPage: true })
  })
}

async function save(name: string, shoot: (path: string) => Promise<unknown>): Promise<void> {
  const path = join(out, name)
  await shoot(path)
  const { size } = statSync(path)
  process.stdout.write(`${name}  ${Math.ceil(size / 1000)} kB\n`)
  if (size > maxBytes) throw new Error(`${name} has more than ${maxBytes / 1000} kB: show less of it`)
}

mkdirSync(out, { recursive: true })
const folder = mkdtempSync(join(tmpdir(), 'quorate-pictures-'))
// Chromium's sandbox does not work as root.
const args = process.getuid?.() === 0 ? ['--no-sandbox'] : []
const browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args })
try {
  await draw(browser, 'comment.png', commentHtml())
  await draw(browser, 'readme-comment.png', commentPage(await reviewReadmeExample(folder)), readmeWidth, 2)
  await draw(browser, 'plan.png', await planHtml())
  await captureOutput('site', '--lab', join(quoratePackageRoot, 'lab'), '--out', join(folder, 'site'))
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 }, colorScheme: 'light' })
  await page.goto(pathToFileURL(join(folder, 'site', 'index.html')).href)
  await save('site.png', async (path) => await page.screenshot({ path }))
  await draw(browser, 'rollout.png', await rolloutHtml(folder), demoWidth)
} finally {
  await browser.close()
  rmSync(folder, { recursive: true, force: true })
}
