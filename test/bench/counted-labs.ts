/** Prints what every verb that goes through a whole lab has to do with labs that have thousands of one thing, as `Works` by what that is. */
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { aftermaths } from '../../scripts/lib/analysis/aftermath.ts'
import { fixesOf } from '../../scripts/lib/analysis/fixes.ts'
import { compare } from '../../scripts/lib/bundle/compare.ts'
import { changedLines, diffChanges } from '../../scripts/lib/bundle/diff.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { define, type Definition } from '../../scripts/lib/definition/definition.ts'
import { reportProblems } from '../../scripts/lib/definition/report.ts'
import { failuresText } from '../../scripts/lib/review/text/failures-text.ts'
import { rolloutText } from '../../scripts/lib/review/text/rollout-text.ts'
import { jumpHosts } from '../../scripts/lib/rollout/planner-options.ts'
import { plan } from '../../scripts/lib/rollout/plan.ts'
import { sitePages } from '../../scripts/lib/site/pages.ts'
import { largeLab, type Additions } from './large-lab.ts'
import { countWork } from './work.ts'
import { isEveryCase, someOf } from '../tools/cases.ts'

/** How many of a thing were added, and what each verb did with none, with so many, and with twice as many. */
export interface Works {
  readonly few: number
  readonly verbs: Readonly<Record<string, readonly [none: number, some: number, twice: number]>>
}

/** What each verb does with the lab, counted. A lab with mistakes is only checked. */
function workOf(additions: Additions, count: () => number): Readonly<Record<string, number>> {
  const done: Record<string, number> = {}
  const counted = <T>(verb: string, work: () => T): T => {
    const begun = count()
    const result = work()
    done[verb] = (done[verb] ?? 0) + count() - begun
    return result
  }
  const sources = largeLab(additions)
  const definition = counted('check', () => define(sources, 'lab', renderers))
  counted('check', () => reportProblems(definition, { colour: false }))
  if (definition.lab === null) return done
  const { lab } = definition
  const before = counted('render', () => renderLab(lab, renderers, definition.secrets.fingerprints).rendering)
  const next = define(largeLab({ ...additions, edition: 1 }), 'lab', renderers)
  const after = renderLab(next.lab!, renderers, next.secrets.fingerprints).rendering
  const changes = counted('diff', () => compare(before, after))
  counted('diff', () => diffChanges(before, after, changes))
  counted('plan', () => {
    const result = plan(before, after, changes, renderers, { last: jumpHosts(after) })
    assert.is(result.kind, 'rollout')
    rolloutText(result, { columns: 120, from: null, to: null, lines: changedLines(before, after) })
  })
  const failures = counted('failures', () => {
    const all = aftermaths(lab, before, renderers)
    failuresText(all, fixesOf(all, definition.located), 120)
    return all
  })
  counted('site', () => sitePages({ ...documented(definition), lab, rendering: before, failures }))
  return done
}

function documented({ title, problems, located }: Definition) {
  const nothing = { revision: null, requirements: [], live: null, plan: null, rehearsal: null }
  return { ...nothing, title, problems, located, renderers }
}

const dimensions: readonly (readonly [what: string, few: number, additions: (count: number) => Additions])[] = [
  ['guests', 750, (guests) => ({ guests })],
  ['files', 1500, (files) => ({ files })],
  ['entries of lists and maps', 1500, (count) => ({ reservations: count, flows: count, backends: count })],
  ['secrets', 1500, (secrets) => ({ secrets })],
  ['mistakes in a list', 5000, (mistakes) => ({ mistakes })],
  ['guests with a mistake', 500, (strays) => ({ strays })],
]

const work = countWork()
// What is made once, whatever the lab, is made before.
workOf({}, work.done)
const works = someOf(dimensions, 2).map(([what, most, additions]): readonly [string, Works] => {
  const few = isEveryCase ? most : most / 2
  const [none, some, twice] = [0, few, 2 * few].map((count) => workOf(additions(count), work.done))
  const verbs = Object.keys(twice!).map((verb) => [verb, [none![verb] ?? 0, some![verb]!, twice![verb]!]] as const)
  return [what, { few, verbs: Object.fromEntries(verbs) }]
})
work.end()
process.stdout.write(JSON.stringify(Object.fromEntries(works)))
