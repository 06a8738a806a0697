import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { readSourceTree, repositoryRoot } from '../conventions/source-tree.ts'
import { createTemporaryRepository, type TemporaryRepository } from '../bundle/temporary-repository.ts'
import { createTempFolder } from '../tools/folders.ts'
import { refuseNewWorkflowFiles, runDeployedScript } from './deployed-script.ts'
import { workflowProblems } from './workflow-rules.ts'

const workflows = readSourceTree('.github/workflows')
const actions = readSourceTree('.github/actions', /\.yml$/)

test('the workflows and actions use least privilege, pin their actions, and put no untrusted text in a shell', () => {
  assert.equal([...workflows, ...actions].flatMap(workflowProblems), [])
})

const sound = `on: push
permissions: {}
jobs:
  a:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@0123456789012345678901234567890123456789 # v1.2.3
        with: { persist-credentials: false }
      - run: echo "$TITLE"
`
const planted: Readonly<Record<string, readonly [string, string]>> = {
  'top-level permissions': ['permissions: {}', 'permissions: write-all'],
  pull_request_target: ['on: push', 'on: { pull_request_target: }'],
  'no timeout': ['    timeout-minutes: 5\n', ''],
  'an action pinned to a tag instead of a commit': ['@0123456789012345678901234567890123456789', '@v1'],
  'a pinned commit without a version comment': [' # v1.2.3', ''],
  'a checkout that persists its token': ['persist-credentials: false', 'fetch-depth: 0'],
  'untrusted text in a shell': ['"$TITLE"', '"${{ github.event.pull_request.title }}"'],
}

test('a valid workflow has no violation', () => {
  assert.equal(workflowProblems({ path: 'a.yml', text: sound }), [])
})

test('a violation is reported: untrusted code with a write token', () => {
  const after = sound.replace('on: push', 'on: { workflow_run: { workflows: [a], types: [completed] } }')
  assert.equal(workflowProblems({ path: 'a.yml', text: after }), [])
  const others = after.replace('false }', 'false, ref: "${{ github.event.workflow_run.head_sha }}" }')
  assert.is(workflowProblems({ path: 'a.yml', text: others }).length, 1)
})

for (const [what, [from, to]] of Object.entries(planted)) {
  test(`a violation is reported: ${what}`, () => {
    assert.ok(sound.includes(from))
    assert.is(workflowProblems({ path: 'a.yml', text: sound.replace(from, to) }).length, 1)
  })
}

test('deployments are queued, are never cancelled, and run in the production environment', () => {
  const deploy = parse(readFileSync(join(repositoryRoot, '.github/workflows/deploy.yml'), 'utf8')) as {
    concurrency: unknown
    jobs: { deploy: { environment: unknown } }
  }
  assert.equal(deploy.concurrency, { group: 'deploy', 'cancel-in-progress': false, queue: 'max' })
  assert.is(deploy.jobs.deploy.environment, 'production')
})

interface Jobs {
  readonly jobs: Readonly<
    Record<
      string,
      {
        needs?: unknown
        if?: string
        environment?: unknown
        permissions?: unknown
        'timeout-minutes'?: number
        steps: readonly Step[]
      }
    >
  >
}

interface Step {
  readonly name?: string
  readonly if?: string
  readonly uses?: string
  readonly env?: Readonly<Record<string, unknown>>
  readonly run?: string
}

const checkedOut = ['actions/checkout', './.github/actions/setup', 'actions/download-artifact']

