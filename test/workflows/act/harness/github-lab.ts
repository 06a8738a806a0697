/**
 * A lab from `init` with everything that its workflows need: a private repository, GitHub's API, and simulated hosts on
 * port 22 of their own addresses. The methods do what a user does on GitHub, and run the workflows that GitHub starts.
 */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { basename, dirname, join, matchesGlob } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { parse } from 'yaml'
import { renderers } from '../../../../renderers/index.ts'
import { renderLabOrThrow } from '../../../../scripts/lib/bundle/load-lab.ts'
import { startSimulatedLab, type SimulatedLab } from '../../../../scripts/lib/simulator/lab.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../../../bundle/temporary-repository.ts'
import { startFakeGithub, type FakeGithub, type StoredRun } from '../../../review/fake-github.ts'
import type { StoredIssue } from '../../../review/github-after-merge.ts'
import { refuseNewWorkflowFiles } from '../../deployed-script.ts'
import { findInstalledLabs, type QuorateVersion } from './installed-labs.ts'
import { runAct, type ActResult, type Workflow } from './run-act.ts'

/** Contents by path in the repository. */
export type Files = Readonly<Record<string, string>>

export interface GithubLabOptions {
  readonly version?: QuorateVersion
  /** Added to what `init` wrote, before the hosts start. */
  readonly files?: Files
  /** Starts other hosts in `folder` than the fresh installations that the clone's lab describes. */
  readonly startHosts?: (clone: TemporaryRepository, folder: string) => Promise<SimulatedLab>
}

export interface PullRequest {
  readonly number: number
  readonly branch: string
  readonly title?: string
  /** "owner/name" of the fork that has the branch. */
  readonly fork?: string
}

export interface WorkflowRun extends ActResult {
  readonly id: number
  readonly attempt: number
  readonly trigger: Trigger
}

interface Trigger {
  /** The file's name without ".yml". */
  readonly workflow: string
  readonly eventName: string
  readonly event: object
  readonly ref: string
  /** The commit that the workflow comes from, and that its jobs check out. */
  readonly commit: string
}

const token = 'ghs_madeUp'
const repository = { id: 1, full_name: 'o/r', default_branch: 'main', private: true }
const serverUrl = 'https://github.example'

/** Public examples of GitHub's webhook payloads. The file names their source. */
const { payloads } = JSON.parse(readFileSync(new URL('webhook-examples.json', import.meta.url), 'utf8')) as {
  payloads: {
    readonly 'pull_request opened': { readonly pull_request: object }
    readonly 'workflow_run completed': { readonly workflow_run: object }
  }
}

export class GithubLab {
  readonly variables: Record<string, string> = { QUORATE_DEPLOY: 'true' }
  readonly secrets: Record<string, string>
  /** If false, no job can start on GitHub's runners. */
  hasMinutes = true
  /** The names of all jobs that have started, in the order in which they ended. */
  readonly startedJobs: string[] = []
  /** The user's clone, with quorate installed. */
  readonly clone: TemporaryRepository
  readonly github: FakeGithub
  readonly hosts: SimulatedLab
  /** The home folder of all jobs. It also has the origin, the artifacts and the hosts. */
  readonly home: string
  readonly #listener: Server
  #runs = 0
  #pullRequests = 100

  /** The clone has what `init` wrote and the hosts' keys. Nothing is committed yet. */
  static async start(options: GithubLabOptions): Promise<GithubLab> {
    const { version = 'current', files = {}, startHosts = startFreshHosts } = options
    const installed = findInstalledLabs()
    const home = mkdtempSync(join(tmpdir(), 'quorate-github-'))
    symlinkSync(installed, join(home, 'installed'))
    const clone = await createTemporaryRepository()
    const filter = (path: string) => !['.git', 'node_modules'].includes(basename(path))
    cpSync(join(installed, version), clone.folder, { recursive: true, filter })
    symlinkSync(join(installed, version, 'node_modules'), join(clone.folder, 'node_modules'))
    await clone.write({ ...files, '.git/info/exclude': 'node_modules\n' })
    const hosts = await startHosts(clone, join(home, 'hosts'))
    await clone.write({ 'lab/known_hosts': hosts.knownHosts })
    return new GithubLab(home, clone, hosts, await listenForHosts(hosts), await startFakeGithub(token))
  }

