/** What a review says about keys that only record a fact, and about hosts and services that a change leaves behind. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Json } from '../../renderers/renderer.ts'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { formatReviewVerdict } from '../../scripts/lib/review/verdict.ts'
import { applyMergePatch } from '../settings/lab-files.ts'
import { docker, everydayLab, planEdit, reviewEdit, wiki } from './everyday-lab.ts'

/** `base` and `edit` are merge patches. */
function review(edit: Json, base: Json = {}) {
  const before = applyMergePatch(everydayLab, base)
  const after = applyMergePatch(before, edit)
  const data = reviewEdit(before, after)
  const details = planEdit(before, after).effects.map(({ detail }) => detail)
  return { verdict: formatReviewVerdict(data), comment: reviewCommentBody(data), details: details.join('\n') }
}

test('another Debian release is only recorded, and not at all for a guest with another system', () => {
  const { verdict, details } = review({ [docker]: { debian: 13 } }, { [docker]: { debian: 12 } })
  assert.is(verdict, '⚠️ Records the Debian release of docker.')
  assert.is(details, 'Records that docker runs Debian 13. quorate does not upgrade it.')

  const older = { 'lab.yaml': { debian: 12 }, 'services/proxmox.yaml': { version: 8 } }
  const forAll = review(older, { [docker]: { os: 'other' } }).details
  assert.match(forAll, 'Records that wiki runs Debian 12. quorate does not downgrade it.')
  assert.not.match(forAll, 'docker runs')
})

test("a node's network is only recorded, unless services/interfaces.yaml lists the node", () => {
  const port = { 'nodes/pve2.yaml': { addresses: { lan: { gateway: '192.0.2.254' } } } }
  assert.is(review(port).verdict, '⚠️ Records the network of pve2.')

  const mtu = review({ 'networks.yaml': { lan: { mtu: 1400 } } }, { 'services/interfaces.yaml': { hosts: ['pve1'] } })
  assert.equal(mtu.details.match(/(?<=Records new network settings for )\w+/g), ['pve2', 'pve3'])
})

test("beside another change, a node's memory is not said to change", () => {
  const { verdict } = review({ 'nodes/pve1.yaml': { memory: '64GiB' }, [wiki]: { memory: '2GiB' } })
  assert.match(verdict, 'Records new settings for pve1.')
})

test('a guest that gets "os: other" is not said to lose its firewall', () => {
  const base = { 'services/firewall.yaml': { hosts: ['all'] } }
  assert.match(review({ 'services/firewall.yaml': { hosts: ['nodes'] } }, base).comment, 'no longer filters')
  assert.not.match(review({ [docker]: { os: 'other' } }, base).comment, /no longer filters|all other ports/)
})

test('a renamed guest is not said to leave its services behind', () => {
  const rename = { [docker]: null, 'guests/apps.yaml': everydayLab[docker]! }
  const { details } = review(rename, { 'services/sshd.yaml': { hosts: ['guests'] } })
  assert.match(details, 'docker is renamed to apps')
  assert.not.match(details, 'keep running')
})

test.run()