/** The jobs with write access, with their permissions and every command that they run. */
const writers: Readonly<Record<string, { readonly permissions: object; readonly runs: readonly string[] }>> = {
  'comment.yml comment': {
    permissions: { actions: 'read', contents: 'read', 'pull-requests': 'write', statuses: 'write' },
    runs: [
      'actions/checkout',
      './.github/actions/setup',
      'node_modules/.bin/quorate comment --find-runs',
      'actions/download-artifact',
      'actions/download-artifact',
      'node_modules/.bin/quorate comment --review "$RUNNER_TEMP/review" --runs "$RUNS"',
    ],
  },
  'deploy.yml record': {
    permissions: { contents: 'write' },
    runs: [
      'actions/checkout',
      `bash .github/actions/deployed.sh move deployed "$FROM" "$TO"
bash .github/actions/deployed.sh move unfinished "$UNFINISHED_FROM" "$UNFINISHED_TO"
`,
      `bash .github/actions/deployed.sh fetch
revert=$(bash .github/actions/deployed.sh revert "$COMMIT")
echo "revert=$revert" >>"$GITHUB_OUTPUT"
`,
      'bash .github/actions/deployed.sh prune "$TO"',
    ],
  },
  'deploy.yml announce': {
    permissions: {
      contents: 'read',
      deployments: 'write',
      issues: 'write',
      'pull-requests': 'write',
      statuses: 'write',
    },
    runs: [
      ...checkedOut,
      `node_modules/.bin/quorate announce --outcome "$RUNNER_TEMP/outcome/outcome.json" --commit "$COMMIT" --head "$HEAD" --exit "$EXIT" \\
  --revert "$REVERT"
`,
    ],
  },
  'drift.yml announce': {
    permissions: { contents: 'read', issues: 'write' },
    runs: [...checkedOut, 'node_modules/.bin/quorate announce --drift "$RUNNER_TEMP/drift/drift.json"'],
  },
  'upkeep.yml announce': {
    permissions: { contents: 'read', issues: 'write' },
    runs: [...checkedOut, 'node_modules/.bin/quorate announce --upkeep "$RUNNER_TEMP/upkeep/upkeep.json"'],
  },
  'site.yml publish': { permissions: { 'id-token': 'write', pages: 'write' }, runs: ['actions/deploy-pages'] },
}

test('only the listed jobs have write access, with fixed permissions and commands, and no lab secret', () => {
  const jobs = workflows.flatMap(({ path, text }) =>
    Object.entries((parse(text) as Jobs).jobs).map(([name, job]) => [`${basename(path)} ${name}`, job] as const),
  )
  const writing = jobs.filter(([, { permissions }]) => JSON.stringify(permissions ?? {}).includes('write'))
  assert.equal(
    Object.fromEntries(
      writing.map(([name, { permissions, steps }]) => [
        name,
        { permissions, runs: steps.map(({ uses, run }) => uses?.split('@')[0] ?? run) },
      ]),
    ),
    writers,
  )
  for (const [name, job] of writing) {
    // GitHub Pages accepts a site only from this environment, which has no secrets.
    const environment = (job.environment as { readonly name?: string } | undefined)?.name
    assert.is(environment, name === 'site.yml publish' ? 'github-pages' : undefined, name)
    assert.not.match(JSON.stringify(job), /secrets\.|vars\.QUORATE_RUNNER/, name)
  }
})

for (const workflow of ['pull-request', 'rehearsal']) {
  test(`the ${workflow} workflow has no secrets and a read-only token, and a later push cancels it`, () => {
    const text = readFileSync(join(repositoryRoot, `.github/workflows/${workflow}.yml`), 'utf8')
    const { on, jobs, concurrency } = parse(text) as Jobs & { on: object; concurrency: object }
    assert.equal(Object.keys(on), ['pull_request', 'merge_group'])
    assert.equal(
      Object.values(jobs).map(({ permissions, environment }) => [permissions, environment]),
      [[{ contents: 'read' }, undefined]],
    )
    assert.not.match(text, /secrets\.|self-hosted|QUORATE_RUNNER/)
    const group = `${workflow}-\${{ github.event.pull_request.number || github.ref }}`
    assert.equal(concurrency, { group, 'cancel-in-progress': true })
  })
}

test("only the listed jobs get secrets or the lab's runner, and their token is read-only", () => {
  const jobs = workflows.flatMap(({ path, text }) =>
    Object.entries((parse(text) as Jobs).jobs).map(([name, job]) => [`${basename(path)} ${name}`, job] as const),
  )
  const near = jobs.filter(([, job]) => /secrets\.|QUORATE_RUNNER/.test(JSON.stringify(job)))
  assert.equal(
    near.map(([name, { permissions, environment }]) => [name, permissions, environment]),
    [
      ['deploy.yml cells', { contents: 'read' }, 'production'],
      ['deploy.yml deploy', { contents: 'read' }, 'production'],
      ['drift.yml drift', { contents: 'read' }, 'drift'],
      ['restore-test.yml restore-test', { contents: 'read' }, 'upkeep'],
      ['upkeep.yml upkeep', { contents: 'read' }, 'upkeep'],
    ],
  )
})

interface Remote {
  readonly origin: TemporaryRepository
  readonly clone: TemporaryRepository
  /** Returns the commit that a ref points to at the origin, or an empty string if the ref does not exist. */
  at(ref: string): string
  run(...args: readonly string[]): ReturnType<typeof runDeployedScript>
  close(): Promise<void>
}

