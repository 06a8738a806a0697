/** The probe's real program, against servers on loopback. */
import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo, Server } from 'node:net'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { GuestEndpoint } from '../../../renderers/renderer.ts'
import { buildGuestEndpointProbe } from '../../../scripts/lib/hosts/groups/endpoint-probe.ts'

const missing = ['python3', 'openssl'].filter((program) => spawnSync(program, ['--help']).error !== undefined)
const testWithPrograms = (name: string, body: () => Promise<void>) =>
  missing.length === 0 ? test(name, body) : test.skip(`${name} (no ${missing.join(' and ')} here)`, body)

/** Returns the error output, or "up". */
function probe(port: number, more: Partial<GuestEndpoint> = {}): Promise<string> {
  const endpoint = { network: 'lan', address: '127.0.0.1', port, nodes: ['pve1'], bootSeconds: 0, ...more }
  const [program = '', ...args] = buildGuestEndpointProbe(endpoint, 'pve1').run
  return new Promise((resolve) => {
    execFile(program, args, (error, _stdout, stderr) => resolve(error === null ? 'up' : stderr.trim()))
  })
}

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening')
  return (server.address() as AddressInfo).port
}

/** The path is the status to return. */
const respond: RequestListener = ({ url = '' }, response) => {
  if (url !== '/hang') response.writeHead(Number(url.slice(1))).end()
}

testWithPrograms('a member is up only if it returns the expected status in time', async () => {
  const args = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=other -keyout -'.split(' ')
  const pem = execFileSync('openssl', args, { stdio: 'pipe' })
  const [plain, secure] = [createServer(respond), createTlsServer({ key: pem, cert: pem }, respond)]
  const [port, tlsPort] = [await listen(plain), await listen(secure)]
  const results = await Promise.all([
    probe(port),
    probe(port, { path: '/204' }),
    probe(port, { path: '/503' }),
    probe(port, { path: '/200', status: 401 }),
    probe(tlsPort, { path: '/401', tls: true, status: 401 }),
    probe(port, { path: '/hang' }),
  ])
  assert.equal(results, ['up', 'up', 'HTTP status 503', 'HTTP status 200', 'up', 'no response within 5 s'])
  for (const server of [plain, secure]) server.close().closeAllConnections()
  assert.match(await probe(port), 'Connection refused')
})

test.run()
