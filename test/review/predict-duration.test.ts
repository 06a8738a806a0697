/** The duration in a pull request's plan, which comes from two commits. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { listDurationItems, rolloutFold } from '../../scripts/lib/review/markdown/rollout-markdown.ts'
import { addPredictedDuration } from '../../scripts/lib/review/predict-duration.ts'
import { buildPlanJsonOutput } from '../../scripts/lib/review/rollout-document.ts'
import { formatDurationEstimate } from '../../scripts/lib/review/text/duration-text.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { findJsonOutputSchemaViolation } from '../../scripts/lib/review/validate-document.ts'
import { estimateRolloutSeconds } from '../../scripts/lib/rollout/duration.ts'
import { typicalSeconds, variableTime, type DurationEstimate } from '../../scripts/lib/rollout/typical-times.ts'
import { assertContract } from '../contracts/contract.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { docker, everydayLab, planEdit, reviewEdit, wiki } from './everyday-lab.ts'

const { createGuest, firstVmBoot, installPackages, rebootGuest, prepareTransfer, changeClusterMember } = typicalSeconds
const lan = (last: number) => ({ address: `192.0.2.${last}`, gateway: '192.0.2.1' })
const image = { url: 'https://example.org/debian.qcow2', sha256: 'a'.repeat(64) }
const textOptions = { columns: 400, from: null, to: null, lines: () => null }

function buildVms(nodes: readonly string[], more: (index: number) => Record<string, Json> = () => ({})): LabValues {
  const vms = nodes.map((node, index) => {
    const vm = { type: 'vm', vmid: 120 + index, node, addresses: { lan: lan(120 + index) }, create: { image } }
    return [`guests/vm${index}.yaml`, { ...vm, ...more(index) }] as const
  })
  return Object.fromEntries(vms)
}

/** `added` is the time on top of that of the steps. */
function predict(edit: LabValues) {
  const sides = planEdit(everydayLab, applyMergePatch(everydayLab, edit))
  const plan = addPredictedDuration(sides.result, sides)
  if (plan.kind === 'refused' || plan.estimate === undefined) throw new Error(JSON.stringify(plan))
  const added = plan.estimate.seconds - estimateRolloutSeconds(plan.rollout)
  return { ...sides, plan, added, text: formatDurationEstimate(plan.estimate) }
}

test('a node creates its VMs one after another, and the nodes work at the same time', () => {
  const one = createGuest + firstVmBoot + installPackages
  const spread = predict(buildVms(['pve1', 'pve2', 'pve3', 'pve1', 'pve2']))
  // A creation on pve1 runs beside the last wave, which changes pve2.
  const overlap = estimateRolloutSeconds({ waves: spread.plan.rollout.waves.slice(-1) })
  assert.is(spread.added, 2 * one - overlap)
  assert.match(
    spread.text,
    /^about \d+ min, plus the download of 1 image \(if missing\), the disk import for 5 guests and the pack/,
  )
  assert.is(predict(buildVms(Array<string>(5).fill('pve1'))).added, 5 * one - overlap)
  assert.is(
    predict(buildVms(['pve1', 'pve2'], (index) => (index === 1 ? { after: ['vm0'] } : {}))).added,
    2 * one - overlap,
  )
})

test('an update names the copy of its data, unless it saves nothing', () => {
  const withNotes = (tag: string, keys = {}) =>
    applyMergePatch(everydayLab, {
      'services/apps.yaml': { notes: { hosts: ['docker'], ...keys } },
      'apps/notes/compose.yaml': { services: { web: { image: `notes:${tag}` } } },
    })
  const listWork = (after: LabValues) => {
    const sides = planEdit(withNotes('1.0'), after)
    const plan = addPredictedDuration(sides.result, sides)
    return plan.kind === 'refused' ? '' : formatDurationEstimate(plan.estimate!)
  }
  assert.match(listWork(withNotes('1.1')), /\(if missing\) and the copy of the data of notes$/)
  assert.match(listWork(withNotes('1.1', { save: [] })), /\(if missing\)$/)
})

test('a migration is named, and a reboot and a joining node are counted', () => {
  const moved = predict({ [wiki]: { node: 'pve2' }, [docker]: { node: 'pve3' } })
  assert.is(moved.added, 2 * prepareTransfer + rebootGuest)
  assert.match(moved.text, /, plus the migration of docker, wiki$/)
  assert.is(predict({ [docker]: { memory: '8GiB' } }).added, rebootGuest)
  const pve4 = { id: 4, addresses: { lan: { port: 'eno1', ...lan(14) } } }
  assert.is(predict({ 'nodes/pve4.yaml': pve4 }).added, changeClusterMember)
})

test('the terminal, the comment and the document have the estimate, and the rollout is unchanged', () => {
  const edit = buildVms(['pve1'])
  const { plan, result, before, after, text } = predict(edit)
  assert.match(formatRolloutPlan(plan, textOptions), text)
  assert.match(reviewCommentBody(reviewEdit(everydayLab, applyMergePatch(everydayLab, edit)), null), text)
  const document = buildPlanJsonOutput(plan, before.hosts, after)
  assertContract('rollout', document)
  assert.equal(document, { ...buildPlanJsonOutput(result, before.hosts, after), estimate: plan.estimate })
})

test('a plan without steps still says how long its operations take', () => {
  const { plan, text } = predict(buildVms(['pve1'], () => ({ os: 'other' })))
  const withoutSteps = { ...plan, rollout: { ...plan.rollout, waves: [] } }
  assert.match(formatRolloutPlan(withoutSteps, textOptions), `estimated time: ${text}\n`)
  assert.is(listDurationItems(withoutSteps)[0]?.text, `Estimated time: ${text}`)
})

test('documents of older and newer versions are accepted, and hostile names in an estimate are not printed', () => {
  const { result, before, after } = predict({ [docker]: { memory: '8GiB' } })
  const older = buildPlanJsonOutput(result, before.hosts, after)
  assert.is(findJsonOutputSchemaViolation('rollout', older), null)
  assert.match(rolloutFold(result, () => null, 10_000, '')?.title ?? '', /, about \d+ s$/)
  const newer = { seconds: 5, plus: [{ kind: 'constructor', subject: 'x' }] }
  assert.is(findJsonOutputSchemaViolation('rollout', { ...older, estimate: newer }), null)
  assert.is(formatDurationEstimate(newer as unknown as DurationEstimate), 'about 5 s, plus other work')
  for (const name of ['</summary><img src=x>', '@octocat', 'a\u001B[2J', 'www.example.org'])
    assert.is(formatDurationEstimate(variableTime('clone', name)), 'about 1 s, plus the cloning of 1 guest')
})

test('a destruction adds its shutdown and its final backup', () => {
  assert.match(predict({ [wiki]: { destroy: 'wiki' } }).text, 'the backup of wiki')
  assert.is(predict({ [wiki]: { destroy: 'wiki', finalBackup: false } }).added, typicalSeconds.stopGuests)
})

test.run()
