/** The wait for a guest's login is as long as it can be of use, and keeps the advice of a guest that responds. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { waitForLogin } from '../../scripts/lib/hosts/wait-for-login.ts'
import {
  createSshdRejectionError,
  createSshLoginError,
  sshEndpointUnreachableError,
} from '../../scripts/lib/ssh/connect-errors.ts'
import { instantClock } from '../deployment/labs/fake-cluster.ts'
import { fakeSession } from '../deployment/raw-calls.ts'

const refused = createSshLoginError('mail', '192.0.2.7', 'root', { level: 'client-authentication' })
const down = sshEndpointUnreachableError('mail', '192.0.2.7', 'timed out')
const throttled = createSshdRejectionError('mail', '192.0.2.7', 'Not allowed at this time')

async function wait(errorAt: (seconds: number) => Error, awaitsKeys = false) {
  const clock = instantClock(0)
  const start = clock.now()
  const elapsed = () => (clock.now() - start) / 1000
  const session = { ...fakeSession(() => Promise.reject(errorAt(elapsed()))), reconnect() {} }
  const problem = await waitForLogin({ session, clock }, 'mail', { seconds: 300, awaitsKeys })
  return [Math.round(elapsed() / 10) * 10, problem?.next]
}

test('a refused key ends the wait early, with its own advice', async () => {
  assert.equal(await wait(() => refused), [20, refused.failure.next])
  assert.equal(await wait((seconds) => (seconds < 100 ? down : refused)), [120, refused.failure.next])
})

test('throttling does not hide a refused key', async () => {
  assert.equal(await wait((seconds) => (seconds < 2 ? refused : throttled)), [20, refused.failure.next])
})

test('a new VM gets all its time to install the key', async () => {
  assert.equal(await wait(() => refused, true), [300, refused.failure.next])
})

test('a guest that does not respond gets all its time, even after a refusal', async () => {
  assert.equal(await wait((seconds) => (seconds < 5 ? refused : down)), [300, null])
})

test.run()
