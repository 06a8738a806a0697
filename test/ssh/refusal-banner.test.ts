/**
 * A loopback server that sends one line and disconnects, as sshd does with too many unauthenticated connections or
 * after several rejected keys.
 */
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import type { SshConnectOptions } from '../../scripts/lib/ssh/remote.ts'
import { generateSshKeyPair, createSshServer, type SshRequestHandlers } from '../../scripts/lib/simulator/ssh-server.ts'
import { createSshHostKeyScanner } from '../../scripts/lib/ssh/key-scan.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { expectFailure } from '../tools/assert-refused.ts'

const key = generateSshKeyPair()
const rejectWith = (line: string) => (socket: Socket) =>
  void socket
    .on('error', () => {})
    .resume()
    .end(line)

/** `answer` handles each connection and receives its zero-based index. */
async function withServer<T>(
  answer: (socket: Socket, number: number) => void,
  use: (options: SshConnectOptions, way: SshConnectOptions['routes'][string]) => Promise<T>,
): Promise<{ readonly result: T; readonly connections: number }> {
  let connections = 0
  const server = createServer((socket) => answer(socket, connections++))
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done))
  const { port } = server.address() as AddressInfo
  const way = { addresses: ['127.0.0.1'], port, user: 'root', via: [] }
  const knownHosts = parseKnownHosts(`[127.0.0.1]:${port} ${key.publicKey}`)
  try {
    const options = {
      routes: { pve1: way },
      knownHosts,
      identity: { privateKey: key.privateKey },
      pause: () => Promise.resolve(),
    }
    return { result: await use(options, way), connections }
  } finally {
    await new Promise((done) => server.close(done))
  }
}

async function failureOf(promise: Promise<unknown>) {
  return (await expectFailure(promise)).failure
}

for (const line of ['Not allowed at this time\r\n', 'Exceeded MaxStartups\r\n']) {
  test(`if sshd keeps answering "${line.trim()}", the error explains why and advises waiting`, async () => {
    const connect = await withServer(rejectWith(line), (options, way) =>
      failureOf(createSshConnector(options)('pve1', way)),
    )
    assert.match(connect.result.what, /^pve1 cannot be reached: .*PerSourcePenalties.*MaxStartups/)
    assert.is(connect.result.next, 'wait a minute and run again')
    assert.is(connect.connections, 8)
    const keys = await withServer(rejectWith(line), (options, way) =>
      failureOf(createSshHostKeyScanner(options)('pve1', way)),
    )
    assert.match(keys.result.what, 'PerSourcePenalties')
  })
}

test('a connection that MaxStartups rejects is retried, and succeeds', async () => {
  const acceptLogin = createSshServer(key, () => true, { users: ['root'] } as unknown as SshRequestHandlers)
  const answer = (socket: Socket, number: number) =>
    number < 2 ? rejectWith('Exceeded MaxStartups\r\n')(socket) : acceptLogin(socket, () => {})
  const { connections } = await withServer(answer, async (options, way) =>
    (await createSshConnector(options)('pve1', way)).close(),
  )
  assert.is(connections, 3)
})

test('concurrent logins to one server stay below the default of MaxStartups', async () => {
  const acceptLogin = createSshServer(key, () => true, { users: ['root'] } as unknown as SshRequestHandlers)
  let most = 0
  let inProgress = 0
  const answer = (socket: Socket) => {
    most = Math.max(most, (inProgress += 1))
    // The delay lets all concurrent connections arrive first.
    setTimeout(() => {
      inProgress -= 1
      acceptLogin(socket, () => {})
    }, 50)
  }
  const { connections } = await withServer(answer, async (options, way) => {
    const connect = createSshConnector(options)
    const all = await Promise.all(Array.from({ length: 32 }, () => connect('pve1', way)))
    for (const remote of all) remote.close()
  })
  assert.is(connections, 32)
  assert.ok(most < 10, `${most} logins were in progress, and sshd starts rejecting at ten`)
})

test('if a host is unreachable, queued connections fail without each dialling it', async () => {
  let dialled = 0
  const dial = () => Promise.reject(new Error(`no answer ${(dialled += 1)}`))
  const { result } = await withServer(
    () => {},
    (options, way) => {
      const connect = createSshConnector({ ...options, dial })
      return Promise.all(Array.from({ length: 32 }, () => failureOf(connect('pve1', way))))
    },
  )
  for (const { what } of result) assert.match(what, /^pve1 cannot be reached: .*no answer/)
  assert.ok(dialled <= 16, String(dialled))
})

test('logins and key scans retry long enough to outlast a penalty from sshd', async () => {
  let waited = 0
  const acceptLogin = createSshServer(key, () => true, { users: ['root'] } as unknown as SshRequestHandlers)
  const answer = (socket: Socket) =>
    waited < 18_000 ? rejectWith('Not allowed at this time\r\n')(socket) : acceptLogin(socket, () => {})
  const pause = (ms: number) => Promise.resolve(void (waited += ms))
  await withServer(answer, async (options, way) =>
    (await createSshConnector({ ...options, pause })('pve1', way)).close(),
  )
  waited = 0
  const { result } = await withServer(answer, (options, way) =>
    createSshHostKeyScanner({ ...options, pause })('pve1', way),
  )
  assert.equal(
    result.map(({ keys }) => keys.length),
    [1],
  )
})

test('a server that disconnects silently is not retried, and its sshd limits are not blamed', async () => {
  const { result, connections } = await withServer(rejectWith(''), (options, way) =>
    failureOf(createSshConnector(options)('pve1', way)),
  )
  assert.not.match(result.what, 'sshd_config')
  assert.is(connections, 1)
})

test.run()
