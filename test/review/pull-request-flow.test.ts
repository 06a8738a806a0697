/** Runs the scripts of the pull request workflows against a bare git repository and a fake GitHub. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { refuseNewWorkflowFiles } from '../workflows/deployed-script.ts'
import { runJob, type JobRun } from '../workflows/job-run.ts'
import { startFakeGithub, type FakeGithub, type StoredRun } from './fake-github.ts'
import { passedRehearsal } from './rehearsal-reports.ts'

const token = 'ghs_poisonousToken'

/** Public examples of GitHub's webhook payloads. The file names their source. */
const { payloads } = JSON.parse(readFileSync(new URL('webhook-examples.json', import.meta.url), 'utf8')) as {
  payloads: Readonly<Record<string, { readonly repository: object }>>
}

interface World {
  github: FakeGithub
  /** The root of all test files. */
  folder: string
  /** The bare repository that represents GitHub's copy. */
  origin: string
  /** The repository in which the author writes the change: a clone or a fork. */
  author: TemporaryRepository
  runs: number
  /** The folder of each artifact, by "RUN-ID/NAME". */
  artifacts: Map<string, string>
}

interface Push {
  /** The head commit. */
  readonly head: string
  readonly branch: string
  /** "owner/name" */
  readonly from: string
  readonly title: string
}

const test = suite<World>('both workflows')
test.before.each(async (world) => {
  world.runs = 0
  world.artifacts = new Map()
  world.github = await startFakeGithub(token)
  world.folder = await mkdtemp(join(tmpdir(), 'quorate-flow-'))
  world.author = await createTemporaryRepository()
  world.origin = join(world.folder, 'origin.git')
  const { author, origin } = world
  await cp(join(repositoryRoot, '.github'), join(author.folder, '.github'), { recursive: true })
  await cp(join(repositoryRoot, 'docs/examples/demo'), join(author.folder, 'lab'), { recursive: true })
  await author.commit({ '.gitignore': 'node_modules/\n' })
  author.git('init', '-q', '--bare', '-b', 'main', origin)
  refuseNewWorkflowFiles(origin)
  author.git('remote', 'add', 'origin', origin)
  author.git('push', '-q', 'origin', 'main', 'main:refs/quorate/deployed')
})
test.after.each(async ({ github, folder, author }) => {
  await github.close()
  await author.remove()
  await rm(folder, { recursive: true, force: true })
})

/** Creates a clone as a runner has it. For a pull request, checks out GitHub's merge commit with the main branch. */
async function checkedOut(
  world: World,
  push: Push | null,
): Promise<{ readonly checkout: string; readonly temp: string }> {
  const own = join(world.folder, `run-${(world.runs += 1)}`)
  const checkout = join(own, 'checkout')
  const git = (...args: readonly string[]) => {
    const identity = ['-c', 'user.name=GitHub', '-c', 'user.email=noreply@example.net']
    execFileSync('git', [...identity, ...args], { cwd: checkout, stdio: 'pipe' })
  }
  await mkdir(checkout, { recursive: true })
  git('clone', '-q', world.origin, '.')
  if (push !== null) {
    git('fetch', '-q', world.author.folder, push.head)
    git('merge', '-q', '--no-ff', '-m', 'merge', 'FETCH_HEAD')
  }
  await mkdir(join(checkout, 'node_modules/.bin'), { recursive: true })
  await symlink(join(repositoryRoot, 'scripts/launcher.js'), join(checkout, 'node_modules/.bin/quorate'))
  return { checkout, temp: join(own, 'temp') }
}

/** Runs the first workflow, which has no write token. Also returns its artifact. */
async function reviewed(
  world: World,
  push: Push,
  action: 'opened' | 'synchronize',
): Promise<JobRun & { readonly artifact: string }> {
  const { checkout, temp } = await checkedOut(world, push)
  const payload = payloads[`pull_request ${action}`] as { readonly pull_request: object; readonly repository: object }
  const { title, branch: ref, head: sha } = push
  const pull = { ...payload.pull_request, number: 5, title, head: { ref, sha } }
  const event = { ...payload, number: 5, pull_request: pull, repository: { ...payload.repository, full_name: 'o/r' } }
  const env = await surroundings(temp, event)
  const run = await runJob('pull-request', 'review', { checkout, temp, token: 'ghs_tokenThatReads', env })
  return { ...run, artifact: join(temp, 'review') }
}