  private constructor(
    home: string,
    clone: TemporaryRepository,
    hosts: SimulatedLab,
    listener: Server,
    github: FakeGithub,
  ) {
    this.home = home
    this.#listener = listener
    this.clone = clone
    this.hosts = hosts
    this.github = github
    this.secrets = { GITHUB_TOKEN: token, SSH_KEY: hosts.privateKey }
    clone.git('init', '-q', '--bare', '-b', 'main', this.#origin)
    this.#atOrigin('config', 'uploadpack.allowAnySHA1InWant', 'true')
    // Otherwise every checkout would compress the package's tarball again.
    this.#atOrigin('config', 'receive.unpackLimit', '1')
    refuseNewWorkflowFiles(this.#origin)
    clone.git('remote', 'add', 'origin', this.#origin)
  }

  async close(): Promise<void> {
    this.#listener.close()
    await this.hosts.close('permanently')
    await this.clone.remove()
    rmSync(this.home, { recursive: true, force: true })
    await this.github.close()
  }

  /** Commits the files and all other changes of the clone on main, and pushes them. Starts no workflow. */
  async commitToMain(files: Files = {}): Promise<string> {
    const commit = await this.clone.commit(files)
    this.clone.git('push', '-q', 'origin', 'main')
    return commit
  }

  /** Runs the workflow that a push of this commit to main starts. */
  deploy(commit: string): Promise<WorkflowRun> {
    const [ref, workflow] = ['refs/heads/main', 'deploy']
    return this.#run({ workflow, eventName: 'push', event: { ref, after: commit }, ref, commit })
  }

  async push(files: Files = {}): Promise<WorkflowRun> {
    return this.deploy(await this.commitToMain(files))
  }

  /** Opens a pull request with the files and all other changes of the clone. Starts no workflow. */
  async open(files: Files, details: Partial<PullRequest> = {}): Promise<PullRequest> {
    const pull = { ...this.openFrom(`change-${this.#pullRequests + 1}`), ...details }
    this.clone.git('branch', pull.branch)
    await this.amend(pull, files)
    return pull
  }

  openFrom(branch: string): PullRequest {
    return { number: (this.#pullRequests += 1), branch }
  }

  /** Pushes another commit to a pull request, with the title as its message. Starts no workflow. */
  async amend({ branch, title = 'A change' }: PullRequest, files: Files): Promise<void> {
    this.clone.git('switch', '-q', branch)
    await this.clone.write(files)
    this.clone.git('add', '--all')
    this.clone.git('commit', '-q', '-m', title)
    this.clone.git('push', '-q', 'origin', branch)
    this.clone.git('switch', '-q', 'main')
  }

  /** Runs one of the pull request's workflows on its merge commit, and then the workflow that writes the comment. */
  async check(pull: PullRequest, workflow = 'pull-request'): Promise<WorkflowRun> {
    const { number, title = 'A change' } = pull
    const ref = `refs/pull/${number}/merge`
    const commit = this.#createMerge(pull, 'merge')
    this.#atOrigin('update-ref', ref, commit)
    const example = payloads['pull_request opened']
    const sides = { head: this.#describeHead(pull), base: { ref: 'main', sha: this.#resolve('main') } }
    const event = { ...example, number, pull_request: { ...example.pull_request, number, title, ...sides } }
    const run = await this.#run({ workflow, eventName: 'pull_request', event, ref, commit })
    await this.complete(pull, this.queue(pull, workflow, run.id), run.conclusion)
    return run
  }

  /** Runs each workflow that a push to the pull request starts. act ignores filters by path, so they are applied here. */
  async checkAll(pull: PullRequest): Promise<void> {
    for (const workflow of ['pull-request', 'rehearsal']) {
      const ignored = this.#readWorkflow(pull.branch, workflow).on.pull_request?.['paths-ignore'] ?? []
      const isIgnored = (path: string) => ignored.some((pattern) => matchesGlob(path, pattern))
      if (!this.#listChangedPaths(pull).every(isIgnored)) await this.check(pull, workflow)
    }
  }

  /** Lists a run for the pull request's current head as in progress, without running it. */
  queue(pull: PullRequest, name: string, id = (this.#runs += 1)): StoredRun {
    const { sha, ref, repo } = this.#describeHead(pull)
    const source = { head_sha: sha, head_branch: ref, head_repository: repo }
    const html_url = `${serverUrl}/o/r/actions/runs/${id}`
    const run = { id, name, event: 'pull_request', run_attempt: 1, conclusion: null, html_url, ...source }
    this.github.runs.push(run)
    return run
  }

  /** Ends a listed run, and runs the workflow that writes the comment. `uploaded` has files by "ARTIFACT/PATH". */
  async complete(pull: PullRequest, run: StoredRun, conclusion: string, uploaded: Files = {}): Promise<void> {
    mkdirSync(this.#artifactsOf(run.id), { recursive: true })
    for (const [path, text] of Object.entries(uploaded)) writeFile(join(this.#artifactsOf(run.id), path), text)
    Object.assign(run, { conclusion })
    const { pulls, files } = this.github
    pulls.splice(0, Infinity, { number: pull.number, head: this.#describeHead(pull) })
    files.splice(0, Infinity, ...this.#listChangedPaths(pull).map((filename) => ({ filename })))
    if (this.#readWorkflow('main', 'comment').on.workflow_run?.workflows.includes(run.name) !== true) return
    const example = payloads['workflow_run completed']
    const event = { ...example, workflow_run: { ...example.workflow_run, ...run } }
    const comment = await this.#runOnBranch('comment', 'workflow_run', event, 'main')
    if (comment.conclusion === 'failure') throw new Error(`the workflow "comment" failed:\n${comment.log}`)
  }

  /** Runs the review as a merge queue does that has put the pull request's commits on top of main. */
  checkInMergeQueue({ branch }: PullRequest): Promise<WorkflowRun> {
    const group = { base_sha: this.#resolve('main'), head_sha: this.#resolve(branch) }
    return this.#runOnBranch('pull-request', 'merge_group', { action: 'checks_requested', merge_group: group }, branch)
  }

  /** Merges a pull request, deletes its branch, and runs the deployment. */
  merge(pull: PullRequest, method: 'merge' | 'squash' = 'merge'): Promise<WorkflowRun> {
    const commit = this.#createMerge(pull, method)
    this.#atOrigin('update-ref', 'refs/heads/main', commit)
    this.#atOrigin('update-ref', '-d', `refs/heads/${pull.branch}`)
    this.clone.git('pull', '-q', '--ff-only', 'origin', 'main')
    const merged = { number: pull.number, merged_at: '2026-01-01T00:00:00Z', merge_commit_sha: commit }
    this.github.afterMerge.merged.push({ ...merged, commits: [commit] })
    return this.deploy(commit)
  }

  /** Starts a workflow manually. Like GitHub, it refuses an input that the workflow does not declare. */
  dispatch(workflow: string, inputs: Files = {}, branch = 'main'): Promise<WorkflowRun> {
    const declared = this.#readWorkflow(branch, workflow).on.workflow_dispatch?.inputs ?? {}
    const unknown = Object.keys(inputs).filter((name) => !(name in declared))
    if (unknown.length > 0) throw new Error(`${workflow}.yml has no input ${unknown.join(', ')}`)
    return this.#runOnBranch(workflow, 'workflow_dispatch', { inputs }, branch)
  }

  /** Starts a workflow as the entry of its schedule with this index does. */
  schedule(workflow: string, index = 0): Promise<WorkflowRun> {
    const entry = this.#readWorkflow('main', workflow).on.schedule?.[index]
    return this.#runOnBranch(workflow, 'schedule', { schedule: entry?.cron }, 'main')
  }

  /** "Re-run all jobs" */
  rerun({ trigger, id, attempt }: WorkflowRun): Promise<WorkflowRun> {
    return this.#run(trigger, id, attempt + 1)
  }

  /** While `use` runs, "npm ci" fails in every job. */
  async withoutRegistry<Result>(use: () => Promise<Result>): Promise<Result> {
    const flag = join(this.home, 'registry-is-down')
    writeFileSync(flag, '')
    return await use().finally(() => rmSync(flag))
  }

  /** Runs the clone's quorate, and returns its standard output. The command must not need the hosts. */
  quorate(args: readonly string[], input = ''): string {
    const env = { PATH: process.env['PATH'], HOME: join(this.home, 'user') }
    const options = { cwd: this.clone.folder, env, input, encoding: 'utf8', stdio: 'pipe' } as const
    return execFileSync('node_modules/.bin/quorate', args, options)
  }

  /** Returns what `secrets keygen` has generated for the user. */
  readAgeKey(): string {
    return readFileSync(join(this.home, 'user/.config/sops/age/keys.txt'), 'utf8')
  }

  /** Replaces quorate in the clone, as "npm install" with another tarball does. */
  install(version: QuorateVersion): void {
    const installed = join(findInstalledLabs(), version)
    this.clone.git('rm', '-q', 'quorate-*.tgz')
    execFileSync('sh', ['-c', 'cp package*.json quorate-*.tgz "$1"', 'sh', this.clone.folder], { cwd: installed })
    rmSync(join(this.clone.folder, 'node_modules'))
    symlinkSync(join(installed, 'node_modules'), join(this.clone.folder, 'node_modules'))
  }

  /** The content of a file on n1, n2 and so on, or null if it does not exist there. */
  readOnHosts(path: string): readonly (string | null)[] {
    const nodes = readdirSync(join(this.clone.folder, 'lab/nodes')).map((file) => basename(file, '.yaml'))
    const files = nodes.toSorted().map((host) => join(this.hosts.folder(host), path))
    return files.map((file) => (existsSync(file) ? readFileSync(file, 'utf8') : null))
  }

  writeOnHost(host: string, path: string, text: string): void {
    writeFile(join(this.hosts.folder(host), path), text)
  }

  /** quorate's refs and branches at the origin, such as "deployed" or "revert-…", each with its commit. */
  readRefs(): Readonly<Record<string, string>> {
    const lines = this.#atOrigin('for-each-ref', 'refs/quorate', 'refs/heads/quorate').matchAll(/^(\w+) .*\/(.*)$/gm)
    return Object.fromEntries([...lines].map(([, commit = '', name = '']) => [name, commit]))
  }

  listOpenIssues(): readonly StoredIssue[] {
    return this.github.afterMerge.issues.filter(({ state }) => state === 'open')
  }

  listComments({ number }: { readonly number: number }): readonly string[] {
    return this.github.afterMerge.comments.filter(({ issue }) => issue === number).map(({ body }) => body)
  }

  get #origin(): string {
    return join(this.home, 'origin.git')
  }

  #atOrigin(...args: readonly string[]): string {
    return this.clone.git('--git-dir', this.#origin, ...args).trim()
  }

  #resolve(branch: string): string {
    return this.#atOrigin('rev-parse', `refs/heads/${branch}`)
  }

  #listChangedPaths({ branch }: PullRequest): readonly string[] {
    return this.#atOrigin('diff', '--name-only', `main...${branch}`).split('\n')
  }

  #createMerge({ number, branch }: PullRequest, method: 'merge' | 'squash'): string {
    const tree = this.#atOrigin('merge-tree', '--write-tree', 'main', branch)
    const parents = method === 'merge' ? ['-p', 'main', '-p', branch] : ['-p', 'main']
    return this.#atOrigin('commit-tree', tree, ...parents, '-m', `Pull request ${number}`)
  }

  #readWorkflow(revision: string, name: string): Workflow {
    return parse(this.#atOrigin('show', `${revision}:.github/workflows/${name}.yml`)) as Workflow
  }

  #describeHead({ branch, fork = repository.full_name }: PullRequest) {
    return { ref: branch, sha: this.#resolve(branch), repo: { id: 1, full_name: fork } }
  }

  #artifactsOf(id: number): string {
    return join(this.home, 'artifacts', String(id))
  }

  #runOnBranch(workflow: string, eventName: string, event: object, branch: string): Promise<WorkflowRun> {
    return this.#run({ workflow, eventName, event, ref: `refs/heads/${branch}`, commit: this.#resolve(branch) })
  }

  async #run(trigger: Trigger, id = (this.#runs += 1), attempt = 1): Promise<WorkflowRun> {
    const { eventName, event, ref, commit } = trigger
    const workflow = this.#readWorkflow(commit, trigger.workflow)
    if (!(eventName in workflow.on)) throw new Error(`${eventName} does not start ${trigger.workflow}.yml`)
    rmSync(this.#artifactsOf(id), { recursive: true, force: true })
    mkdirSync(this.#artifactsOf(id), { recursive: true })
    const pins = this.#atOrigin('grep', '-ohE', 'actions/[a-z-]+@[0-9a-f]{40}', commit, '--', '.github')
    const result = await runAct({
      workflow,
      actions: [...new Set(pins.split('\n'))],
      eventName,
      event: { ...event, repository },
      env: {
        GITHUB_SERVER_URL: serverUrl,
        GITHUB_API_URL: this.github.url,
        GITHUB_REPOSITORY: repository.full_name,
        GITHUB_REF: ref,
        SHA_REF: commit,
        GITHUB_RUN_ID: String(id),
        GITHUB_RUN_ATTEMPT: String(attempt),
        TEST_ORIGIN: this.#origin,
        TEST_ARTIFACTS: dirname(this.#artifactsOf(id)),
      },
      variables: this.variables,
      secrets: this.secrets,
      home: this.home,
      hasMinutes: this.hasMinutes,
    })
    this.startedJobs.push(...Object.keys(result.jobs))
    return { ...result, id, attempt, trigger }
  }
}

async function startFreshHosts(clone: TemporaryRepository, folder: string): Promise<SimulatedLab> {
  const terminal = { note: () => {}, colour: false, warnings: false }
  const rendering = await renderLabOrThrow(join(clone.folder, 'lab'), clone.folder, renderers, terminal)
  return await startSimulatedLab({ rendering, folder, pace: 1 })
}

function writeFile(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

/** All addresses of the lab are local in the suite's network namespace, so one listener serves every host. */
async function listenForHosts(hosts: SimulatedLab): Promise<Server> {
  const server = createServer({ noDelay: true }, (socket) => {
    socket.on('error', () => socket.destroy())
    void hosts
      .dial(socket.localAddress ?? '', 22)
      .then((host) => pipeline(socket, host, socket))
      .catch(() => socket.destroy())
  })
  await once(server.listen(22, '0.0.0.0'), 'listening')
  return server
}
