/**
 * Counts the work of every command that processes a whole lab, for labs with thousands of one kind of item. Prints
 * `ScalingCounts` for each kind.
 */
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { analyzeFailureScenarios, collectFailureFixes } from '../../scripts/lib/analysis/analyze-failures.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { createChangedLineCounter, buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab, type LabDefinition } from '../../scripts/lib/definition/definition.ts'
import { formatLabProblems } from '../../scripts/lib/definition/problem.ts'
import { formatFailureAnalysis } from '../../scripts/lib/review/text/failures-text.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { listJumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { planRollout } from '../../scripts/lib/rollout/plan.ts'
import { generateDocsSitePages } from '../../scripts/lib/site/generate-pages.ts'
import { isExhaustiveRun, sampleCases } from '../tools/cases.ts'
import { largeLabSources, type LargeLabAdditions } from './large-lab.ts'
import { startWorkCounter } from './work-counter.ts'

/**
 * `few` is the number of added items. `verbs` has each command's work with none, with that many, and with twice as
 * many.
 */
export interface ScalingCounts {
  readonly few: number
  readonly verbs: Readonly<Record<string, readonly [none: number, some: number, twice: number]>>
}

/** Counts the work of each command on the lab. A lab with errors is only checked. */
function countCommandWork(additions: LargeLabAdditions, count: () => number): Readonly<Record<string, number>> {
  const done: Record<string, number> = {}
  const countWorkUnder = <T>(command: string, work: () => T): T => {
    const start = count()
    const result = work()
    done[command] = (done[command] ?? 0) + count() - start
    return result
  }
  const sources = largeLabSources(additions)
  const definition = countWorkUnder('check', () => parseAndValidateLab(sources, 'lab', renderers))
  countWorkUnder('check', () => formatLabProblems(definition, { colour: false }))
  if (definition.lab === null) return done
  const { lab } = definition
  const before = countWorkUnder('render', () => renderLab(lab, renderers, definition.secrets.fingerprints).rendering)
  const next = parseAndValidateLab(largeLabSources({ ...additions, edition: 1 }), 'lab', renderers)
  const after = renderLab(next.lab!, renderers, next.secrets.fingerprints).rendering
  const changes = countWorkUnder('diff', () => listRenderedFileChanges(before, after))
  countWorkUnder('diff', () => buildFileDiffs(before, after, changes))
  countWorkUnder('plan', () => {
    const result = planRollout(before, after, changes, renderers, { last: listJumpHosts(after) })
    assert.is(result.kind, 'rollout')
    formatRolloutPlan(result, { columns: 120, from: null, to: null, lines: createChangedLineCounter(before, after) })
  })
  const failures = countWorkUnder('failures', () => {
    const all = analyzeFailureScenarios(lab, before, renderers)
    formatFailureAnalysis(all, collectFailureFixes(all, definition.locate), 120)
    return all
  })
  countWorkUnder('site', () => generateDocsSitePages({ ...siteInputs(definition), lab, rendering: before, failures }))
  return done
}

function siteInputs({ title, problems, locate }: LabDefinition) {
  const emptyInputs = { revision: null, requirements: [], live: null, plan: null, rehearsal: null }
  return { ...emptyInputs, title, problems, locate, renderers }
}

const dimensions: readonly (readonly [what: string, few: number, additions: (count: number) => LargeLabAdditions])[] = [
  ['guests', 750, (guests) => ({ guests })],
  ['files', 1500, (files) => ({ files })],
  ['entries of lists and maps', 1500, (count) => ({ reservations: count, flows: count, backends: count })],
  ['secrets', 1500, (secrets) => ({ secrets })],
  ['mistakes in a list', 5000, (mistakes) => ({ mistakes })],
  ['guests with a mistake', 500, (strays) => ({ strays })],
]

const work = startWorkCounter()
// Warm-up run, so that one-time initialization is not counted.
countCommandWork({}, work.done)
const results = sampleCases(dimensions, 2).map(([dimension, max, additions]): readonly [string, ScalingCounts] => {
  const few = isExhaustiveRun ? max : max / 2
  const [none, some, twice] = [0, few, 2 * few].map((count) => countCommandWork(additions(count), work.done))
  const verbs = Object.keys(twice!).map(
    (command) => [command, [none![command] ?? 0, some![command]!, twice![command]!]] as const,
  )
  return [dimension, { few, verbs: Object.fromEntries(verbs) }]
})
work.end()
process.stdout.write(JSON.stringify(Object.fromEntries(results)))