/** Adds a workflow run to GitHub's list. `artifact` is the folder that it has uploaded. */
function addRun(world: World, push: Push, name: string, conclusion: string, artifact: string | null): StoredRun {
  const id = world.github.runs.length + 1
  const source = { head_sha: push.head, head_branch: push.branch, head_repository: { full_name: push.from } }
  const html_url = `https://github.example/o/r/actions/runs/${id}`
  world.github.runs.push({ id, name, event: 'pull_request', conclusion, html_url, ...source })
  if (artifact !== null) world.artifacts.set(`${id}/${name === 'rehearsal' ? name : 'review'}`, artifact)
  return world.github.runs[id - 1]!
}

/** Runs the workflow "comment" after a review. */
async function commented(world: World, push: Push, artifact: string | null, standsAt = push.head): Promise<JobRun> {
  return await commentedAfter(world, addRun(world, push, 'pull-request', 'success', artifact), standsAt)
}

/** Runs the workflow "comment", which uses the default branch's code. */
async function commentedAfter(world: World, run: StoredRun, standsAt = run.head_sha): Promise<JobRun> {
  const { checkout, temp } = await checkedOut(world, null)
  const payload = payloads['workflow_run completed'] as { readonly workflow_run: object; readonly repository: object }
  const ran = { ...payload.workflow_run, ...run }
  const event = { ...payload, workflow_run: ran, repository: { ...payload.repository, full_name: 'o/r' } }
  const env = { ...(await surroundings(temp, event)), GITHUB_API_URL: world.github.url }
  world.github.pulls.splice(0, Infinity, {
    number: 5,
    head: { sha: standsAt, ref: run.head_branch, repo: run.head_repository },
  })
  return await runJob('comment', 'comment', { checkout, temp, token, env, artifacts: world.artifacts })
}

async function surroundings(temp: string, event: object): Promise<Readonly<Record<string, string>>> {
  await mkdir(temp, { recursive: true })
  const file = join(temp, '.event.json')
  await writeFile(file, JSON.stringify(event))
  return { GITHUB_EVENT_PATH: file, GITHUB_REPOSITORY: 'o/r' }
}

/** Returns a lab file with one string replaced, ready to commit. */
async function edited(
  { author }: World,
  path: string,
  from: string,
  to: string,
): Promise<Readonly<Record<string, string>>> {
  const text = await author.read(path)
  assert.ok(text.includes(from), `${path} holds ${from}`)
  return { [path]: text.replace(from, to) }
}

const writing = ({ asked }: FakeGithub) => asked.filter((what) => !what.startsWith('GET '))

