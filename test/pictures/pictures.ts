/**
 * Draws docs/pictures/ from what quorate prints and writes now: npm run pictures, with Debian's chromium, fonts-dejavu-core, fonts-liberation and
 * fonts-noto-color-emoji. Look at each before you commit it.
 * Nothing in them is drawn by hand: the comment is for an edit of a lab that tests know, the rest are runs of the command line.
 */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { chromium, type Browser } from 'playwright-core'
import { commentBody } from '../../scripts/lib/review/markdown/comment.ts'
import { packageRoot } from '../../scripts/lib/roots.ts'
import { run } from '../../scripts/quorate.ts'
import { temporaryRepository } from '../bundle/temporary-repository.ts'
import { merged } from '../keys/lab-files.ts'
import { docker, everydayLab, reviewEdit } from '../review/everyday-lab.ts'
import { commentPage, terminalPage } from './frames.ts'
import { byHand } from '../tools/paper.ts'

const out = join(packageRoot, 'docs', 'pictures')
const columns = 118
/** Room for so many columns, in pixels. */
const width = 1010
/** A picture in a README is loaded by everybody who reads it. */
const mostBytes = 150_000

/** What a command line prints on standard output. */
async function printed(...args: readonly string[]): Promise<string> {
  let text = ''
  const terminal = { out: (more: string) => void (text += more), note: () => {}, colour: false, columns, live: false }
  await run(args, terminal, byHand)
  return text
}

/** Three everyday edits in one pull request. */
function comment(): string {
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
  return commentPage(commentBody(reviewEdit(everydayLab, merged(everydayLab, edits)), null))
}

/** The plan for smaller packets in the VPN that carries the votes of the example lab. */
async function plan(): Promise<string> {
  const repository = await temporaryRepository()
  try {
    const lab = join(repository.folder, 'lab')
    cpSync(join(packageRoot, 'lab'), lab, { recursive: true })
    await repository.commit({})
    const networks = readFileSync(join(lab, 'networks.yaml'), 'utf8')
    await repository.commit({ 'lab/networks.yaml': networks.replace('mtu: 1400', 'mtu: 1380') })
    return terminalPage('quorate plan --base HEAD~1', await printed('plan', '--lab', lab, '--base', 'HEAD~1'), columns)
  } finally {
    await repository.remove()
  }
}

/** The last part of the demo: a change that cuts a host off, and takes itself back. */
async function rollout(folder: string): Promise<string> {
  const text = await printed('demo', '--folder', join(folder, 'demo'))
  const part = text.slice(text.search(/^4 {2}/m), text.search(/^Look around/m))
  return terminalPage('quorate demo', `…\n${part}`, columns)
}

async function draw(browser: Browser, name: string, html: string): Promise<void> {
  const page = await browser.newPage({ viewport: { width, height: 100 } })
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
  if (size > mostBytes) throw new Error(`${name} has more than ${mostBytes / 1000} kB: show less of it`)
}

mkdirSync(out, { recursive: true })
const folder = mkdtempSync(join(tmpdir(), 'quorate-pictures-'))
// Chromium has no sandbox for root.
const args = process.getuid?.() === 0 ? ['--no-sandbox'] : []
const browser = await chromium.launch({ executablePath: '/usr/bin/chromium', args })
try {
  await draw(browser, 'comment.png', comment())
  await draw(browser, 'plan.png', await plan())
  await printed('site', '--lab', join(packageRoot, 'lab'), '--out', join(folder, 'site'))
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 }, colorScheme: 'light' })
  await page.goto(pathToFileURL(join(folder, 'site', 'index.html')).href)
  await save('site.png', async (path) => await page.screenshot({ path }))
  await draw(browser, 'rollout.png', await rollout(folder))
} finally {
  await browser.close()
  rmSync(folder, { recursive: true, force: true })
}
