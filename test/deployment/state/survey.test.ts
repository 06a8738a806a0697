/** The advice that the user gets if hosts cannot be queried. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { HostRespondedButUnusableError } from '../../../scripts/lib/deployment/ssh/reachable-host-error.ts'
import { createMalformedHostReplyError } from '../../../scripts/lib/deployment/host/malformed-reply.ts'
import { refuseHostsNotReadyToDeploy } from '../../../scripts/lib/deployment/state/survey.ts'
import { renderSmallLab } from '../labs/small-lab.ts'
import { UntrustedSshHostKeyError } from '../../../scripts/lib/deployment/ssh/connect-errors.ts'
import { createHostRefusedCallError } from '../../../scripts/lib/deployment/host/host-refusal.ts'

const lost = new FailureError(
  { code: 'host-unreachable', what: 'n1 cannot be reached', where: 'n1', now: '-', next: '-' },
  4,
)
const strange = new UntrustedSshHostKeyError(
  { code: 'host-key-unpinned', what: 'the key of n1 is not pinned', where: 'n1', now: '-', next: '-' },
  4,
)
const full = createMalformedHostReplyError('n1', 'its files are damaged', undefined, 'on n1: rm /var/lib/quorate/files')

function toldTo(error: FailureError): string {
  const answered = new Map(error instanceof HostRespondedButUnusableError ? [['n1', error] as const] : [])
  const away = new Map([['n1', error.failure.what]])
  try {
    refuseHostsNotReadyToDeploy(
      { facts: new Map(), unreachable: away, reachableErrors: answered },
      renderSmallLab({ body: 'one' }),
      [],
    )
  } catch (refused) {
    return (refused as FailureError).failure.next
  }
  return ''
}

test('only a host that says nothing may be counted as lost', () => {
  assert.match(toldTo(lost), '--without n1')
  for (const error of [strange, full, createHostRefusedCallError('n1', 'be inspected', { code: 'state', text: 'x' })])
    assert.not.match(toldTo(error), '--without')
})

test('a host that answers is got back by what it says', () => {
  assert.match(toldTo(strange), 'quorate trust')
  assert.is(toldTo(full), 'on n1: rm /var/lib/quorate/files; then deploy again')
  assert.match(
    toldTo(createHostRefusedCallError('n1', 'be inspected', { code: 'state', text: 'x' })),
    'fix the problem reported by n1',
  )
})

test.run()