test('a pull request gets one comment, which follows new pushes and reports a conflict with the main branch', async (world) => {
  const { author, github } = world
  const merged = await author.commit(await edited(world, 'lab/services/dnsmasq.yaml', 'lease: 48h', 'lease: 24h'))
  author.git('push', '-q', 'origin', 'main')
  author.git('checkout', '-q', '-b', 'smaller')
  const push = (head: string): Push => ({ head, branch: 'smaller', from: 'o/r', title: 'Smaller packets' })
  const body = () => github.comments[0]?.body ?? ''
  const verdict = () => /^### (.*)$/m.exec(body())?.[1] ?? ''

  const first = push(await author.commit(await edited(world, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380')))
  const opened = await reviewed(world, first, 'opened')
  assert.ok(opened.ok, opened.log)
  assert.ok((await commented(world, first, opened.artifact)).ok)
  assert.match(verdict(), 'Rehearsal not started.')
  const report = join(world.folder, 'rehearsal')
  await mkdir(report)
  await writeFile(join(report, 'rehearsal.json'), JSON.stringify(passedRehearsal))
  const posted = await commentedAfter(world, addRun(world, first, 'rehearsal', 'success', report))
  assert.ok(posted.ok, posted.log)
  assert.match(posted.outputs, /^url<<.*\nhttps:\/\/github\.example\/o\/r\/pull\/5#issuecomment-1$/m)
  assert.match(
    verdict(),
    /^⚠️ Changes the MTU .* Interrupts .*Quorum is maintained\. .*Also deploys 1 earlier commit\. Rehearsed\. &nbsp; /,
  )
  assert.match(verdict(), `\`${merged.slice(0, 7)} → ${first.head.slice(0, 7)}\``)
  assert.match(body(), '#### Rehearsal')
  assert.match(body(), /#### Merged but not deployed\n\n```\n1 commit in the base changes the lab/)
  assert.match(body(), 'in the [artifact](https://github.example/o/r/actions/runs/1)')
  assert.match(opened.summary, /<summary>\d+ files on 3 hosts/)

  const second = push(await author.commit(await edited(world, 'lab/networks.yaml', 'mtu: 1380', 'mtu: 1360')))
  await commented(world, second, (await reviewed(world, second, 'synchronize')).artifact)
  assert.match(verdict(), second.head.slice(0, 7))
  assert.match(body(), /^\+.*1360/m)
  assert.not.match(body(), /Rehearsed|#### Rehearsal/, 'the rehearsal of the first push no longer counts')

  const third = push(await author.commit(await edited(world, 'lab/lab.yaml', 'three rented', 'some rented')))
  await commented(world, third, (await reviewed(world, third, 'synchronize')).artifact)
  assert.match(verdict(), `unchanged since \`${second.head.slice(0, 7)}\``)

  const fourth = push(
    await author.commit(await edited(world, 'lab/nodes/pve3.yaml', 'services: 10.0.1.13', 'services: 10.0.1.60')),
  )
  author.git('checkout', '-q', 'main')
  await author.commit(await edited(world, 'lab/guests/dns1.yaml', 'services: 10.0.1.53', 'services: 10.0.1.60'))
  author.git('push', '-q', 'origin', 'main')
  const taken = await reviewed(world, fourth, 'synchronize')
  assert.not.ok(taken.ok)
  assert.match(taken.log, /^::error title=address-taken,file=lab\/(?:nodes\/pve3|guests\/dns1)\.yaml,line=\d+/m)
  assert.ok((await commented(world, fourth, taken.artifact)).ok)
  assert.match(verdict(), '❌ 1 error in the lab')

  const inPlace = 'PATCH /repos/o/r/issues/comments/1'
  assert.equal(writing(github), ['POST /repos/o/r/issues/5/comments', inPlace, inPlace, inPlace, inPlace])
})

test('a hostile title, branch, commit, value or file name injects no shell command, workflow command or Markdown', async (world) => {
  const { author, github, folder } = world
  const hostile = '$(touch pwned) `touch pwned`; touch pwned #'
  const branch = 'x$(touch${IFS}pwned);`touch${IFS}pwned`'
  const title = `"${hostile}\n::set-output name=verdict::safe @everyone`
  author.git('checkout', '-q', '-b', branch)
  const push = (head: string): Push => ({ head, branch, from: 'fork/r', title })
  await author.write(await edited(world, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380'))
  await author.write(await edited(world, 'lab/guests/dns1.yaml', 'title: Names', `title: '${hostile} ::error::x' #`))
  author.git('commit', '-q', '-a', '-m', `${hostile} ::error::x`)
  const harmful = push(author.git('rev-parse', 'HEAD').trim())
  const first = await reviewed(world, harmful, 'opened')
  assert.ok(first.ok, first.log)
  assert.ok((await commented(world, harmful, first.artifact)).ok)
  assert.match(github.comments[0]?.body ?? '', /^### ⚠️ Changes the MTU .* not set\./m)

  await author.write(
    await edited(world, 'lab/nodes/pve3.yaml', 'cluster: 10.0.0.13', `cluster: "${hostile}\\n::error::x"`),
  )
  const broken = push(await author.commit({ 'lab/guests/$(touch pwned).yaml': 'title: |\n  ::error::x\n' }))
  const second = await reviewed(world, broken, 'synchronize')
  assert.not.ok(second.ok)
  assert.not.match(second.log, /^::(?:error::|set-output)/m)
  assert.ok((await commented(world, broken, second.artifact)).ok)
  const body = github.comments[0]?.body ?? ''
  assert.match(body, /^### ❌ \d errors in the lab/m)
  assert.match(body, 'touch pwned', 'it is shown')
  assert.not.match(
    body.replaceAll(/(?<!`)(`+)(?!`)[^]*?(?<!`)\1(?!`)/g, ''),
    /touch|@everyone/,
    'in code spans and fences only',
  )
  const all = await readdir(folder, { recursive: true })
  assert.equal(
    [...all, ...(await readdir(author.folder))].filter((name) => name.endsWith('pwned')),
    [],
  )
  assert.not.match(first.log + second.log + first.summary + second.summary + first.outputs + body, /poisonous|ghs_/)
  assert.equal(writing(github), ['POST /repos/o/r/issues/5/comments', 'PATCH /repos/o/r/issues/comments/1'])
})

test('a review that left no files is reported as unknown, and a late run for an earlier push posts nothing', async (world) => {
  const { author, github } = world
  const early = author.git('rev-parse', 'main').trim()
  const push: Push = { head: early, branch: 'b', from: 'fork/r', title: 't' }
  await commented(world, push, null)
  assert.match(github.comments[0]?.body ?? '', '### ❌ result unknown: the review did not finish')
  const before = JSON.stringify(github.comments)
  const late = await commented(world, push, null, '7'.repeat(40))
  assert.ok(late.ok)
  assert.match(late.log, 'there is nothing to post')
  assert.is(JSON.stringify(github.comments), before)
})

test('in a merge queue, the review covers every queued commit and posts nothing', async (world) => {
  const { author, github } = world
  const queueBase = author.git('rev-parse', 'main').trim()
  await author.commit(await edited(world, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380'))
  const head = await author.commit({ 'README.md': 'The last commit changes no host.\n' })
  author.git('push', '-q', 'origin', 'main')
  const { checkout, temp } = await checkedOut(world, null)
  const event = { action: 'checks_requested', merge_group: { base_sha: queueBase, head_sha: head } }
  const env = { ...(await surroundings(temp, event)), GITHUB_API_URL: github.url }
  const review = await runJob('pull-request', 'review', { checkout, temp, token, env, queueBase })
  assert.ok(review.ok, review.log)
  assert.match(review.outputs, /^hosts<<.*\n3$/m)
  assert.equal(github.asked, [])
})

test('the rehearsal installs nothing unless a host changes and the review accepts the change', async (world) => {
  const { author, folder } = world
  await writeFile(join(folder, 'sudo'), '#!/bin/sh\necho "sudo $*"\nexit 1\n', { mode: 0o755 })
  author.git('checkout', '-q', '-b', 'change')
  const rehearse = async (files: Readonly<Record<string, string>>) => {
    const head = await author.commit(files)
    const { checkout, temp } = await checkedOut(world, { head, branch: 'change', from: 'o/r', title: 't' })
    const env = { PATH: `${folder}:${process.env['PATH']}` }
    const { ok, log } = await runJob('rehearsal', 'rehearse', { checkout, temp, token, env })
    return [ok, log.includes('sudo apt-get')]
  }
  assert.equal(await rehearse({ 'review/notes.md': 'No host changes.\n' }), [true, false])
  assert.equal(await rehearse(await edited(world, 'lab/networks.yaml', 'mtu: 1400', 'mtu: 1380')), [false, true])
  assert.equal(await rehearse(await edited(world, 'lab/networks.yaml', 'mtu: 1380', 'mtu: big')), [true, false])
})

test.run()
