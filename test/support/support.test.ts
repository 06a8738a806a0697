/** The documentation, from its first command to its last, on simulated hosts: what it tells people to type does what it says. */
import { execFileSync, spawnSync } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireRendering } from '../../scripts/lib/bundle/load-lab.ts'
import type { Rendering } from '../../scripts/lib/bundle/rendering.ts'
import { loadRenderers } from '../../scripts/lib/definition/load-renderers.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/twin/simulated/lab.ts'
import { repositoryRoot } from '../house/source-tree.ts'
import { enter, quorate, startAgent, stepsOf, withKeys } from './typing.ts'

/** In the order in which they are typed: each goes on with the lab that the one before has left. */
const pages = ['new-lab', 'running-lab', 'daily', 'upkeep', 'preview', 'secrets', 'trouble', 'hosts'].map(
  (page) => `docs/${page}.md`,
)

/** Commands that other tests run, because they install, need root or take long. */
const elsewhere: Readonly<Record<string, string>> = {
  'npm ci': 'test/package/package.test.ts',
  'npm install': 'test/package/package.test.ts',
  'npm ci && npm run demo': 'test/demo/demo.test.ts',
  'npx quorate init ../my-lab': 'test/repository/init-verb.test.ts',
  'npm cit': 'test/wrapper',
  'npx quorate rehearse': 'test/twin',
  'npx quorate demo --lab lab': 'test/demo/own-lab.test.ts',
}

const read = (page: string) => readFileSync(join(repositoryRoot, page), 'utf8')
const steps = pages.flatMap((page) => stepsOf(read(page)))

/** Everything that the tasks speak of, the node that comes later too. */
async function wholeLab(folder: string): Promise<Rendering> {
  const nodes = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24', 'pve4=198.51.100.14/24']
  const whole = join(folder, 'whole')
  await quorate(['init', whole, '--name', 'my-lab', ...nodes.flatMap((node) => ['--node', node])])
  for (const { task, line } of steps)
    if (task === '3. Add what you run' && !line.startsWith('npx')) execFileSync('bash', ['-euc', line], { cwd: whole })
  const quiet = { note: () => {}, colour: false, warnings: false }
  return await requireRendering(join(whole, 'lab'), repositoryRoot, await loadRenderers(repositoryRoot), quiet)
}

/** What is there before a task. */
const before: Readonly<Record<string, (lab: SimulatedLab) => void>> = {
  // An installer's own files.
  '6. Deploy': (lab) => {
    for (const [host, address] of [
      ['pve1', '198.51.100.11'],
      ['pve2', '203.0.113.12'],
      ['pve3', '192.0.2.13'],
    ] as const) {
      const gateway = address.replace(/\d+$/, '1')
      const bridge = `auto vmbr0\niface vmbr0 inet static\n\taddress ${address}/24\n\tgateway ${gateway}\n\tbridge-ports eno1\n\tbridge-stp off\n\tbridge-fd 0\n`
      mkdirSync(join(lab.folder(host), 'etc/network'), { recursive: true })
      writeFileSync(
        join(lab.folder(host), 'etc/network/interfaces'),
        `auto lo\niface lo inet loopback\n\niface eno1 inet manual\n\n${bridge}`,
      )
    }
  },
  'Somebody edited a host': (lab) => appendFileSync(join(lab.folder('pve2'), 'etc/tinc/cluster/tinc.conf'), '# mine\n'),
}

/** A shell's command; the one for a host's shell is done in its folder. */
function inShell(line: string, lab: SimulatedLab): void {
  const [, folder] = /^cd (\S+)$/.exec(line) ?? []
  if (folder !== undefined) return process.chdir(folder)
  const [, host = '', path = ''] = /^ssh root@(\w+) rm (\/\S+)$/.exec(line) ?? []
  if (host !== '') return rmSync(join(lab.folder(host), path))
  const who = { GIT_AUTHOR_NAME: 'you', GIT_AUTHOR_EMAIL: 'you@localhost' }
  const committer = { GIT_COMMITTER_NAME: 'you', GIT_COMMITTER_EMAIL: 'you@localhost' }
  execFileSync('bash', ['-euc', line], { env: { ...process.env, ...who, ...committer }, stdio: 'pipe' })
}

const written = ['README.md', 'SUPPORT.md', 'SECURITY.md', 'CONTRIBUTING.md', 'CHANGELOG.md']
const documents = [...written, ...readdirSync(join(repositoryRoot, 'docs')).map((name) => `docs/${name}`)].filter(
  (path) => path.endsWith('.md'),
)

