/** Every effect about lost data, an outage or access is compared with a deployment. deployed.test.ts runs the scenarios. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabEffect } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { isAccessEffect, updateEffectKind } from '../../../renderers/shared/model/lab-effect.ts'
import { readSourceTree, repositoryRoot } from '../../conventions/source-tree.ts'
import { planEdit } from '../everyday-lab.ts'
import { listVersions, scenarios } from './scenarios.ts'
import { claims, findClaim, listSentences, listStatements, splitSentences } from './sentences.ts'
import {
  advice,
  isUnrelated,
  testedElsewhere,
  unrelatedEffects,
  unsimulatedEffects,
  unsimulatedSentences,
} from './table.ts'

type Definition = Pick<LabEffect, 'kind' | 'severity' | 'action'>

const sources = ['renderers', 'scripts'].flatMap((folder) => readSourceTree(folder, /\.ts$/))
const calls = sources.flatMap(({ text }) => text.match(/(?<!function )\bdefineEffect\([^)]*/g) ?? [])
const definitions = calls.map((call) => {
  const words = call.replace('updateEffectKind', `'${updateEffectKind}'`).matchAll(/(['`])(.*?)\1/g)
  const [kind, severity, action] = [...words].map(([, , word]) => word)
  return { kind, severity, action } as Definition
})

const produced = scenarios.flatMap((scenario) => {
  const versions = listVersions(scenario)
  return versions.slice(1).flatMap((next, index) => {
    const { result, effects } = planEdit(versions[index]!, next)
    if (result.kind === 'refused') throw new Error(`${scenario.title}: change ${index + 1} is refused`)
    return listStatements({ rollout: result.rollout, effects })
  })
})

const nameOf = ({ kind, action }: Definition) => `${kind}: ${action}`
const isNamedBy = (definition: Definition) => (row: string) => [definition.kind, nameOf(definition)].includes(row)
const isProduced = (definition: Definition) => produced.some((effect) => nameOf(effect) === nameOf(definition))
const rows = Object.keys({ ...testedElsewhere, ...unsimulatedEffects })

test('every effect is produced by a scenario in scenarios.ts, or has a row in claims/table.ts', () => {
  assert.ok(definitions.length > 100)
  const missing = definitions.filter(
    (each) => !isUnrelated(each.kind, each.action) && !isProduced(each) && !rows.some(isNamedBy(each)),
  )
  assert.equal(missing.map(nameOf), [])
})

test('no loss, outage, lost protection or access is listed as unrelated', () => {
  const isRisk = (each: Definition) => !['notice', 'info'].includes(each.severity) || isAccessEffect(each as LabEffect)
  assert.equal(definitions.filter((each) => isRisk(each) && isUnrelated(each.kind, each.action)).map(nameOf), [])
})

test('every sentence of the scenarios has a claim that checks it on the hosts', () => {
  const unchecked = produced.flatMap(listSentences).filter((sentence) => findClaim(sentence) === undefined)
  assert.equal(unique(unchecked), [])
})

test('every claim and every row is in use', () => {
  const checking = new Set(produced.flatMap(listSentences).map(findClaim))
  assert.equal(
    claims.filter((claim) => !checking.has(claim)).map(([pattern]) => String(pattern)),
    [],
  )

  const sentences = produced.flatMap(splitSentences)
  const exempt = [...advice, ...unsimulatedSentences.map(([pattern]) => pattern)]
  assert.equal(exempt.filter((pattern) => !sentences.some((each) => pattern.test(each))).map(String), [])

  const isNeeded = (row: string) => definitions.some((each) => isNamedBy(each)(row))
  assert.equal(
    [...rows, ...unrelatedEffects].filter((row) => !isNeeded(row)),
    [],
  )
})

test('every row names a test that exists', () => {
  const realTests = Object.values(unsimulatedEffects).flatMap(([, real]) => (real === undefined ? [] : [real]))
  const missing = [...Object.values(testedElsewhere), ...realTests].filter(([file, title]) => {
    const path = join(repositoryRoot, 'test', `${file}.test.ts`)
    return !existsSync(path) || !readFileSync(path, 'utf8').includes(title)
  })
  assert.equal(missing, [])
})

test.run()
