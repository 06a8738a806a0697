/** What `plan` and the comment say about a change that the deployment will refuse, and about one that it accepts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../../renderers/renderer.ts'
import { isRefusalEffect } from '../../../renderers/shared/model/lab-effect.ts'
import { reviewCommentBody } from '../../../scripts/lib/review/markdown/review-comment.ts'
import { formatRolloutPlan } from '../../../scripts/lib/review/text/rollout-text.ts'
import { formatReviewVerdict } from '../../../scripts/lib/review/verdict.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'
import { planEdit, reviewEdit } from '../everyday-lab.ts'
import { baseLab, container, crm, listLabs, mail, proxmox, scenarios, vm } from './scenarios.ts'

function listPredictions(from: LabValues, to: LabValues): readonly string[] {
  const { result, effects } = planEdit(from, to)
  assert.is(result.kind, 'rollout')
  return effects.map(({ kind }) => kind).filter((kind) => kind.startsWith('refus'))
}

function predict(deployed: Json, change: Json): readonly string[] {
  const first = applyMergePatch(baseLab, deployed)
  return listPredictions(first, applyMergePatch(first, change))
}

const toWords = (text: string) => text.replaceAll(/&\w+;|\W/g, '')

for (const scenario of scenarios)
  test(`predicted: ${scenario.name}`, () => {
    const { first, refused, steps } = listLabs(scenario)
    const review = reviewEdit(first, refused)
    if (review.plan?.kind !== 'rollout') return assert.unreachable(JSON.stringify(review.plan))

    const { effects = [] } = review.plan
    const [refusal] = effects.filter(isRefusalEffect)
    assert.is(refusal?.kind, `refused-${scenario.code}`)
    assert.match(refusal!.detail, scenario.says, refusal!.detail)
    // A verdict with ❌ would fail the pull request's check, although the hosts may be in another state.
    assert.match(formatReviewVerdict(review), /^⚠️ The deployment will be refused\. Cannot /)

    const plan = formatRolloutPlan(review.plan, { columns: 2000, from: null, to: null, lines: () => null, effects })
    assert.match(plan, /\nwill be refused: .*\n$/)
    for (const text of [plan, reviewCommentBody(review).replaceAll('\\', '')]) {
      assert.ok(toWords(text).includes(toWords(refusal!.detail)), text)
      assert.not.match(text, /✅|\bsafe: |assumed|unknown\.storage|\bmp9\d\d/)
      if (scenario.promise !== undefined) assert.not.match(text, scenario.promise, text)
    }

    for (const [index, lab] of steps.entries()) assert.equal(listPredictions(steps[index - 1] ?? first, lab), [])
  })

test('nothing is predicted for a change that is only similar to a refused one', () => {
  const excluded = { [crm]: vm({ disks: { scsi1: { disk: '900GiB', backup: false } } }) }
  const accepted: readonly (readonly [deployed: Json, change: Json])[] = [
    [excluded, { [crm]: { destroy: 'crm', finalBackup: false } }],
    [
      { [crm]: vm({ disks: { scsi1: { disk: '2GiB' } } }) },
      { [crm]: { destroy: 'crm', create: { disks: { scsi1: { backup: false } } } } },
    ],
    [{ [crm]: vm({ nodeDisks: { scsi1: { device: '/dev/disk/by-id/ata-A' } } }) }, { [crm]: { destroy: 'crm' } }],
    [{ [mail]: container({ bindMounts: { '/data': { source: '/srv' } } }) }, { [mail]: { destroy: 'mail' } }],
    [
      { [mail]: container(), [crm]: vm() },
      { [mail]: { addresses: { lan: '192.0.2.52' } }, [crm]: { addresses: { lan: '192.0.2.41' } } },
    ],
    [{ [mail]: container() }, { [mail]: null, 'guests/post.yaml': container() }],
    [
      { [mail]: container({ storage: 'left', mounts: { '/a': { disk: '1GiB' } } }) },
      { [mail]: { node: 'pve2', create: { storage: 'right' } } },
    ],
    [
      { [mail]: container({ restart: false, bindMounts: { '/data': { source: '/srv' } } }) },
      { [mail]: { node: 'pve2' } },
    ],
    [
      { [mail]: container(), [proxmox]: { datacenter: { bandwidth: 9 }, ha: { resources: { mail: {} } } } },
      { [mail]: { node: 'pve2' } },
    ],
    [{ [mail]: container() }, { [proxmox]: { storage: { left: null } } }],
  ]
  for (const [deployed, change] of accepted) assert.equal(predict(deployed, change), [], JSON.stringify(change))
})

test('the storage of a guest that quorate has not created is not guessed', () => {
  const found = { [crm]: vm({ existing: true, image: null, storage: null, disks: { scsi1: { disk: '2GiB' } } }) }
  assert.equal(predict(found, { [crm]: { create: { disks: { scsi1: { storage: 'left' } } } } }), [])
  assert.equal(predict(found, { [crm]: { node: 'pve2', create: { storage: 'right' } } }), [])
  assert.equal(predict(found, { [proxmox]: { storage: { both: null } } }), [])
})

test('a refusal that depends on the hosts is only called possible', () => {
  const standalone = { 'services/corosync.yaml': null, [mail]: container(), [crm]: vm({}, { node: 'pve2' }) }
  const possible: readonly (readonly [deployed: Json, change: Json])[] = [
    [{ [crm]: vm({ disk: '900GiB' }) }, { [crm]: { destroy: 'crm' } }],
    [
      { [mail]: container({ boot: false }) },
      { [mail]: { destroy: 'mail' }, [crm]: vm({}, { addresses: { lan: '192.0.2.41' } }) },
    ],
    [{ [crm]: vm({ existing: true, image: null }) }, { [crm]: { create: { bootDisk: 'sata0', disk: '8GiB' } } }],
    [
      { [crm]: vm({ disks: { scsi3: { disk: '3GiB' } } }) },
      { [crm]: { create: { disks: { scsi3: { storage: 'left' } } } } },
    ],
    [{ [mail]: container(), [proxmox]: { ha: { resources: { mail: {} } } } }, { [mail]: { node: 'pve2' } }],
    [standalone, { 'services/corosync.yaml': baseLab['services/corosync.yaml']! }],
  ]
  for (const [deployed, change] of possible)
    assert.equal(predict(deployed, change), ['refusal-possible'], JSON.stringify(change))
})

test('a guest with two disks on a removed storage is named once', () => {
  const first = applyMergePatch(baseLab, { [crm]: vm({ storage: 'left', disks: { scsi1: { disk: '2GiB' } } }) })
  const { effects } = planEdit(first, applyMergePatch(first, { [crm]: null, [proxmox]: { storage: { left: null } } }))
  assert.match(effects.find(isRefusalEffect)?.detail ?? '', /used by guest \d+ on pve1 \(a disk on left\)\. Fix/)
})

test('a plan whose refusal depends on the hosts says so last', () => {
  const first = applyMergePatch(baseLab, { [crm]: vm({ disk: '900GiB' }) })
  const { result, effects } = planEdit(first, applyMergePatch(first, { [crm]: { destroy: 'crm' } }))
  const text = formatRolloutPlan(result, { columns: 2000, from: null, to: null, lines: () => null, effects })
  assert.match(text, /^Destroys crm\. May be unable to destroy crm\.[^]*\nmay be refused: .*\n$/)
})

test.run()