test('every page with commands for a shell is typed', () => {
  // Those that have a test of their own.
  const known = [...pages, 'docs/add-a-service.md', 'docs/quorum-lost.md']
  const others = documents.filter((path) => !known.includes(path)).flatMap((path) => stepsOf(read(path)))
  const unknown = others.filter(({ line }) => elsewhere[line] === undefined)
  assert.equal(unknown, [])
  const gone = Object.values(elsewhere).filter((path) => !existsSync(join(repositoryRoot, path)))
  assert.equal(gone, [])
})

test('the README has a link to every page', () => {
  const linked = new Set([...read('README.md').matchAll(/\]\((docs\/[\w-]+\.md)\)/g)].map(([, path]) => path))
  const missing = documents.filter((path) => path.startsWith('docs/') && !linked.has(path))
  assert.equal(missing, [])
})

/** A heading as GitHub names it in links. */
const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w\s-]/g, '')
    .replaceAll(' ', '-')

test('every link leads to a file, and to a heading of it', () => {
  const broken = documents.flatMap((path) =>
    [...read(path).matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)]+))?\)/g)].flatMap(([link, to = '', anchor]) => {
      const target = to === '' ? path : join(dirname(path), to)
      if (!existsSync(join(repositoryRoot, target))) return [`${path}: ${link}`]
      if (anchor === undefined) return []
      const headings = [...read(target).matchAll(/^#+ (.+)$/gm)].map(([, heading = '']) => anchorOf(heading))
      return headings.includes(anchor) ? [] : [`${path}: ${link}`]
    }),
  )
  assert.equal(broken, [])
})

test('every verb and option that a sentence or table names is one', async () => {
  const helps = new Map<string, string>()
  const wrong: string[] = []
  for (const path of documents) {
    for (const [code, , words = ''] of read(path).matchAll(/`([^`\n]*\| )?npx quorate ([a-z][^`]*)`/g)) {
      const [verb = '', next = ''] = words.split(' ')
      const name = verb === 'secrets' ? `${verb} ${next}` : verb
      if (!helps.has(name)) helps.set(name, (await quorate([...name.split(' '), '--help'])).said)
      const help = helps.get(name) ?? ''
      const options = words.match(/--[a-z-]+/g) ?? []
      if (!help.startsWith(`Usage: quorate ${name} `) || options.some((option) => !help.includes(option)))
        wrong.push(`${path}: ${code}`)
    }
  }
  assert.ok(helps.size > 5, 'the rule finds what it is for')
  assert.equal(wrong, [])
})

const name = 'every command of the documentation ends as it says'
const hasAgent = spawnSync('/bin/sh', ['-c', 'command -v ssh-agent && command -v ssh-add']).status === 0
const typed = async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-support-'))
  const [here, socketBefore] = [process.cwd(), process.env['SSH_AUTH_SOCK']]
  const rendering = await wholeLab(folder)
  const lab = await startSimulatedLab({ rendering, folder: join(folder, 'hosts'), pace: 40 })
  const agent = await startAgent(folder, lab.privateKey)
  const leave = enter(lab, rendering)
  try {
    process.env['SSH_AUTH_SOCK'] = agent.socket
    mkdirSync(join(folder, 'quorate'))
    process.chdir(join(folder, 'quorate'))
    let task = ''
    for (const step of steps) {
      if (step.task !== task) before[step.task]?.(lab)
      task = step.task
      if (elsewhere[step.line] !== undefined) continue
      const line = withKeys(step.line, lab, rendering)
      const [, words] = /^npx quorate (.*)$/.exec(line) ?? []
      if (words === undefined) inShell(line, lab)
      else {
        const { exit, said } = await quorate(words.split(' '))
        assert.is(exit, step.exit, `${task}: ${line}\n${said}`)
      }
    }
  } finally {
    leave()
    process.chdir(here)
    if (socketBefore === undefined) delete process.env['SSH_AUTH_SOCK']
    else process.env['SSH_AUTH_SOCK'] = socketBefore
    agent.end()
    await lab.close()
    rmSync(folder, { recursive: true, force: true })
  }
}
if (hasAgent) test(name, typed)
else test.skip(`${name} (no ssh-agent here: apt-get install openssh-client)`, typed)

test.run()
