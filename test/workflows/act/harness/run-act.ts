/** Runs one workflow under nektos act, with test doubles for the actions that it uses. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { stringify } from 'yaml'
import { withTempFolder } from '../../../tools/folders.ts'

/** The parts of a workflow file that the tests read or change. */
export interface Workflow {
  readonly name: string
  readonly on: {
    readonly pull_request?: { readonly 'paths-ignore'?: readonly string[] } | null
    readonly workflow_run?: { readonly workflows: readonly string[] }
    readonly workflow_dispatch?: { readonly inputs?: object } | null
    readonly schedule?: readonly { readonly cron: string }[]
  }
  readonly jobs: Readonly<Record<string, Job>>
}

interface Job {
  readonly 'runs-on': string
  readonly strategy?: object
  readonly steps: readonly object[]
}

export interface ActRequest {
  readonly workflow: Workflow
  /** Every "actions/NAME@COMMIT" that the jobs may use. */
  readonly actions: readonly string[]
  readonly eventName: string
  readonly event: object
  readonly env: Readonly<Record<string, string>>
  readonly variables: Readonly<Record<string, string>>
  readonly secrets: Readonly<Record<string, string>>
  readonly home: string
  /** Without minutes, GitHub fails each job on its own runners before the first step. */
  readonly hasMinutes: boolean
}

export interface ActResult {
  readonly conclusion: 'success' | 'failure' | 'skipped'
  /** The result of each job that was not skipped. */
  readonly jobs: Readonly<Record<string, string>>
  /** What the steps printed, and which of them failed. Each line starts with its job. */
  readonly log: string
  readonly summary: string
}

interface LogEntry {
  readonly msg: string
  readonly level?: string
  readonly jobID?: string
  readonly jobResult?: string
  readonly stepResult?: string
  readonly raw_output?: boolean
  /** The line of a workflow command, such as "::error::…". */
  readonly raw?: string
  readonly command?: string
  readonly content?: string
}

export const ownRunnerLabel = 'lab-runner'

export function runAct(request: ActRequest): Promise<ActResult> {
  const { eventName, event, env, variables, secrets, actions, home } = request
  return withTempFolder(async (folder) => {
    const workspace = join(folder, 'workspace')
    mkdirSync(workspace)
    writeFileSync(join(folder, 'workflow.yml'), stringify(adaptWorkflow(request), { lineWidth: 0 }))
    writeFileSync(join(folder, 'event.json'), JSON.stringify(event))
    const repeat = (option: string, values: readonly string[]) => values.flatMap((value) => [option, value])
    const assignments = (values: object) => Object.entries(values).map(([name, value]) => `${name}=${value}`)
    const args = [
      [eventName, '--workflows', join(folder, 'workflow.yml'), '--eventpath', join(folder, 'event.json'), '--json'],
      ['--container-daemon-socket', '-', '--no-cache-server', '--no-skip-checkout', '--action-offline-mode'],
      ['--action-cache-path', join(folder, 'jobs')],
      repeat('--platform', ['ubuntu-24.04=-self-hosted', `${ownRunnerLabel}=-self-hosted`]),
      repeat('--local-repository', actions.map(mapToDouble)),
      repeat('--env', assignments(env)),
      repeat('--var', assignments(variables)),
      // Jobs inherit the environment of act, so a secret in it would reach the jobs that must not have it.
      repeat('--secret', assignments(secrets)),
    ]
    const child = spawn('act', args.flat(), {
      cwd: workspace,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: {
        PATH: [join(import.meta.dirname, 'bin'), dirname(process.execPath), process.env['PATH']].join(':'),
        HOME: home,
        GIT_CONFIG_NOSYSTEM: '1',
        ACT_DISABLE_VERSION_CHECK: '1',
        DOCKER_HOST: `unix://${folder}/no-docker.sock`,
      },
    })
    const entries: LogEntry[] = []
    for (const input of [child.stdout, child.stderr])
      createInterface({ input }).on('line', (line) =>
        entries.push(line.startsWith('{') ? (JSON.parse(line) as LogEntry) : { msg: line, level: 'error' }),
      )
    const [exit] = (await once(child, 'close')) as [number | null]
    return readResult(entries, exit)
  })
}

function mapToDouble(action: string): string {
  return `${action}=${join(import.meta.dirname, 'actions', action.replaceAll(/^actions\/|@.*/g, ''))}`
}

/** act has no queues and rejects "queue: max". It also evaluates the matrix of a job that is skipped. */
function adaptWorkflow({ workflow, hasMinutes, variables }: ActRequest): object {
  const jobs = Object.entries(workflow.jobs).map(([name, job]) => {
    const isOwnRunner = job['runs-on'].includes('QUORATE_RUNNER') && variables['QUORATE_RUNNER'] === ownRunnerLabel
    const steps = hasMinutes || isOwnRunner ? job.steps : [{ name: 'Wait for a runner', run: 'exit 1' }]
    return [name, { ...job, strategy: undefined, steps }] as const
  })
  return { ...workflow, concurrency: undefined, jobs: Object.fromEntries(jobs) }
}

/** Throws if act failed although no job did, for example because it rejected the workflow. */
function readResult(entries: readonly LogEntry[], exit: number | null): ActResult {
  const results = entries.flatMap(({ jobID = '', jobResult }) => (jobResult === undefined ? [] : [[jobID, jobResult]]))
  const jobs = Object.fromEntries(results) as ActResult['jobs']
  const log = entries
    .filter(
      (entry) =>
        entry.raw_output === true ||
        entry.raw !== undefined ||
        entry.level === 'error' ||
        entry.stepResult === 'failure',
    )
    .map(({ jobID = 'act', msg, raw = msg }) => `${jobID}: ${raw.trimEnd()}\n`)
    .join('')
  const hasFailed = Object.values(jobs).includes('failure')
  if (exit !== 0 && !hasFailed) throw new Error(`act exited with ${exit}:\n${log}`)
  const summary = entries.map(({ command, content = '' }) => (command === 'summary' ? content : '')).join('')
  return { conclusion: hasFailed ? 'failure' : results.length === 0 ? 'skipped' : 'success', jobs, log, summary }
}