/** A clone and the bare repository that it came from. */
async function remote(): Promise<Remote> {
  const origin = await createTemporaryRepository()
  const clone = await createTemporaryRepository()
  origin.git('init', '-q', '--bare', 'bare.git')
  refuseNewWorkflowFiles(join(origin.folder, 'bare.git'))
  clone.git('remote', 'add', 'origin', join(origin.folder, 'bare.git'))
  return {
    origin,
    clone,
    at: (ref) => origin.git('-C', 'bare.git', 'for-each-ref', '--format=%(objectname)', ref).trim(),
    run: (...args) => runDeployedScript(clone.folder, ...args),
    close: async () => {
      await origin.remove()
      await clone.remove()
    },
  }
}

test('the refs are fetched and moved in both directions, but only from the expected commit', async () => {
  const { clone, at, run, close } = await remote()
  try {
    const first = await clone.commit({ a: '1' })
    const second = await clone.commit({ a: '2' })
    clone.git('push', '-q', 'origin', 'main')
    const deployed = () => at('refs/quorate/deployed')
    assert.is(run('fetch').status, 0, 'the ref does not exist yet')
    assert.is(run('move', 'deployed', '', second).status, 0)
    assert.is(deployed(), second)
    assert.is(run('move', 'deployed', second, first).status, 0, 'a rollback')
    assert.is(deployed(), first)
    assert.is.not(run('move', 'deployed', second, '').status, 0, 'the ref has moved')
    assert.is.not(run('move', 'deployed', '', second).status, 0, 'the ref already exists')
    assert.is(deployed(), first)
    assert.is(run('fetch').status, 0)
    assert.is(clone.git('rev-parse', 'refs/quorate/deployed').trim(), first)
    assert.not.match(readFileSync(join(clone.folder, '.git/config'), 'utf8'), 'poison')
    assert.is(run().status, 2)
    const option = '--receive-pack=touch owned;git-receive-pack'
    const wrong = [
      ['move', 'deployed', first, option],
      ['move', 'deployed', option, first],
      ['revert', 'main'],
      ['prune', 'main'],
    ]
    for (const args of wrong) assert.is(run(...args).status, 2, args.join(' '))
  } finally {
    await close()
  }
})

test('the unfinished ref is removed only if its commit is named', async () => {
  const { clone, at, run, close } = await remote()
  try {
    const first = await clone.commit({ a: '1' })
    const second = await clone.commit({ a: '2' })
    clone.git('push', '-q', 'origin', 'main')
    assert.is(run('move', 'unfinished', '', first).status, 0)
    assert.is.not(run('move', 'unfinished', second, '').status, 0)
    assert.is(run('move', 'unfinished', first, first).status, 0)
    assert.is(at('refs/quorate/unfinished'), first)
    assert.is(run('move', 'unfinished', first, '').status, 0)
    assert.is(at('refs/quorate/unfinished'), '')
    clone.git('remote', 'set-url', 'origin', join(clone.folder, 'nowhere'))
    assert.is.not(run('move', 'unfinished', '', first).status, 0, 'an unreachable origin fails the script')
    assert.is.not(run('fetch').status, 0)
  } finally {
    await close()
  }
})

test('the revert branch undoes all undeployed commits, runs no git hook, and is never force-pushed', async () => {
  const { clone, at, run, close } = await remote()
  try {
    const first = await clone.commit({ a: '1', b: '1' })
    clone.git('update-ref', 'refs/quorate/deployed', first)
    await clone.commit({ a: '2' })
    const failed = await clone.commit({ a: '3', c: 'new' })
    clone.git('push', '-q', 'origin', 'main')
    const hooks = ['pre-push', 'reference-transaction', 'post-commit'].map((hook) =>
      join(clone.folder, '.git/hooks', hook),
    )
    for (const hook of hooks) {
      writeFileSync(hook, '#!/bin/sh\ntouch ran\nexit 1\n', { mode: 0o755 })
    }
    const branch = `refs/heads/quorate/revert-${failed.slice(0, 12)}`
    assert.is(run('revert', first).printed, 'none', 'it is deployed')
    assert.match(run('revert', failed).words, /^made$/m)
    assert.not.ok(existsSync(join(clone.folder, 'ran')))
    for (const hook of hooks) rmSync(hook)
    const made = at(branch)
    clone.git('fetch', '-q', 'origin', branch)
    assert.is(clone.git('rev-parse', 'FETCH_HEAD^{tree}'), clone.git('rev-parse', `${first}^{tree}`))
    assert.is(clone.git('rev-parse', 'FETCH_HEAD^').trim(), failed)
    assert.match(run('revert', failed).words, /^made$/m, 'a second run creates the same commit')
    assert.is(at(branch), made)
    const later = await clone.commit({ a: '4' })
    clone.git('push', '-q', 'origin', 'main')
    assert.match(run('revert', failed).words, /^conflicts$/m)
    clone.git('push', '-q', '--force', 'origin', `${later}:${branch}`)
    assert.match(run('revert', failed).words, /^refused$/m)
    assert.is(at(branch), later, 'other commits on the branch are kept')
    clone.git('update-ref', 'refs/quorate/deployed', later)
    assert.match(run('revert', failed).words, /^none$/m, 'a failed rollback needs no revert')
  } finally {
    await close()
  }
})

