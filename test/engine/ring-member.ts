/** A one-member quorum with scripted responses, and a clock that advances only on waits and probes. */
import { FailureError } from '../../scripts/lib/failure.ts'
import { fakeSession } from '../deployment/raw-calls.ts'

/**
 * `rings` has the ring that the member reports at each probe, and the last entry repeats. "gone" means no response and
 * "garbage" an unreadable one. In seconds, `within` is the time allowed to join a ring, `pauses` the time allowed
 * outside it, and `each` the duration of a probe.
 */
export function fakeRingMember(rings: readonly string[], { within = 5, each = 0, pauses = 0 } = {}) {
  let now = 0
  let probes = 0
  const session = fakeSession(() => {
    const ring = rings[Math.min(probes, rings.length - 1)] ?? ''
    const output = `ring ${ring}\n`
    probes += 1
    now += each * 1000
    if (ring === 'gone')
      return Promise.reject(
        new FailureError({ code: 'host-unreachable', what: 'a is gone', where: 'a', now: '-', next: '-' }, 4),
      )
    if (ring === 'garbage') return Promise.resolve({ records: [['ran', '0', 'x']], refused: null })
    return Promise.resolve({
      records: [
        ['ran', '0', '0', String(output.length), '0'],
        ['said', Buffer.from(output).toString('base64')],
      ],
      refused: null,
    })
  })
  const clock = {
    now: () => now,
    sleep: (ms: number) => Promise.resolve(void (now += ms)),
    after: () => () => {},
  }
  const up = {
    title: 'it is in a ring',
    run: ['ring'],
    exit: [0],
    stdout: '^ring [0-9]',
    withinSeconds: within,
    pausesSeconds: pauses,
  }
  const group = {
    id: 'corosync',
    kind: 'quorum',
    minimum: 1,
    soakSeconds: 15,
    members: [{ id: 'corosync@a', host: 'a', votes: 1, needs: [], provides: [], up: [up] }],
    agree: [{ title: 'the ring id', run: ['ring'], pick: '^ring (\\S+)', across: 'same' }],
  } as const
  return { session, clock, view: { group, members: group.members } }
}
