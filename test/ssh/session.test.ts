import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { openHostSession } from '../../scripts/lib/hosts/session.ts'
import { wallClock } from '../../scripts/lib/clock.ts'
import { rawQuery, rawWrite } from '../deployment/raw-calls.ts'

const ways = { n1: { addresses: ['192.0.2.1'], port: 22, user: 'root', via: [] } }
const turn = () => new Promise((resolve) => setImmediate(resolve))

/** Fake connections whose calls finish only when the test releases them, and never after the connection is closed. */
function bench() {
  const connections: { closed: boolean; readonly waiting: (() => void)[] }[] = []
  const connect: SshHostConnector = () => {
    const own = { closed: false, waiting: [] as (() => void)[] }
    connections.push(own)
    return Promise.resolve({
      endpoint: { address: '192.0.2.1', port: 22, user: 'root' },
      exec: () => new Promise((resolve) => own.waiting.push(() => resolve({ exit: 0, stdout: 'end\n', stderr: '' }))),
      put: () => Promise.resolve(),
      keys: () => Promise.resolve([]),
      close: () => {
        own.closed = true
      },
    })
  }
  return { connections, session: openHostSession(connect, ways, 'token', wallClock) }
}

test('after a reconnect, the old connection is closed only when its calls have finished', async () => {
  const { connections, session } = bench()
  const probe = rawQuery(session, 'n1', 'probe', [], [], 1000)
  await turn()
  session.reconnect('n1')
  await turn()
  assert.is(connections[0]?.closed, false)
  const next = rawQuery(session, 'n1', 'probe', [], [], 1000)
  await turn()
  assert.is(connections.length, 2)
  connections[0]?.waiting[0]?.()
  await probe
  await turn()
  assert.is(connections[0]?.closed, true)
  assert.is(connections[1]?.closed, false)
  connections[1]?.waiting[0]?.()
  await next
})

test('the number of idle connections is limited, except for nodes that hold the lease', async () => {
  const names = Array.from({ length: 300 }, (_, index) => `n${index}`)
  let [opened, now, most] = [0, 0, 0]
  const connect: SshHostConnector = () => {
    opened += 1
    now += 1
    most = Math.max(most, now)
    return Promise.resolve({
      endpoint: { address: '192.0.2.1', port: 22, user: 'root' },
      exec: () => Promise.resolve({ exit: 0, stdout: 'end\n', stderr: '' }),
      put: () => Promise.resolve(),
      keys: () => Promise.resolve([]),
      close: () => void (now -= 1),
    })
  }
  const session = openHostSession(connect, Object.fromEntries(names.map((name) => [name, ways.n1])), 'token', wallClock)
  for (const name of names) await rawQuery(session, name, 'probe', [], [], 1000)
  for (const name of names.slice(-60)) await rawQuery(session, name, 'probe', [], [], 1000)
  assert.is(opened, names.length, 'the most recently used connections stay open')
  assert.is(most, 65)
  await rawQuery(session, 'n0', 'probe', [], [], 1000)
  assert.is(opened, names.length + 1)
  for (const name of names) await rawQuery(session, name, 'lease', ['take'], [], 1000)
  const before = opened
  for (const name of names) await rawQuery(session, name, 'lease', ['renew'], [], 1000)
  assert.is(opened, before, 'nodes that hold the lease are not logged in to again')
  session.close()
})

test('SFTP is started when a generation is opened, and not before', async () => {
  const begun: string[] = []
  const connect: SshHostConnector = () =>
    Promise.resolve({
      endpoint: { address: '192.0.2.1', port: 22, user: 'root' },
      exec: (_, text) => {
        begun.push(/^main '([a-z]+)/.exec(text)?.[1] ?? '')
        return Promise.resolve({ exit: 0, stdout: 'end\n', stderr: '' })
      },
      put: () => Promise.resolve(),
      prepareUploads: () => void begun.push('files'),
      keys: () => Promise.resolve([]),
      close: () => {},
    })
  const session = openHostSession(connect, ways, 'token', wallClock)
  await rawQuery(session, 'n1', 'inspect', [], [], 1000)
  await rawWrite(session, 'n1', 'open', ['g1'], [], 1000)
  await rawWrite(session, 'n1', 'stage', ['g1'], [], 1000)
  assert.equal(begun, ['inspect', 'files', 'open', 'stage'])
  session.close()
})

test('closing a session closes all connections, including replaced ones', async () => {
  const { connections, session } = bench()
  void rawQuery(session, 'n1', 'probe', [], [], 1000)
  await turn()
  session.reconnect('n1')
  void rawQuery(session, 'n1', 'probe', [], [], 1000)
  await turn()
  session.close()
  await turn()
  assert.equal(
    connections.map(({ closed }) => closed),
    [true, true],
  )
})

test('the clock is monotonic even if the system time is changed', () => {
  const { now } = Date
  const before = wallClock.now()
  try {
    Date.now = () => 0
    const after = wallClock.now()
    assert.ok(after >= before && after < before + 60_000)
  } finally {
    Date.now = now
  }
})

test.run()