test('a revert branch never adds "destroy" to a guest', async () => {
  const { clone, run, close } = await remote()
  try {
    const deployed = await clone.commit({
      'lab/guests/wiki.yaml': 'vmid: 110\r\ndestroy: "wiki" # no longer needed\r\n',
      'lab/guests/shop.yaml': '{ vmid: 120, destroy: shop }\n',
      'lab/guests/gone.yaml': 'vmid: 130\ndestroy: gone\n',
      'lab/guests/mail.yaml': 'vmid: 140\n# destroy: mail\n',
    })
    clone.git('update-ref', 'refs/quorate/deployed', deployed)
    const failed = await clone.commit({
      'lab/guests/wiki.yaml': 'vmid: 110\n',
      'lab/guests/shop.yaml': 'vmid: 121\n',
      'lab/guests/gone.yaml': 'destroy: gone\nvmid: 130\n',
      'lab/guests/mail.yaml': 'vmid: 140\n',
    })
    clone.git('push', '-q', 'origin', 'main')

    assert.is(run('revert', failed).printed, 'made')
    clone.git('fetch', '-q', 'origin', `refs/heads/quorate/revert-${failed.slice(0, 12)}`)
    assert.is(
      clone.git('diff', '--name-status', deployed, 'FETCH_HEAD'),
      'D\tlab/guests/shop.yaml\nD\tlab/guests/wiki.yaml\n',
    )
  } finally {
    await close()
  }
})

test('a new revert branch replaces the earlier ones, and a deployment deletes it unless someone has changed it', async () => {
  const { origin, clone, run, close } = await remote()
  const list = () => origin.git('-C', 'bare.git', 'branch', '--format=%(refname:short)', '--list', 'quorate/*').trim()
  const branch = (commit: string) => `quorate/revert-${commit.slice(0, 12)}`
  try {
    const good = await clone.commit({ a: '1' })
    clone.git('update-ref', 'refs/quorate/deployed', good)
    const [first, second, fix] = [
      await clone.commit({ a: '2' }),
      await clone.commit({ a: '3' }),
      await clone.commit({ b: '1' }),
    ]
    clone.git('push', '-q', 'origin', 'main')
    for (const failed of [first, second]) run('revert', failed)
    assert.is(list(), branch(second))
    assert.is(run('prune', good).status, 0)
    assert.is(list(), branch(second), 'after a rollback, main still needs the revert')
    clone.git('push', '-q', 'origin', `${second}:refs/heads/${branch(first)}`)
    assert.is(run('prune', fix).status, 0)
    assert.is(list(), branch(first), 'a person pushed this one')
    assert.is(run('revert', await clone.commit({ a: '4' })).printed, 'none', 'the commit is not on main')
    assert.is(run('head').printed, fix)
  } finally {
    await close()
  }
})

test('a runner that keeps its workspace forgets the refs that the origin lacks', async () => {
  const { clone, run, close } = await remote()
  try {
    const [first, second] = [await clone.commit({ a: '1' }), await clone.commit({ a: '2' })]
    clone.git('push', '-q', 'origin', 'main', `${first}:refs/quorate/deployed`)
    for (const name of ['deployed', 'unfinished']) clone.git('update-ref', `refs/quorate/${name}`, second)
    assert.is(run('fetch').status, 0)
    assert.is(run('show').printed, `deployed=${first}\nunfinished=`)
  } finally {
    await close()
  }
})

test('a revert branch that the origin refuses is reported, and does not fail the job', async () => {
  const { origin, clone, at, run, close } = await remote()
  try {
    clone.git('update-ref', 'refs/quorate/deployed', await clone.commit({ a: '1' }))
    const failed = await clone.commit({ a: '2' })
    clone.git('push', '-q', 'origin', 'main')
    writeFileSync(join(origin.folder, 'bare.git/hooks/pre-receive'), '#!/bin/sh\nexit 1\n', { mode: 0o755 })
    const { status, words } = run('revert', failed)
    assert.is(status, 0)
    assert.match(words, /^refused$/m)
    assert.is(at('refs/heads/quorate'), '')
  } finally {
    await close()
  }
})

