/** Runs the scripts and the crontab of docs/operate/other-ci.md on a simulated host, without GitHub's variables or an SSH agent. */
import { execFileSync } from 'node:child_process'
import { appendFileSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { PassThrough } from 'node:stream'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { renderLabOrThrow } from '../../scripts/lib/bundle/load-lab.ts'
import { startSimulatedLab, type SimulatedLab } from '../../scripts/lib/simulator/lab.ts'
import { runSecretsSetCommand } from '../../scripts/commands/secrets-set.ts'
import { withEnvironment } from '../tools/environment.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { createTempFolder } from '../tools/folders.ts'
import { startBareShell, type BareShell } from './bare-shell.ts'
import { readPage } from './manual.ts'
import { enter, quorate } from './typing.ts'

const blocks = [...readPage('docs/operate/other-ci.md').matchAll(/^```\w+\n([^]*?)^```$/gm)].map(
  ([, block = '']) => block,
)
const [jobFile = '', deployFromCron = '', crontab = ''] = blocks

/** Joins a job's lines as GitLab's runner does: one shell, which stops at the first failure. */
function readJobScript(job: 'review' | 'deploy'): string {
  const jobs = parse(jobFile) as { default: { before_script: string[] } } & Record<typeof job, { script: string[] }>
  return ['set -e', ...jobs.default.before_script, ...jobs[job].script].join('\n')
}
const [review, deploy] = [readJobScript('review'), readJobScript('deploy')]

const labFiles = {
  'lab.yaml': 'name: small\nplatform: debian\ndebian: 13\nmanagement: { user: root, port: 22, network: lan }\n',
  'networks.yaml': 'lan: { carrier: physical }\n',
  'nodes/n1.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.11/24 } }\n',
  'services/custom.yaml':
    'app:\n  title: An application\n  layer: monitoring\n  hosts: [n1]\n  files:\n    - { path: /etc/app.conf, secrets: [password] }\n',
  'files/n1/etc/app.conf.njk': 'password {{ secrets.password }}\n',
}

let folder = ''
let hosts: SimulatedLab
let shell: BareShell
let leave = () => {}
const at = (...names: readonly string[]) => join(folder, ...names)
const read = (path: string) => readFileSync(path, 'utf8')
const deployedFile = () => join(hosts.folder('n1'), 'etc/app.conf')

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text, { mode: 0o600 })
}

function git(cwd: string, ...words: readonly string[]): string {
  const author = ['-c', 'user.name=A', '-c', 'user.email=a@example.org', '-c', 'commit.gpgsign=false']
  return execFileSync('git', [...author, ...words], { cwd, encoding: 'utf8', stdio: 'pipe' }).trim()
}

/** Commits the working tree to a branch of the origin. */
function push(branch: string): void {
  git(at('work'), 'add', '--all')
  git(at('work'), 'commit', '--message', 'Change the lab')
  git(at('work'), 'push', '--force', at('origin'), `HEAD:refs/heads/${branch}`)
}

/** Runs a script as CI systems do, in a new clone with a detached HEAD. */
async function runJob(script: string, branch: string, variables: NodeJS.ProcessEnv = {}) {
  rmSync(at('job'), { recursive: true, force: true })
  git(folder, 'clone', 'origin', 'job')
  git(at('job'), 'checkout', '--detach', `origin/${branch}`)
  git(at('job'), 'branch', '--delete', 'main')
  const CI_MERGE_REQUEST_DIFF_BASE_SHA = git(at('job'), 'merge-base', 'HEAD', 'origin/main')
  const env = { PATH: '/usr/local/bin:/usr/bin:/bin', CI_MERGE_REQUEST_DIFF_BASE_SHA, ...variables }
  return await shell.run(script, at('job'), env)
}

async function runCronLine(word: string) {
  const [, path] = /^PATH=(.*)$/m.exec(crontab) ?? []
  const line = crontab.split('\n').find((each) => each.includes(word)) ?? ''
  const command = line.split(' ').slice(5).join(' ')
  return await shell.run(command, at('home'), { HOME: at('home'), PATH: path, LOGNAME: 'you', SHELL: '/bin/sh' })
}

function assertExit({ exit, said }: Awaited<ReturnType<BareShell['run']>>, expected: number): void {
  assert.is(exit, expected, said)
}

