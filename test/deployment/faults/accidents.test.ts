/**
 * Injects accidents at random moments of a step: a host loses power or runs out of memory or disk space, the network or
 * the deployer fails, something is slow, or a user saves a file. Afterwards every file must be entirely old or entirely
 * new and known to `status`, no manual edit may be lost, and the next deployment must complete.
 *
 * A failure prints the seed of its accident. To run one seed or a range of seeds:
 *
 * QUORATE_SEED=123 npm run -s test:unit -- deployment/faults/accidents
 * QUORATE_SEED=100-199 npm run -s test:unit -- deployment/faults/accidents
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { env } from 'node:process'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { mapConcurrently } from '../../../scripts/lib/map-concurrently.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { seededDice } from '../../rollout/simulator/dice.ts'
import {
  randomAccident,
  accidentKinds,
  accidentPhases,
  deployWithAccident,
  type Accident,
  type AccidentResult,
  type AccidentKind,
  type AccidentPhase,
} from './accident.ts'
import { interceptMessages } from '../intercept-messages.ts'
import { findLeftovers, waitForLeasesAndTimers } from '../host-inventory.ts'
import { renderSmallLab } from '../labs/small-lab.ts'
import { installTripwires, armTripwire } from './tripwire.ts'
import {
  watchedHosts,
  testLeaseSeconds,
  otherLabVersion,
  watchedLabVersions,
  startWatchedLab,
  type WatchedLabVersion,
  type WatchedLab,
} from '../labs/watched-lab.ts'
import { useAndClose } from '../../tools/closing.ts'

const runs = 500
const concurrency = 3
const pace = 100
const all = Object.keys(accidentPhases) as readonly AccidentPhase[]

type Programs = Readonly<Record<AccidentPhase, number>>

test('a fault at a random moment of a step loses nothing, and the next deployment succeeds', async () => {
  const wanted = env['QUORATE_SEED']
  const [first = 0, last] = (wanted ?? `0-${runs - 1}`).split('-').map(Number)
  const chosen = upTo(first, last)
  const seeds = chosen.values()
  const met = new Map<AccidentPhase | AccidentKind, number>()
  const violations: string[] = []
  await mapConcurrently(Array.from({ length: Math.min(concurrency, chosen.length) }), async () => {
    let lab = await startLab()
    try {
      const programs = await countProgramsPerPhase(lab)
      for (const seed of seeds) {
        const { accident, happened, found } = await runCase(lab, seed, programs)
        if (happened.wasInjected)
          for (const key of [accident.phase, accident.kind]) met.set(key, (met.get(key) ?? 0) + 1)
        if (found.length === 0) continue
        violations.push(`QUORATE_SEED=${seed}, ${describeAccident(accident)}: ${found.join('; ')}`)
        // Start a new lab, because later failures in this one might only be consequences of this failure.
        await lab.close()
        lab = await startLab()
      }
    } finally {
      await lab.close()
    }
  })
  const counts = all.map((phase) => `${met.get(phase) ?? 0} while it was ${accidentPhases[phase]}`)
  process.stdout.write(`${chosen.length} accidents in a step: ${counts.join(', ')}; ${violations.length} violations\n`)
  assert.equal(violations, [])
  if (wanted !== undefined) return
  for (const key of [...all, ...accidentKinds])
    assert.ok((met.get(key) ?? 0) >= 20, `${key}: only ${met.get(key) ?? 0}`)
})

test('the check for lost edits detects a host script that misses a last-moment manual edit', () =>
  useAndClose(startLab({ sha256sum: 'case "$*" in *--check*) exit 0 ;; esac' }), async (lab) => {
    const programs = await countProgramsPerPhase(lab)
    for (let seed = 0; seed < 40; seed += 1) {
      const { found } = await runCase(lab, seed, programs, 'activate', ['edit'])
      if (found.some((what) => what.includes('is lost'))) return
    }
    assert.unreachable('40 edits, and none was missed')
  }))

function upTo(first: number, last = first): readonly number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index)
}

/** `faults` replaces the behavior of the named programs, for tests that need a specific fault. */
async function startLab(faults: Readonly<Record<string, string>> = {}): Promise<WatchedLab> {
  const lab = await startWatchedLab(pace)
  installTripwires(lab.bench.lab, 'n1', faults)
  return lab
}

/** The maximum number of programs that each phase starts on a host. */
async function countProgramsPerPhase(lab: WatchedLab): Promise<Programs> {
  const counted: Partial<Record<string, number>> = {}
  const connect = interceptMessages(lab.bench.connect, async ({ host, verb }, send) => {
    const wire = armTripwire(lab.bench.lab.folder(host), 10_000)
    try {
      return await send()
    } finally {
      counted[verb] = Math.max(counted[verb] ?? 0, wire.passed())
      wire.release()
    }
  })
  const old = lab.versionOf('n1') as WatchedLabVersion
  const more = { connect, clock: lab.clock, leaseSeconds: testLeaseSeconds }
  assert.is((await lab.bench.deploy(failing(otherLabVersion(old)), more)).exit, 3)
  assert.is((await lab.bench.deploy(watchedLabVersions[otherLabVersion(old)], more)).exit, 0)
  return Object.fromEntries(all.map((phase) => [phase, counted[phase] ?? 0])) as unknown as Programs
}

