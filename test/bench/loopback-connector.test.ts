import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { createServer, type AddressInfo } from 'node:net'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { createLoopbackConnector } from '../../scripts/lib/bench/loopback-connector.ts'
import { createSshConnector } from '../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../scripts/lib/ssh/known-hosts.ts'
import { openSshSkipReason } from '../ssh/loopback-sshd.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { startNodeAndGuest } from './node-and-guest.ts'

type Hosts = Awaited<ReturnType<typeof startNodeAndGuest>>

const test = suite<{ hosts: Hosts }>('jump hosts on loopback')
const sshTest = testUnlessSkipped(openSshSkipReason, test)

test.before(async (context) => {
  if (openSshSkipReason === null) context.hosts = await startNodeAndGuest()
})
test.after(({ hosts }) => hosts?.close())

function loadKeys({ servers }: Hosts) {
  const pins = ['node', 'guest'].map((host) => `* ${readFileSync(`${servers.hostKey(host)}.pub`, 'utf8')}`)
  return {
    knownHosts: parseKnownHosts(pins.join('')),
    identity: { privateKey: readFileSync(servers.identity, 'utf8') },
  }
}

sshTest(
  'a guest is reached through its node, and the connection reports the endpoint that the lab defines',
  async ({ hosts }) => {
    const node = { addresses: ['127.0.1.1'], port: 1, user: 'admin', via: [] }
    const guest = { ...node, addresses: ['127.0.1.2'], via: ['node'] }
    const ports = { '127.0.1.1': hosts.servers.port('node'), '127.0.1.2': hosts.servers.port('guest') }
    const connection = await createLoopbackConnector({ ...loadKeys(hosts), routes: { node } }, ports)('guest', guest)
    const { stdout } = await connection.exec('printf %s "$QUORATE_ROOT"', '', 30_000)
    connection.close()
    assert.is(stdout, join(hosts.folder, 'guest'))
    assert.equal(connection.endpoint, { address: '127.0.1.2', port: 1, user: 'admin' })
    assert.ok(hosts.nodeRoundTrips() > 0)
  },
)

sshTest('a jump host refuses to forward to any address except 127.0.0.1', async ({ hosts }) => {
  let connections = 0
  const server = createServer((socket) => {
    connections += 1
    socket.destroy()
  }).listen(0, '127.0.0.2')
  await once(server, 'listening')
  const node = { addresses: ['127.0.0.1'], port: hosts.servers.port('node'), user: userInfo().username, via: [] }
  const guest = { ...node, addresses: ['127.0.0.2'], port: (server.address() as AddressInfo).port, via: ['node'] }
  const connect = createSshConnector({ ...loadKeys(hosts), routes: { node } })
  const result = await connect('guest', guest).catch(String)
  server.close()
  assert.is(connections, 0)
  assert.match(typeof result === 'string' ? result : '', /prohibited|forward/i)
})

test.run()