test.before(async () => {
  folder = createTempFolder()
  for (const [path, text] of Object.entries(labFiles)) write(at('work/lab', path), text)
  git(folder, 'init', '--bare', '--initial-branch=main', 'origin')
  git(at('work'), 'init')
  const report = { note: (text: string) => void process.stderr.write(text), colour: false, warnings: false }
  const rendering = await renderLabOrThrow(at('work/lab'), at('work'), renderers, report)
  await withEnvironment({ HOME: at('home') }, at('work'), async () => {
    await quorate(['secrets', 'keygen'])
    const options = { lab: 'lab', json: false, positionals: ['custom.app.password'] }
    await runSecretsSetCommand(options, recordingTerminal().terminal, PassThrough.from(['hunter2']))
  })
  hosts = await startSimulatedLab({ rendering, folder: at('hosts'), pace: 40 })
  leave = enter(hosts, rendering)
  shell = await startBareShell(folder)
  write(at('work/lab/known_hosts'), hosts.knownHosts)
  write(at('home/.ssh/quorate'), hosts.privateKey)
  write(at('home/deploy-lab'), deployFromCron)
  push('main')
})
test.after(async () => {
  leave()
  shell.close()
  await hosts.close()
})

test('the deploy job deploys, keeps its exit code, and stores the deployed commit in the origin', async () => {
  const SSH_KEY_FILE = at('home/.ssh/quorate')
  assertExit(await runJob(deploy, 'main', { SSH_KEY_FILE }), 4)
  const SOPS_AGE_KEY = read(at('home/.config/sops/age/keys.txt'))
  assertExit(await runJob(deploy, 'main', { SSH_KEY_FILE, SOPS_AGE_KEY }), 0)
  assert.match(read(deployedFile()), 'password hunter2')
  assert.is(git(at('origin'), 'rev-parse', 'refs/quorate/deployed'), git(at('work'), 'rev-parse', 'HEAD'))
})

test('the review job needs no key, and fails for a lab with errors after writing the comment', async () => {
  appendFileSync(at('work/lab/files/n1/etc/app.conf.njk'), 'colour blue\n')
  push('change')
  assertExit(await runJob(review, 'change'), 0)
  assert.match(read(at('job/review.md')), '+colour blue')
  appendFileSync(at('work/lab/lab.yaml'), 'misspelt: 1\n')
  push('change')
  assertExit(await runJob(review, 'change'), 1)
  assert.match(read(at('job/review.md')), /❌[^]*misspelt/)
})

test('cron tries a broken commit once, deploys the next one, and is silent in between', async () => {
  git(at('work'), 'push', at('origin'), 'HEAD:main')
  git(at('home'), 'clone', at('origin'), 'my-lab')
  assertExit(await runCronLine('deploy-lab'), 1)
  assert.equal(await runCronLine('deploy-lab'), { exit: 0, said: '' })
  // This window is never the current time.
  const day = new Date(hosts.clock.now() + 3 * 86_400_000).toUTCString().slice(0, 3)
  write(at('work/lab/lab.yaml'), `${labFiles['lab.yaml']}upkeep: { window: ${day} 03:00-05:00 }\n`)
  push('main')
  const deployed = await runCronLine('deploy-lab')
  assertExit(deployed, 0)
  assert.not.match(deployed.said, /GitHub|workflow/)
  assert.match(read(deployedFile()), 'colour blue')
})

test('cron backs up the nodes, updates only within the window, and finds drift', async () => {
  assert.equal(await runCronLine(' keep '), { exit: 0, said: '' })
  assert.ok(readdirSync(at('home/kept'), { recursive: true }).some((name) => String(name).endsWith('.age')))
  assert.equal(await runCronLine(' upkeep '), { exit: 0, said: '' })
  assert.match(read(at('home/upkeep.log')), 'outside the maintenance window')
  const start = new Date(hosts.clock.now() - 60_000).toUTCString()
  const end = new Date(hosts.clock.now() + 7_200_000).toUTCString()
  const window = `${start.slice(0, 3)} ${start.slice(17, 22)}-${end.slice(17, 22)}`
  write(at('work/lab/lab.yaml'), `${labFiles['lab.yaml']}upkeep: { window: ${window} }\n`)
  push('main')
  assertExit(await runCronLine('deploy-lab'), 0)
  assert.equal(await runCronLine(' upkeep '), { exit: 0, said: '' })
  assert.match(read(at('home/upkeep.log')), 'n1')
  assertExit(await runCronLine(' drift '), 0)
  appendFileSync(deployedFile(), 'edited\n')
  assertExit(await runCronLine(' drift '), 1)
})

test.run()
