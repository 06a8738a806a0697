/** A quorum of one member that says what it is told to, and a clock that only waiting moves. */
import { FailureError } from '../../../scripts/lib/failure.ts'
import { fakeSession } from '../raw-calls.ts'

/**
 * What the one member says of its ring, look by look; the last word stays; "gone" is no answer, and "garbage" none that can be read. `within`: how long it may take to be in one; `pauses`: how long it may be out of it; `each`: how long a look takes.
 * Seconds.
 */
export function ringMember(rings: readonly string[], { within = 5, each = 0, pauses = 0 } = {}) {
  let now = 0
  let looks = 0
  const session = fakeSession(() => {
    const ring = rings[Math.min(looks, rings.length - 1)] ?? ''
    const said = `ring ${ring}\n`
    looks += 1
    now += each * 1000
    if (ring === 'gone')
      return Promise.reject(
        new FailureError({ code: 'host-unreachable', what: 'a is gone', where: 'a', now: '-', next: '-' }, 4),
      )
    if (ring === 'garbage') return Promise.resolve({ records: [['ran', '0', 'x']], refused: null })
    return Promise.resolve({
      records: [
        ['ran', '0', '0', String(said.length), '0'],
        ['said', Buffer.from(said).toString('base64')],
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
