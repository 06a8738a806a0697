/** The advice that the user gets if hosts cannot be queried. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { UnusableHostError } from '../../../scripts/lib/ssh/remote.ts'
import { malformedReplyError, refusedCallError } from '../../../scripts/lib/hosts/call-errors.ts'
import { refuseHostsNotReadyToDeploy, refuseUnreachableHosts } from '../../../scripts/lib/hosts/state/readiness.ts'
import { renderSmallLab } from '../../deployment/labs/small-lab.ts'
import { UntrustedSshHostKeyError } from '../../../scripts/lib/ssh/connect-errors.ts'

const lost = new FailureError(
  { code: 'host-unreachable', what: 'n1 cannot be reached', where: 'n1', now: '-', next: '-' },
  4,
)
const strange = new UntrustedSshHostKeyError(
  { code: 'host-key-unpinned', what: 'the key of n1 is not pinned', where: 'n1', now: '-', next: '-' },
  4,
)
const full = malformedReplyError('n1', 'its files are damaged', undefined, 'on n1: rm /var/lib/quorate/files')

function adviceFor(
  error: FailureError,
  hosts = ['n1', 'n2', 'n3'],
  without: readonly string[] = [],
  command?: 'restore' | 'rebuild',
): string {
  const answered = new Map(error instanceof UnusableHostError ? [['n1', error] as const] : [])
  const away = new Map([['n1', error.failure.what]])
  try {
    refuseUnreachableHosts(
      { facts: new Map(), unreachable: away, reachableErrors: answered },
      renderSmallLab({ body: 'one' }, {}, hosts),
      without,
      command,
    )
  } catch (refused) {
    return (refused as FailureError).failure.next
  }
  return ''
}

test('--without is suggested only for a host that does not respond at all', () => {
  assert.match(adviceFor(lost), '--without n1')
  for (const error of [strange, full, refusedCallError('n1', 'be inspected', { code: 'state', text: 'x' })])
    assert.not.match(adviceFor(error), '--without')
})

test('--without is not suggested if the remaining nodes are too few for the lock', () => {
  for (const advice of [adviceFor(lost, ['n1']), adviceFor(lost, ['n1', 'n2']), adviceFor(lost, undefined, ['n3'])])
    assert.match(advice, /reachable; then deploy again$/)
})

test('restore suggests --without, but rebuild does not because it lacks that option', () => {
  assert.match(adviceFor(lost, undefined, [], 'restore'), 'then run again; or use --without n1')
  assert.match(adviceFor(lost, undefined, [], 'rebuild'), /reachable; then run again$/)
})

test('a host that responds with an error gets the advice for that error', () => {
  assert.match(adviceFor(strange), 'quorate trust')
  assert.is(adviceFor(full), 'on n1: rm /var/lib/quorate/files; then deploy again')
  assert.match(
    adviceFor(refusedCallError('n1', 'be inspected', { code: 'state', text: 'x' })),
    'fix the problem reported by n1',
  )
})

test('a host that stops answering during a run is not ready for its files', () => {
  const inspection = { facts: new Map(), unreachable: new Map([['n1', lost.failure.what]]), reachableErrors: new Map() }
  const target = renderSmallLab({ body: 'one' })
  assert.throws(() => refuseHostsNotReadyToDeploy(inspection, target, []), /n1 cannot be reached/)
})

test.run()
