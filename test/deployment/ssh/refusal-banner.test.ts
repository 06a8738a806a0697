/**
 * A loopback server that sends one line and disconnects, as sshd does with too many unauthenticated connections or
 * after several rejected keys.
 */
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseKnownHosts } from '../../../scripts/lib/deployment/ssh/known-hosts.ts'
import type { SshConnectOptions } from '../../../scripts/lib/deployment/ssh/remote.ts'
import {
  generateSshKeyPair,
  createSshServer,
  type SshRequestHandlers,
} from '../../../scripts/lib/twin/simulated/ssh-server.ts'
import { createSshHostKeyScanner } from '../../../scripts/lib/deployment/ssh/key-scan.ts'
import { createSshConnector } from '../../../scripts/lib/deployment/ssh/connector.ts'
import { expectFailure } from '../../tools/failure-of.ts'

const key = generateSshKeyPair()
const turnAway = (line: string) => (socket: Socket) =>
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

async function whyNot(promise: Promise<unknown>) {
  return (await expectFailure(promise)).failure
}

for (const line of ['Not allowed at this time\r\n', 'Exceeded MaxStartups\r\n']) {
  test(`whom sshd turns away again and again is told why, and to wait: ${line.trim()}`, async () => {
    const connect = await withServer(turnAway(line), (options, way) => whyNot(createSshConnector(options)('pve1', way)))
    assert.match(connect.result.what, /^pve1 cannot be reached: .*PerSourcePenalties.*MaxStartups/)
    assert.is(connect.result.next, 'wait a minute and run again')
    assert.is(connect.connections, 8)
    const keys = await withServer(turnAway(line), (options, way) =>
      whyNot(createSshHostKeyScanner(options)('pve1', way)),
    )
    assert.match(keys.result.what, 'PerSourcePenalties')
  })
}

test('a connection that is turned away with many others comes in a little later', async () => {
  const letIn = createSshServer(key, () => true, { users: ['root'] } as unknown as SshRequestHandlers)
  const answer = (socket: Socket, number: number) =>
    number < 2 ? turnAway('Exceeded MaxStartups\r\n')(socket) : letIn(socket, () => {})
  const { connections } = await withServer(answer, async (options, way) =>
    (await createSshConnector(options)('pve1', way)).close(),
  )
  assert.is(connections, 3)
})

test('no more come in to one server at the same time than it takes', async () => {
  const letIn = createSshServer(key, () => true, { users: ['root'] } as unknown as SshRequestHandlers)
  let most = 0
  let onTheWay = 0
  const answer = (socket: Socket) => {
    most = Math.max(most, (onTheWay += 1))
    // The delay lets all concurrent connections arrive first.
    setTimeout(() => {
      onTheWay -= 1
      letIn(socket, () => {})
    }, 50)
  }
  const { connections } = await withServer(answer, async (options, way) => {
    const connect = createSshConnector(options)
    const all = await Promise.all(Array.from({ length: 32 }, () => connect('pve1', way)))
    for (const remote of all) remote.close()
  })
  assert.is(connections, 32)
  assert.ok(most < 10, `${most} were on their way in, and sshd turns some away from the tenth on`)
})

test('where nobody answers, not everybody who waits has to find it out', async () => {
  let dialled = 0
  const dial = () => Promise.reject(new Error(`no answer ${(dialled += 1)}`))
  const { result } = await withServer(
    () => {},
    (options, way) => {
      const connect = createSshConnector({ ...options, dial })
      return Promise.all(Array.from({ length: 32 }, () => whyNot(connect('pve1', way))))
    },
  )
  for (const { what } of result) assert.match(what, /^pve1 cannot be reached: .*no answer/)
  assert.ok(dialled <= 16, String(dialled))
})

test('who asked for the keys too often is let in again by the time that trust gives up', async () => {
  let waited = 0
  const letIn = createSshServer(key, () => true, { users: ['root'] } as unknown as SshRequestHandlers)
  const answer = (socket: Socket) =>
    waited < 18_000 ? turnAway('Not allowed at this time\r\n')(socket) : letIn(socket, () => {})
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

test('a server that hangs up without a word is not said to have turned anybody away, and is not asked again', async () => {
  const { result, connections } = await withServer(turnAway(''), (options, way) =>
    whyNot(createSshConnector(options)('pve1', way)),
  )
  assert.not.match(result.what, 'sshd_config')
  assert.is(connections, 1)
})

test.run()