test('a commit with older workflows is recorded through a marker commit, which every subcommand resolves', async () => {
  const { clone, at, run, close } = await remote()
  try {
    const old = await clone.commit({ '.github/workflows/a.yml': '1', a: '1' })
    const head = await clone.commit({ '.github/workflows/a.yml': '2', a: '2' })
    clone.git('push', '-q', 'origin', 'main')
    const moved = run('move', 'unfinished', '', old)
    assert.is(moved.status, 0)
    assert.match(moved.words, 'without `workflows` permission')
    assert.is(run('move', 'deployed', '', head).status, 0)
    for (const attempt of ['first', 'repeated']) assert.is(run('move', 'deployed', head, old).status, 0, attempt)
    assert.is(clone.git('rev-parse', `${at('refs/quorate/deployed')}^`).trim(), old)
    assert.is(run('fetch').status, 0)
    assert.is(clone.git('rev-parse', 'refs/quorate/deployed', 'refs/quorate/unfinished'), `${old}\n${old}\n`)
    assert.is.not(run('move', 'unfinished', head, '').status, 0, 'the marker is for another commit')
    assert.is(run('move', 'unfinished', old, '').status, 0)
    assert.is(run('move', 'deployed', old, head).status, 0)
    assert.equal([at('refs/quorate/deployed'), at('refs/quorate/unfinished')], [head, ''])
  } finally {
    await close()
  }
})

test('a push is retried after a server error', async () => {
  const { origin, clone, at, run, close } = await remote()
  try {
    const commit = await clone.commit({ a: '1' })
    const hook = '#!/bin/sh\nrm "$0"\necho Internal Server Error >&2\nexit 1\n'
    writeFileSync(join(origin.folder, 'bare.git/hooks/pre-receive'), hook, { mode: 0o755 })
    assert.equal([run('move', 'unfinished', '', commit).status, at('refs/quorate/unfinished')], [0, commit])
  } finally {
    await close()
  }
})

test('every job that changes hosts stops an hour before GitHub would kill it', () => {
  const limited = workflows.flatMap(({ text }) =>
    Object.entries((parse(text) as Jobs).jobs).flatMap(([name, job]) =>
      job.steps
        .filter(({ run }) => run?.includes('--apply') === true)
        .map(({ env }) => [name, job['timeout-minutes'], Number(env?.['QUORATE_TIME_LIMIT']) <= 300]),
    ),
  )
  assert.equal(
    limited,
    ['cells', 'deploy', 'restore-test', 'upkeep'].map((name) => [name, 360, true]),
  )
})

test('a missing SSH key stops the job, and the message says where the key belongs on GitHub Free', () => {
  const step = (SSH_KEY: string) => stepOf('deploy', 'Write the SSH key to a private file', 0, { SSH_KEY })
  assert.is(step('key').status, 0)
  const { status, stderr } = step('')
  assert.is.not(status, 0)
  assert.match(stderr, 'repository secret')
})

/**
 * Runs a step of deploy.yml as GitHub does, in an empty folder, with a fake quorate that records its arguments and
 * exits with `exit`.
 */
function stepOf(job: string, name: string, exit: number, env: Readonly<Record<string, string>>) {
  const deploy = parse(readFileSync(join(repositoryRoot, '.github/workflows/deploy.yml'), 'utf8')) as Jobs
  const script = deploy.jobs[job]?.steps.find((step) => step.name === name)?.run
  assert.ok(script, name)
  const cwd = createTempFolder()
  mkdirSync(join(cwd, 'node_modules/.bin'), { recursive: true })
  const quorate = `#!/bin/sh\nprintf '%s|' "$@" >>said\necho $$ >pid\necho "\${PLAN-document}"\nexit ${exit}\n`
  writeFileSync(join(cwd, 'node_modules/.bin/quorate'), quorate, { mode: 0o755 })
  const files = { GITHUB_OUTPUT: join(cwd, 'output'), GITHUB_STEP_SUMMARY: join(cwd, 'summary'), RUNNER_TEMP: cwd }
  writeFileSync(join(cwd, 'step.sh'), script)
  const { status, stdout, stderr, pid } = spawnSync('bash', ['-e', 'step.sh'], {
    cwd,
    encoding: 'utf8',
    env: { PATH: process.env['PATH'], ...files, ...env },
  })
  const read = (file: string) => (existsSync(join(cwd, file)) ? readFileSync(join(cwd, file), 'utf8') : null)
  return {
    status,
    stdout,
    stderr,
    isSignalled: read('pid') === `${pid}\n`,
    said: read('said'),
    output: read('output'),
    outcome: read('outcome.json'),
    owned: read('owned'),
  }
}