/** The files of this lab version, with a probe that fails. */
function failing(side: WatchedLabVersion): LabRendering {
  return renderSmallLab({ body: side, tells: 'restart', more: side === 'two', asks: 'missing.service' })
}

interface CaseResult {
  readonly accident: Accident
  readonly happened: AccidentResult
  /** The violations that were found. Empty if there are none. */
  readonly found: readonly string[]
}

async function runCase(
  lab: WatchedLab,
  seed: number,
  programs: Programs,
  phase = all[seed % all.length] as AccidentPhase,
  of?: readonly AccidentKind[],
): Promise<CaseResult> {
  const old = lab.versionOf('n1') as WatchedLabVersion
  // A failing rollout rolls back its first step and starts no other.
  const accident = randomAccident(
    seededDice(seed),
    phase === 'revert' ? ['n1'] : watchedHosts,
    phase,
    programs[phase],
    `by hand ${seed}`,
    of,
  )
  const happened = await deployWithAccident(
    lab,
    accident,
    phase === 'revert' ? failing(otherLabVersion(old)) : watchedLabVersions[otherLabVersion(old)],
  )
  await waitForLeasesAndTimers(lab.bench.lab, watchedHosts)
  const edit = happened.isEdited ? accident : null
  const found = await checkBeforeRecovery(lab, edit)
  return { accident, happened, found: [...found, ...(await checkNextDeployment(lab, old, edit))] }
}

/** Checks the hosts before any recovery. `edit` is the manual edit, if there was one. */
async function checkBeforeRecovery(lab: WatchedLab, edit: Accident | null): Promise<readonly string[]> {
  const state = await queryLabDriftStatus(watchedLabVersions.one, [], lab.bench.connect)
  return watchedHosts.flatMap((host) => {
    const { reachable, why, drift } = state.hosts[host] ?? { reachable: false, why: 'not asked', drift: [] }
    if (!reachable) return [`status does not know ${host}: ${why}`]
    const own = edit?.host === host ? edit.edit : null
    const isThere = own !== null && isIn(join(lab.bench.lab.folder(host), own.path), own.line)
    const called = drift.map(({ path }) => path.slice(1))
    return [
      ...(lab.versionOfFiles(host, own?.path ?? null) === null ? [`${host} matches neither lab version`] : []),
      ...called.filter((path) => path !== own?.path).map((path) => `${host}: ${path} is wrongly reported as drift`),
      ...(isThere && !called.includes(own.path) ? [`${host}: the edit of ${own.path} is not reported`] : []),
      ...(own !== null || lab.isFresh(host) ? [] : [`the daemon of ${host} has not loaded its current files`]),
    ]
  })
}

async function checkNextDeployment(
  lab: WatchedLab,
  old: WatchedLabVersion,
  edit: Accident | null,
): Promise<readonly string[]> {
  const { lab: embedded, connect } = lab.bench
  // Deploy the version that most hosts have, because both directions must work.
  const side =
    watchedHosts.filter((host) => lab.versionOfFiles(host, null) === old).length > 1 ? old : otherLabVersion(old)
  const ordinary = { clock: lab.clock, leaseSeconds: testLeaseSeconds }
  let { exit, failure } = await lab.bench.deploy(watchedLabVersions[side], ordinary)
  if (exit !== 0 && edit !== null) {
    const override = [`${edit.host}:/${edit.edit.path}`]
    ;({ exit, failure } = await lab.bench.deploy(watchedLabVersions[side], { ...ordinary, override, adopt: true }))
  }
  const state = await queryLabDriftStatus(watchedLabVersions.one, [], connect)
  // Partly written files in a generation are removed together with the generation.
  const found = watchedHosts.flatMap((host) =>
    [
      ...lab.listDifferences(host, side).map((path) => `${path} does not match version ${side}`),
      ...(state.hosts[host]?.drift ?? []).map(({ path }) => `${path} is still reported as drift`),
      ...lab
        .touched(host)
        .filter((path) => !path.startsWith('var/lib/quorate/adopted'))
        .map((path) => `${path} is unmanaged, but has changed`),
      ...findLeftovers(embedded.folder(host))
        .filter((what) => !what.includes('/generations/'))
        .map((what) => `${what} is left`),
    ].map((what) => `${host}: ${what}`),
  )
  return [
    ...(exit === 0 ? [] : [`the next deployment ended with exit ${exit}: ${failure?.what}`]),
    ...(edit === null || isKept(embedded.folder(edit.host), edit.edit.line) ? [] : [`"${edit.edit.line}" is lost`]),
    ...found,
  ]
}

function isKept(folder: string, line: string): boolean {
  return ['etc/web', 'var/lib/quorate/adopted'].some((below) =>
    [...filesBelow(join(folder, below))].some((file) => isIn(file, line)),
  )
}

function filesBelow(folder: string): readonly string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true, encoding: 'utf8' })
    .filter((each) => each.isFile())
    .map((each) => join(each.parentPath, each.name))
}

function isIn(file: string, line: string): boolean {
  return existsSync(file) && readFileSync(file, 'utf8').split('\n').includes(line)
}

function describeAccident({ host, phase, at, kind, edit }: Accident): string {
  const what = kind === 'edit' ? `edit of ${edit.path}` : kind
  return `${what} on ${host} before program ${at} while it was ${accidentPhases[phase]}`
}

test.run()
