/** Counts the logins that uploads and guests need. Uses real OpenSSH servers. */
import { randomBytes } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { wallClock } from '../../scripts/lib/clock.ts'
import { openHostSession } from '../../scripts/lib/hosts/session.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { dialTcp } from '../../scripts/lib/ssh/login.ts'
import type { SshHostConnector } from '../../scripts/lib/ssh/remote.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { createSshSandbox, openSshSkipReason } from './loopback-sshd.ts'

const box = createSshSandbox()
test.after(() => box.close())
const real = testUnlessSkipped(openSshSkipReason, test)

/** One server is the node and all its guests. `sockets` has the connections to the node, and `logins` the hosts' names. */
async function startNode(...settings: readonly string[]) {
  const key = box.key('lab')
  const { port, pin } = await box.sshd(key, 'Subsystem sftp internal-sftp', 'PermitOpen 127.0.0.1:*', ...settings)
  const endpoint = { address: '127.0.0.1', port, user: userInfo().username }
  const node = { addresses: [endpoint.address], port, user: endpoint.user, via: [] }
  const guest = { ...node, via: ['node'] }
  const routes = { node, a: guest, b: guest, c: guest }
  const sockets: Duplex[] = []
  const logins: string[] = []
  const connector = createSshConnector({
    routes,
    knownHosts: parseKnownHosts(pin),
    identity: { privateKey: readFileSync(key, 'utf8') },
    async dial(address) {
      sockets.push(await dialTcp(address, port))
      return sockets.at(-1)!
    },
  })
  const connect: SshHostConnector = (host, route) => {
    logins.push(host)
    return connector(host, route)
  }
  const session = openHostSession(connect, routes, 'token', wallClock)
  return { endpoint, sockets, logins, session, connectToNode: () => connect('node', node) }
}

function createUpload(bytes: number) {
  return { path: join(box.folder, randomBytes(8).toString('hex')), content: randomBytes(bytes) }
}

for (const [sessions, logins] of [
  [10, 1],
  [2, 1],
  [1, 2],
])
  real(`with MaxSessions ${sessions}, uploads and concurrent calls need ${logins} login(s)`, async () => {
    const { sockets, connectToNode } = await startNode(`MaxSessions ${sessions}`)
    const remote = await connectToNode()
    const echo = async (word: string) => (await remote.exec('sh -s', `echo ${word}\n`, 30_000, [])).stdout
    await echo('first')

    const files = [0, 1, 30_000, 30_001, 3_000_000].map(createUpload)
    await remote.put(files.slice(0, 1), 30_000)
    await remote.put(files.slice(1), 30_000)
    for (const { path, content } of files) assert.ok(readFileSync(path).equals(content), `${content.length} bytes`)
    assert.equal(await Promise.all(['a', 'b', 'c'].map(echo)), ['a\n', 'b\n', 'c\n'])
    assert.is(sockets.length, logins)

    sockets.at(-1)?.destroy()
    await expectFailure(remote.put([createUpload(1)], 30_000))
    remote.close()
    assert.ok(sockets.every(({ destroyed }) => destroyed))
  })

real('with MaxSessions 2, a short call after an upload does not wait for a long one', async () => {
  const { connectToNode } = await startNode('MaxSessions 2')
  const remote = await connectToNode()
  await remote.put([createUpload(1)], 30_000)

  const { path } = createUpload(0)
  const long = remote.exec('sh -s', `until [ -e ${path} ]; do sleep 0.1; done\n`, 30_000, [])
  await Promise.all([long, remote.exec('sh -s', `touch ${path}\n`, 30_000, [])])
  await remote.put([createUpload(1)], 30_000)
  remote.close()
})

real('SFTP is started again if the server has ended it', async () => {
  const pidFile = join(box.folder, 'sftp.pid')
  const server = join(box.folder, 'sftp-server')
  writeFileSync(server, `echo $$ >${pidFile}\nexec /usr/lib/openssh/sftp-server\n`)
  const { connectToNode } = await startNode(`ForceCommand [ "$SSH_ORIGINAL_COMMAND" = true ] || exec sh ${server}`)
  const remote = await connectToNode()
  await remote.put([createUpload(1)], 30_000)

  const pid = Number(readFileSync(pidFile, 'utf8'))
  process.kill(pid)
  do await remote.exec('true', '', 30_000)
  while (existsSync(`/proc/${pid}`))
  await remote.exec('true', '', 30_000)

  const file = createUpload(1)
  await remote.put([file], 30_000)
  assert.ok(existsSync(file.path))
  remote.close()
})

real('guests share a connection to their node, which ends with the last of them', async () => {
  const { sockets, session } = await startNode()
  await Promise.all(['a', 'b'].map((guest) => session.loginKeys(guest)))
  await session.loginKeys('c')
  assert.is(sockets.length, 1)

  session.close()
  await new Promise(setImmediate)
  assert.ok(sockets[0]?.destroyed)
})

real('after a reconnect, the login to a guest begins with a new login to its node', async () => {
  const { sockets, session } = await startNode()
  await Promise.all(['a', 'b'].map((guest) => session.loginKeys(guest)))
  session.reconnect('a')
  await session.loginKeys('a')
  assert.is(sockets.length, 2)

  await session.put('b', [createUpload(1)], 30_000)
  assert.is(sockets.length, 2, 'the other guest keeps its connection')
  session.close()
})

real('a guest is reached although the shared connection to its node has broken', async () => {
  const { sockets, session } = await startNode()
  await session.loginKeys('a')
  sockets[0]?.destroy()
  await session.loginKeys('b')
  assert.is(sockets.length, 2)
  session.close()
})

real('the login after a reconnect proves its own endpoint, and no other', async () => {
  const { endpoint, logins, session } = await startNode()
  await session.loginKeys('node')
  session.reconnect('node')
  const [error] = await Promise.all([session.testLoginSinceReconnect('node', endpoint), session.loginKeys('node')])
  assert.equal([error, logins.length], [null, 2])

  const stranger = { ...endpoint, user: 'no-such-user' }
  assert.ok(await session.testLoginSinceReconnect('node', stranger))
  session.reconnect('node', [{ ...endpoint, address: '127.0.0.2' }])
  assert.ok(await session.testLoginSinceReconnect('node', { ...endpoint, address: '127.0.0.2' }), 'it has fallen back')
  session.close()
})

test.run()