const noInputs = { AT: '', ADOPT: '', OVERRIDE: '', WITHOUT: '' }

test("the Deploy step saves the outcome even on failure, and quorate gets the step's signals", () => {
  for (const exit of [0, 3, 4]) {
    const { status, said, outcome, isSignalled } = stepOf('deploy', 'Deploy', exit, noInputs)
    assert.equal([status, outcome, isSignalled], [exit, 'document\n', true])
    assert.match(
      said ?? '',
      /^deploy\|--apply\|--identity\|[^|]+\/identity\|--json\|--artifacts\|[^|]+\/outcome\.json\|$/,
    )
  }
  const applying = workflows.flatMap(({ text }) =>
    Object.values((parse(text) as Jobs).jobs).flatMap(({ steps }) =>
      steps.filter(({ run }) => run?.includes('--apply')),
    ),
  )
  assert.is(applying.length, 4)
  for (const { run = '' } of applying) assert.match(run, /^exec node_modules\/\.bin\/quorate /m)
})

test('the inputs reach quorate as values, and never as options or shell code', () => {
  const inputs = {
    AT: '$(touch owned); touch owned',
    ADOPT: 'abcdef0',
    OVERRIDE: 'n1:/etc/a,b\n* $(>owned)',
    WITHOUT: 'n2,n3 --accept-loss all\n-h',
  }
  const { said, owned } = stepOf('deploy', 'Deploy', 0, inputs)
  assert.equal(said?.split('|').slice(2, -6), [
    '--at',
    inputs.AT,
    '--adopt',
    ...['n1:/etc/a,b', '*', '$(>owned)'].map((value) => `--override=${value}`),
    ...['n2', 'n3', '--accept-loss', 'all', '-h'].map((value) => `--without=${value}`),
  ])
  assert.is(owned, null)
})

test('the job that reaches the hosts refuses another branch before it checks anything out', () => {
  const { jobs } = parse(readFileSync(join(repositoryRoot, '.github/workflows/deploy.yml'), 'utf8')) as Jobs
  const { name = '', if: condition } = jobs['deploy']?.steps[0] ?? {}
  assert.is(condition, "github.ref != 'refs/heads/main'")
  const { status, stdout } = stepOf('deploy', name, 0, {})
  assert.is(status, 1)
  assert.match(stdout, 'enter the branch in "at"')
  // The cells are the only earlier jobs, and any input skips them.
  assert.equal([jobs['deploy']?.needs, jobs['cells']?.needs, jobs['plan']?.needs], ['cells', 'plan', undefined])
  assert.match(
    jobs['plan']?.if ?? '',
    "github.ref == 'refs/heads/main' && !(inputs.at || inputs.adopt || inputs.override || inputs.without)",
  )
})

const cellsTitle = 'cells are spread over at most 200 jobs, and their names are passed as literal arguments'
const cellsNamed = async () => {
  const repository = await createTemporaryRepository()
  const env = { GIT_DIR: join(repository.folder, '.git') }
  const listed = (cells: readonly string[]) => {
    const plan = { cells: Object.fromEntries(cells.map((name) => [name, [name]])) }
    const { output } = stepOf('plan', 'List the cells', 0, { ...env, PLAN: JSON.stringify(plan) })
    return JSON.parse(/^cells=(.*)$/m.exec(output ?? '')?.[1] ?? 'null') as readonly string[] | null
  }
  const names = Array.from({ length: 600 }, (_, index) => `n${String(index).padStart(3, '0')}`)
  assert.is(listed(names), null, 'the first deployment goes to all hosts')
  repository.git('update-ref', 'refs/quorate/deployed', await repository.commit({ a: '1' }))
  assert.equal(listed(names.slice(0, 1)), [], 'a single cell needs no job of its own')
  assert.equal(listed(names.slice(0, 3)), ['n000', 'n001', 'n002'])
  const many = listed(names) ?? []
  assert.is(many.length, 200)
  assert.equal(
    many.flatMap((each) => each.split(' ')),
    names,
  )
  const { said, owned } = stepOf('cells', 'Deploy these cells', 0, { CELLS: 'n1 $(touch owned) n2' })
  await repository.remove()
  assert.match(said ?? '', 'deploy|--apply|--cells|n1|$(touch|owned)|n2|--identity|')
  assert.is(owned, null)
}
// GitHub's runners have jq installed.
if (spawnSync('jq', ['--version']).status === 0) test(cellsTitle, cellsNamed)
else test.skip(`${cellsTitle} (skipped: jq not installed)`, cellsNamed)

