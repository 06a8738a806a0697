/** Deploys to simulated hosts, and compares what the text and the JSON say about each operation with its effect there. */
import { existsSync, renameSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { killedRun } from '../../../scripts/lib/deploy/operation-kinds/killed-run.ts'
import type { DeployOutcome, OperationOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { DeployRequest } from '../../../scripts/lib/engine/request.ts'
import { operationId, type Operation } from '../../../scripts/lib/hosts/operations/operation.ts'
import { formatDeploymentOutcome, hasChangedAnything } from '../../../scripts/lib/review/text/outcome-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import type { TestBench } from '../../deployment/bench.ts'
import { differingPaths, fullInventory, type FileInventory } from '../../deployment/host-inventory.ts'
import { listHosts, observations } from './observations.ts'

export interface Deployment {
  /** Has a folder for each host. */
  readonly root: string
  run(apply: boolean): Promise<DeployOutcome>
}

export function onBench(bench: TestBench, target: LabRendering, more: Partial<DeployRequest> = {}): Deployment {
  // The tests' listeners change the hosts, so they are not for the dry run.
  const run = (apply: boolean) => bench.deployOnce(target, { ...more, apply, ...(!apply && { report: () => {} }) })
  const node = Object.values(target.hosts).find(({ kind }) => kind === 'node')!
  return { root: dirname(bench.lab.folder(node.host)), run }
}

/** By operation ID. The other operations of the run are checked too, whatever their outcome. */
type ExpectedOutcomes = Readonly<Record<string, OperationOutcome['outcome']>>

/** Runs a dry run, the deployment and, unless that leaves something undone, a second one. Returns the deployment's outcome. */
export async function checkReports(
  deployment: Deployment,
  expected: ExpectedOutcomes,
  exit: DeployOutcome['exit'] = 0,
): Promise<DeployOutcome> {
  await checkDryRun(deployment)

  const { outcome, effects } = await observeOperations(deployment)
  const { operations = [] } = outcome
  const text = formatDeploymentOutcome(outcome, true)
  assert.is(outcome.exit, exit, text)
  assertContract('outcome', outcome)

  for (const operation of operations) compareWithEffect(operation, effects.get(operation.id))
  compareText(outcome, text, effects)
  const outcomes = Object.fromEntries(operations.map((operation) => [operation.id, operation.outcome]))
  const unreported = [...effects.keys()].filter((id) => !(id in outcomes))
  assert.equal(unreported, [])
  assert.equal(outcomes, { ...outcomes, ...expected })

  if (exit === 0 && !Object.values(expected).includes('failed')) await checkSecondRun(deployment)
  return outcome
}

/** Includes what the simulation keeps of guests, their disks and their backups. */
function takeInventory(root: string): FileInventory {
  const folders = listHosts(root).flatMap((host) =>
    ['', 'run/guests', 'run/volumes', 'run/backups', 'run/sim/dpkg'].map((path) => join(root, host, path)),
  )
  const entries = folders
    .filter(existsSync)
    .flatMap((folder) => [...fullInventory(folder)].map(([path, state]) => [join(folder, path), state] as const))
  // The test double of pmxcfs rewrites these files when it is asked.
  return new Map(entries.filter(([path]) => !/\/pve-cluster\/lock$|\/\.vmlist$/.test(path)))
}

async function runWithoutChange({ root, run }: Deployment, apply: boolean): Promise<DeployOutcome> {
  const before = takeInventory(root)
  const outcome = await run(apply)
  assert.is(outcome.exit, 0, formatDeploymentOutcome(outcome, apply))
  assert.equal(
    differingPaths(before, takeInventory(root)),
    [],
    `the ${apply ? 'second' : 'dry'} run has changed the hosts`,
  )
  return outcome
}

async function checkDryRun(deployment: Deployment): Promise<void> {
  const dryRun = await runWithoutChange(deployment, false)
  const text = formatDeploymentOutcome(dryRun, false)
  for (const { id, subject, title, routine, outcome, result } of dryRun.operations ?? []) {
    assert.equal([id, outcome, result], [id, 'not-started', undefined])
    if (routine !== true) assert.ok(text.includes(`${subject}: ${title}`), `${id} is missing in:\n${text}`)
  }
  assert.not(hasChangedAnything(dryRun), text)
}

async function checkSecondRun(deployment: Deployment): Promise<void> {
  const again = await runWithoutChange(deployment, true)
  assert.equal([again.operations, again.steps, again.destroyed], [undefined, [], undefined])
  assert.not(hasChangedAnything(again), formatDeploymentOutcome(again, true))
}

interface Effect {
  readonly added: readonly string[]
  readonly removed: readonly string[]
  readonly kept: readonly string[]
  /** The words that the plan had for its success. */
  readonly plannedResult: string
}

/**
 * Looks at the hosts right before and after each operation, because a later one may undo its effect or have the same.
 * Every run first asks `killedRun` for operations, which gives access to the run's runner.
 */
async function observeOperations({ root, run }: Deployment) {
  const effects = new Map<string, Effect>()
  const observed = <Context>(operation: Operation<Context>): Operation<Context> => ({
    ...operation,
    async run(context, passPointOfNoReturn) {
      const observe = () => observations[operation.kind]?.observe(root, operation.subject) ?? []
      const before = observe()
      try {
        return await operation.run(context, passPointOfNoReturn)
      } finally {
        const after = observe()
        effects.set(operationId(operation), {
          added: after.filter((value) => !before.includes(value)),
          removed: before.filter((value) => !after.includes(value)),
          kept: before.filter((value) => after.includes(value)),
          plannedResult: operation.done,
        })
      }
    },
  })

  const original = { ...killedRun }
  const watched = new Set<unknown>()
  killedRun.resume = (input) => {
    const runner = input.run.progress.operations
    const unwatched = { ...runner }
    if (!watched.has(runner)) runner.run = (operations, context) => unwatched.run(operations.map(observed), context)
    watched.add(runner)
    return original.resume!(input)
  }
  try {
    return { outcome: await run(true), effects }
  } finally {
    Object.assign(killedRun, original)
  }
}

/** `effect` is undefined if the operation has not run. */
function compareWithEffect({ id, kind, subject, outcome, result }: OperationOutcome, effect: Effect | undefined): void {
  const observation = observations[kind]
  assert.ok(observation, `observations.ts has no row for ${kind}`)
  const note = `${id} is reported as ${result ?? outcome}, and its effect is ${JSON.stringify(effect)?.slice(0, 1500)}`
  assert.is(result !== undefined, outcome === 'done', note)
  if (effect === undefined) return assert.ok(outcome === 'not-started' || outcome === 'nothing-to-do', note)
  // A failure may come at any point.
  if (outcome === 'failed') return

  const hasChanged = effect.added.length + effect.removed.length > 0
  if (observation.isQuery === true) assert.equal([outcome, hasChanged], ['done', false], note)
  else assert.is(outcome, hasChanged ? 'done' : 'nothing-to-do', note)

  if (observation.names === undefined || result === undefined) return
  const words = result.split(/[\s,;/]+/)
  const isNamed = (value: string) => words.includes(value)
  const changed = effect[observation.names]
  assert.ok(changed.length > 0 && changed.every((value) => value === subject || isNamed(value)), note)
  assert.not(effect.kept.some(isNamed), note)
}

function compareText(outcome: DeployOutcome, text: string, effects: ReadonlyMap<string, Effect>): void {
  const { operations = [] } = outcome
  const results = operations.flatMap(({ result }) => result ?? [])
  const hasLine = (subject: string, words: string) =>
    text.split('\n').some((line) => line.startsWith(`  ${subject} `) && line.includes(words))

  for (const { id, subject, hosts = [subject], routine, result, outcome: status } of operations) {
    const note = `${id} is ${status}, and the text is:\n${text}`
    const planned = effects.get(id)?.plannedResult
    if (result === undefined && planned !== undefined && !results.some((each) => each.includes(planned)))
      assert.not(
        hosts.some((host) => hasLine(host, `  ${planned}`) || hasLine(host, `; ${planned}`)),
        note,
      )
    if (routine === true) continue

    if (status === 'failed')
      assert.ok(
        hosts.every((host) => hasLine(host, 'not ')),
        note,
      )
    if (result !== undefined)
      assert.ok(hasChangedAnything(outcome) && hosts.every((host) => hasLine(host, result)), note)
  }
}

/** Runs `script` before the test double of a program, on every host. `$QUORATE_ROOT` is the host's folder. */
export function wrapProgram({ root }: Pick<Deployment, 'root'>, name: string, script: string): void {
  const path = join(root, '.lab/bin', name)
  if (!existsSync(`${path}-wrapped`)) renameSync(path, `${path}-wrapped`)
  writeFileSync(path, `#!/bin/sh\n${script}\nexec "${path}-wrapped" "$@"\n`, { mode: 0o755 })
}
