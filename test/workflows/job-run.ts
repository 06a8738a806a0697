/**
 * Runs the scripts of a workflow job on this machine, as a GitHub runner does. Of the actions that the job uses, only
 * download-artifact is simulated.
 */
import { spawn } from 'node:child_process'
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parse } from 'yaml'

interface Step {
  readonly id?: string
  readonly if?: string
  readonly run?: string
  readonly uses?: string
  readonly with?: Readonly<Record<string, string | boolean>>
  readonly env?: Readonly<Record<string, string>>
}

interface Job {
  readonly env?: Readonly<Record<string, string>>
  readonly steps: readonly Step[]
}

export interface JobRun {
  /** True if no script failed. */
  readonly ok: boolean
  /** Standard output and standard error of all scripts. */
  readonly log: string
  readonly summary: string
  /** The raw content of GITHUB_OUTPUT. */
  readonly outputs: string
}

/**
 * `checkout` is the checked-out revision that contains the workflow, `temp` is RUNNER_TEMP, and `env` has the other
 * variables that GitHub would set. Only a few trusted expressions are supported, so an expression
 * that inserts untrusted text fails here.
 */
export async function runJob(
  workflow: string,
  name: string,
  surroundings: {
    readonly checkout: string
    readonly temp: string
    readonly token: string
    /** The base commit, if a merge queue started the run. */
    readonly queueBase?: string
    readonly env: Readonly<Record<string, string>>
    /** The repository's variables. */
    readonly vars?: Readonly<Record<string, string>>
    /** The folder of each artifact, by "RUN-ID/NAME". */
    readonly artifacts?: ReadonlyMap<string, string>
  },
): Promise<JobRun> {
  const { checkout, temp, token, env, vars = {}, artifacts, queueBase = 'HEAD^1' } = surroundings
  const text = await readFile(join(checkout, '.github/workflows', `${workflow}.yml`), 'utf8')
  const job = (parse(text) as { jobs: Readonly<Record<string, Job>> }).jobs[name]
  if (job === undefined) throw new Error(`${workflow}.yml has no job ${name}`)
  await mkdir(temp, { recursive: true })
  const files = { GITHUB_OUTPUT: join(temp, '.outputs'), GITHUB_STEP_SUMMARY: join(temp, '.summary') }
  for (const file of Object.values(files)) await writeFile(file, '')
  const expressions: Record<string, string> = {
    ...Object.fromEntries(Object.entries(vars).map(([key, value]) => [`vars.${key}`, value])),
    'github.token': token,
    'runner.temp': temp,
    "github.event.merge_group.base_sha || 'HEAD^1'": queueBase,
  }
  const expandAll = (texts: Step['with'] = {}) =>
    Object.fromEntries(
      Object.entries(texts).map(([key, value]) => [key, expandExpressions(String(value), expressions)]),
    )
  let ok = true
  let log = ''
  for (const step of job.steps) {
    if (!/always\(\)|cancelled\(\)/.test(step.if ?? '') && !(ok && isConditionMet(step.if, expressions))) continue
    if (step.uses?.startsWith('actions/download-artifact@') === true) {
      const { path = '', pattern, 'run-id': id } = expandAll(step.with)
      const folder = artifacts?.get(`${id}/${pattern}`)
      if (folder !== undefined) await cp(folder, path, { recursive: true })
    }
    if (step.run === undefined) continue
    const script = join(temp, '.script.sh')
    await writeFile(script, step.run)
    const stepEnv = { ...runnerEnv(temp), ...files, ...env, ...expandAll(job.env), ...expandAll(step.env) }
    const { exit, words } = await runScript(script, checkout, stepEnv)
    log += words
    ok &&= exit === 0
    const outputs = (await readFile(files.GITHUB_OUTPUT, 'utf8')).matchAll(/^(\w+)<<(\S+)\n([^]*?)\n\2$/gm)
    for (const [, key, , value = ''] of outputs) expressions[`steps.${step.id}.outputs.${key}`] = value
  }
  const read = async (file: string) => readFile(file, 'utf8')
  return { ok, log, summary: await read(files.GITHUB_STEP_SUMMARY), outputs: await read(files.GITHUB_OUTPUT) }
}

function runnerEnv(temp: string): Readonly<Record<string, string>> {
  const { PATH = '' } = process.env
  return { PATH, HOME: temp, CI: 'true', GITHUB_ACTIONS: 'true', GIT_CONFIG_NOSYSTEM: '1', RUNNER_TEMP: temp }
}

/** Supports only comparisons of the form A != 'B', joined with &&. */
function isConditionMet(condition: string | undefined, expressions: Readonly<Record<string, string>>): boolean {
  return (condition?.split(' && ') ?? []).every((comparison) => {
    const [, name, value] = /^(\S+) != '(.*)'$/.exec(comparison) ?? []
    if (name === undefined) throw new Error(`the condition ${comparison} is not supported`)
    return expandExpressions(`\${{ ${name} }}`, expressions) !== value
  })
}

function expandExpressions(text: string, expressions: Readonly<Record<string, string>>): string {
  return text.replaceAll(/\$\{\{\s*(.*?)\s*\}\}/g, (_, expression: string) => {
    const value = expressions[expression] ?? (expression.startsWith('vars.') ? '' : undefined)
    if (value === undefined) throw new Error(`the expression \${{ ${expression} }} is not supported`)
    return value
  })
}

/**
 * Runs the script as a runner does without "shell:". It is asynchronous, because the script may send requests to the
 * test process.
 */
async function runScript(script: string, cwd: string, env: Readonly<Record<string, string>>) {
  const child = spawn('bash', ['-e', script], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] })
  let words = ''
  child.stdout.on('data', (chunk: Buffer) => (words += chunk.toString()))
  child.stderr.on('data', (chunk: Buffer) => (words += chunk.toString()))
  const exit = await new Promise<number | null>((resolve) => child.once('close', resolve))
  return { exit, words }
}