test('the commit to deploy is resolved first, and an invalid input stops the job', async () => {
  const repository = await createTemporaryRepository()
  try {
    const [older, commit] = [await repository.commit({ a: '1' }), await repository.commit({ a: '2' })]
    repository.git('update-ref', 'refs/remotes/origin/feature', older)
    const check = (inputs: Partial<typeof noInputs>) =>
      stepOf('deploy', 'Check the inputs', 0, { GIT_DIR: join(repository.folder, '.git'), ...noInputs, ...inputs })
    const right = [
      {},
      { AT: 'main' },
      { AT: commit.slice(0, 7), ADOPT: commit },
      { ADOPT: commit.slice(0, 7), OVERRIDE: 'n1:/etc/a  n-2:/etc/b@c.d', WITHOUT: 'n3, n4 n5' },
      { OVERRIDE: 'Tower:/etc/a', WITHOUT: 'Tower 1st' },
    ]
    for (const inputs of right) assert.is(check(inputs).output, `commit=${commit}\n`)
    assert.is(check({ AT: 'feature', ADOPT: older }).output, `commit=${older}\n`)
    const wrong = [
      ...['--help', '$(touch owned)', 'nobody', ':/', '^main'].map((AT) => ({ AT })),
      ...[older, 'main', 'true', '*', commit.slice(0, 3), `${commit}\n`].map((ADOPT) => ({ ADOPT })),
      { AT: older, ADOPT: commit },
      ...['/etc/a', 'n1:/a --adopt', 'n1:/a\n-h'].map((OVERRIDE) => ({ OVERRIDE })),
      ...['x --accept-loss all', '-h', 'n1\n-h', 'n*'].map((WITHOUT) => ({ WITHOUT })),
    ]
    for (const inputs of wrong) {
      const { status, output, owned } = check(inputs)
      assert.equal([status, output, owned], [1, 'invalid=true\n', null], JSON.stringify(inputs))
    }
    assert.match(check({ ADOPT: older }).stdout, `would deploy ${commit.slice(0, 7)}`)
  } finally {
    await repository.remove()
  }
})

test('the VPN is up for one job only, and its key is in a private file that is removed afterwards', () => {
  const bin = createTempFolder()
  const temporary = createTempFolder()
  const log = join(bin, 'log')
  writeFileSync(join(bin, 'sudo'), '#!/bin/sh\nexec "$@"\n', { mode: 0o755 })
  const said = `#!/bin/sh\nprintf '%s ' "$@" "$(stat -c %a "$2")" "$(cat "$2")" >>${log}\n`
  writeFileSync(join(bin, 'wg-quick'), said, { mode: 0o755 })
  const vpn = (way: string, wireguard: string) =>
    spawnSync('bash', [join(repositoryRoot, '.github/actions/vpn.sh'), way], {
      env: { PATH: `${bin}:${process.env['PATH']}`, RUNNER_TEMP: temporary, WIREGUARD: wireguard },
      encoding: 'utf8',
    })
  assert.is(vpn('up', '').status, 0)
  assert.is(vpn('down', '').status, 0)
  assert.not.ok(existsSync(log), 'without a configuration nothing is done')
  const up = vpn('up', 'PrivateKey = poison')
  assert.is(up.status, 0, up.stderr)
  const file = join(temporary, 'vpn/quorate.conf')
  assert.is(readFileSync(log, 'utf8'), `up ${file} 600 PrivateKey = poison `)
  assert.not.match(up.stdout + up.stderr, 'poison')
  assert.is(vpn('down', '').status, 0)
  assert.match(readFileSync(log, 'utf8'), `down ${file}`)
  assert.not.ok(existsSync(file))
  const profile = ['[Interface]', 'DNS = 192.168.1.11, my-lab.internal', ' dns=10.0.0.1\r', 'Endpoint = dns.example:1']
  assert.is(vpn('up', profile.join('\n')).status, 0)
  assert.is(readFileSync(file, 'utf8'), '[Interface]\nEndpoint = dns.example:1\n', 'DNS lines are left out')
  writeFileSync(join(bin, 'wg-quick'), '#!/bin/sh\nexit 7\n', { mode: 0o755 })
  assert.is(vpn('down', '').status, 7, 'a failed disconnect fails the step')
  assert.not.ok(existsSync(file), 'the key is removed anyway')
  assert.is(vpn('up', 'PrivateKey = poison').status, 7)
  assert.is(vpn('down', '').status, 0, 'down does nothing after a failed up')
  assert.not.ok(existsSync(file))
})

