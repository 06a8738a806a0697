/** What the review says about a guest that is destroyed or comes back. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { addEarlierDestructions } from '../../scripts/lib/bundle/revisions/earlier-destructions.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { requireValidLabState } from '../settings/state.ts'
import { everydayLab, planEdit, reviewEdit, wiki } from './everyday-lab.ts'

const withWiki = (keys: Json) => applyMergePatch(everydayLab, { [wiki]: keys })
const [destroyed, waived, deleted] = [
  withWiki({ destroy: 'wiki' }),
  withWiki({ destroy: 'wiki', finalBackup: false }),
  withWiki(null),
]

function describeWiki(from: LabValues, to: LabValues): string {
  const effects = planEdit(from, to).effects.filter(({ subject }) => subject === 'wiki')
  return effects.map(({ severity, kind, detail }) => `${severity} ${kind}: ${detail}`).join('\n')
}

test('the review warns, and names the disks and the storage of the final backup', () => {
  assert.match(
    describeWiki(everydayLab, destroyed),
    /^loss guest-destroyed: .*their replicas: rootfs \(8 GiB on tank\)\. .*to the storage nas, and a revert restores/,
  )
  assert.match(reviewCommentBody(reviewEdit(everydayLab, destroyed)), /⚠️.*Destroys/)
  assert.match(describeWiki(everydayLab, waived), /^loss guest-destroyed: .*its data is lost/)
  assert.match(describeWiki(destroyed, waived), /^loss guest-destroyed: If it still exists/)
})

test('the review says neither that the configuration of a destroyed guest stays, nor that its services keep running', () => {
  const before = applyMergePatch(everydayLab, { 'services/hosts.yaml': { network: 'lan', hosts: ['guests'] } })
  const review = (keys: Json) => reviewCommentBody(reviewEdit(before, applyMergePatch(before, { [wiki]: keys })))

  assert.match(review(null), /⚠️ wiki keeps its files for .*keep running/)
  assert.match(review({ destroy: 'wiki' }), 'guest 110 leaves the lab')
  assert.not.match(review({ destroy: 'wiki' }), /services running|keep running|stays/)
})

test('a file that is renamed as it gets the key destroys nothing', () => {
  const renamed = { ...deleted, 'guests/old.yaml': applyMergePatch(everydayLab, { [wiki]: { destroy: 'old' } })[wiki]! }
  const details = planEdit(everydayLab, renamed).effects.map(({ detail }) => detail)
  assert.match(details.join(), /will be refused: .*VMID 110 belongs to "wiki".*destroy: wiki/)
})

test('a new VMID beside the key destroys nothing', () => {
  assert.match(describeWiki(everydayLab, withWiki({ destroy: 'wiki', vmid: 112 })), 'wiki has VMID 110, not 112')
})

test('the review warns if another guest takes the VMID of a destroyed one', () => {
  const taken = { ...deleted, 'guests/blog.yaml': everydayLab[wiki]! }
  assert.match(reviewCommentBody(reviewEdit(destroyed, taken)), /⚠️ VMID 110 belonged to the destroyed guest wiki/)
})

test('the hosts get the same files as if the file were deleted, but the digest differs', () => {
  const plans = [deleted, destroyed, waived].map((lab) => planEdit(everydayLab, lab))
  for (const { after } of plans) assert.equal(after.hosts, plans[0]?.after.hosts)
  assert.is(new Set(plans.map(({ result }) => result.kind !== 'refused' && result.rollout.digest)).size, 3)
  assert.not.match(describeWiki(everydayLab, deleted), 'guest-destroyed')
  assert.is(describeWiki(destroyed, deleted), '')
})

test('a revert restores the guest, or warns that it will be empty', () => {
  assert.match(describeWiki(destroyed, everydayLab), /^info guest-restored: wiki is restored from its final backup/m)
  assert.not.match(describeWiki(destroyed, everydayLab), 'guest-created')
  assert.match(reviewCommentBody(reviewEdit(destroyed, everydayLab)), 'plus the restore of wiki')
  assert.match(describeWiki(waived, everydayLab), /^notice guest-created: .*will be empty/m)
  assert.match(reviewCommentBody(reviewEdit(waived, everydayLab)), /⚠️.*Creates an empty/)
})

test('a new VMID in place of the key creates the guest, and a changed image describes that way', () => {
  assert.match(describeWiki(destroyed, withWiki({ vmid: 112 })), /^info guest-created/m)
  const template = 'local:vztmpl/debian-12-standard_12.7-1_amd64.tar.zst'
  assert.match(describeWiki(everydayLab, withWiki({ create: { template } })), /destroy: wiki.*new VMID/)
})

test('git tells the review of a destruction whose file was deleted since', async () => {
  const repository = await createTemporaryRepository()
  const [before, after] = [requireValidLabState(deleted).lab, requireValidLabState(everydayLab).lab]
  const findAfterDeleting = async (text: string) => {
    await repository.commit({ 'lab/lab.yaml': '', 'lab/guests/wiki.yaml': text })
    repository.git('rm', '-q', 'lab/guests/wiki.yaml')
    await repository.commit({})
    return (await addEarlierDestructions(join(repository.folder, 'lab'), before, after)).guestsToDestroy?.['wiki']
  }
  try {
    assert.is((await findAfterDeleting('vmid: 110\ndestroy: wiki\n'))?.finalBackup, true)
    assert.is((await findAfterDeleting('vmid: 110\ndestroy: wiki\nfinalBackup: false\n'))?.finalBackup, false)
    const blog = requireValidLabState({ ...deleted, 'guests/blog.yaml': everydayLab[wiki]! }).lab
    const { guestsToDestroy = {} } = await addEarlierDestructions(join(repository.folder, 'lab'), before, blog)
    assert.equal(Object.keys(guestsToDestroy), ['wiki'])
    assert.is(await findAfterDeleting('vmid: 110\n'), undefined)
    assert.is(await findAfterDeleting('vmid: 109\ndestroy: wiki\n'), undefined)
  } finally {
    await repository.remove()
  }
})

test.run()