test('an outcome that contains a secret is deleted before any later step reads it', () => {
  const text = readFileSync(join(repositoryRoot, '.github/workflows/deploy.yml'), 'utf8')
  const steps = (parse(text) as { jobs: { deploy: { steps: readonly LeakStep[] } } }).jobs.deploy.steps
  const [deploys, withholds] = ['Deploy', 'Delete the outcome if it contains a secret'].map((name) =>
    steps.findIndex((step) => step.name === name),
  ) as [number, number]
  assert.is(steps[withholds]?.if, "always() && steps.deploy.outputs.leak == 'true'")
  const readers = steps.flatMap((step, index) =>
    index >= deploys && JSON.stringify(step).includes('outcome.json') ? [index] : [],
  )
  assert.equal(readers.slice(0, 2), [deploys, withholds])
  assert.ok(readers.length > 2)
  const temporary = createTempFolder()
  writeFileSync(join(temporary, 'outcome.json'), 'poison')
  spawnSync('bash', ['-e', '-c', steps[withholds]?.run ?? ''], { env: { ...process.env, RUNNER_TEMP: temporary } })
  assert.not.ok(existsSync(join(temporary, 'outcome.json')))
})

interface LeakStep {
  readonly name?: string
  readonly if?: string
  readonly run?: string
}

test('the git credential helper returns the GitHub token', () => {
  const helper =
    /^helper='(.*)'$/m.exec(readFileSync(join(repositoryRoot, '.github/actions/deployed.sh'), 'utf8'))?.[1] ?? ''
  const { stdout } = spawnSync(
    'git',
    ['-c', 'credential.helper=', '-c', `credential.helper=${helper}`, 'credential', 'fill'],
    {
      env: {
        PATH: process.env['PATH'],
        HOME: createTempFolder(),
        GH_TOKEN: 'poison',
        GIT_CONFIG_NOSYSTEM: '1',
        GIT_TERMINAL_PROMPT: '0',
      },
      input: 'protocol=https\nhost=github.com\n\n',
      encoding: 'utf8',
    },
  )
  assert.match(stdout, 'username=x-access-token\npassword=poison\n')
})

test('every script and local action that a workflow uses exists', () => {
  const named = workflows.flatMap(({ text }) => text.match(/\.(?:github\/actions|ci)\/[a-z.-]+/g) ?? [])
  assert.ok(named.length > 0)
  assert.equal(
    named.filter((path) => !existsSync(join(repositoryRoot, path))),
    [],
  )
})

test('every workflow gets Node.js 26 from the setup action', () => {
  const choosing = [...workflows, ...actions].filter(({ text }) => /setup-node|node-version/.test(text))
  assert.equal(
    choosing.map(({ text }) => text.match(/node-version.*/g)),
    [["node-version: '26'"]],
  )
})

test('the container images of CI and of the manual have a Node.js that the launcher accepts', () => {
  const read = (path: string) => readFileSync(join(repositoryRoot, path), 'utf8')
  const required = Number(JSON.parse(read('package.json')).engines.node.replace('>=', ''))
  for (const path of ['.github/workflows/ci.yml', '.github/workflows/nightly.yml', 'docs/operate/other-ci.md']) {
    const majors = Array.from(read(path).matchAll(/image: node:(\d+)/g), ([, major]) => Number(major))
    assert.ok(majors.length > 0 && majors.every((major) => major >= required), `${path} has ${majors.join(', ')}`)
  }
})

test('CI runs the quick mode and every part of test:rest', () => {
  const { jobs } = parse(readFileSync(join(repositoryRoot, '.github/workflows/ci.yml'), 'utf8')) as {
    jobs: { debian: { strategy: { matrix: { mode: string[] } } } }
  }
  const [first, ...parts] = jobs.debian.strategy.matrix.mode
  assert.ok(parts.length > 1)
  assert.equal([first, ...parts], ['quick', ...parts.map((_, index) => `rest ${index + 1}/${parts.length}`)])
})

test.run()
