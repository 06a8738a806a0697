/**
 * Run by haproxy-daemon.test.ts in its own namespaces. Starts HAProxy with rendered files, its servers and its clients,
 * all on loopback. The arguments are the configuration, a second configuration to reload, and the event to simulate.
 * Prints the results of the requests as JSON.
 */
import { execFileSync, spawn } from 'node:child_process'
import { copyFileSync, readFileSync } from 'node:fs'
import { Agent, createServer, request, type RequestOptions, type Server } from 'node:http'
import { request as secureRequest } from 'node:https'
import { connect, createServer as createTcpServer, type Socket } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'

export interface HaproxyTrafficResult {
  readonly asked: number
  readonly failures: readonly string[]
  /** The number of requests that each server handled. */
  readonly answered: Readonly<Record<string, number>>
  /** The server that responded, keyed by Host header. */
  readonly routed: Readonly<Record<string, string>>
  /** The configuration that the daemon reports to be running. */
  readonly runs: 'first' | 'other' | 'neither'
  /** The state of a TCP connection that was open throughout the test. */
  readonly connection: 'goes on' | 'is cut off'
  readonly log: string
}

const virtual = '10.7.0.2'
const router = '10.7.0.1'
const file = '/run/haproxy.cfg'
const timeoutMs = 12_000
const [first = '', other = '', event = ''] = process.argv.slice(2)

const answered: Record<string, number> = {}
const failures: string[] = []
let asked = 0
let isHealthy = true
const finished = new AbortController()
let log = ''

/** Starts a server that responds with its name. The test controls the health of the first server. */
async function serve(name: string, ip: string, port: number): Promise<Server> {
  const server = createServer(({ url }, response) => {
    const healthy = name !== 'wiki1' || isHealthy
    if (url === '/health') return void response.writeHead(healthy ? 200 : 503).end()
    answered[name] = (answered[name] ?? 0) + 1
    setTimeout(() => response.end(name), 5)
  })
  await new Promise<void>((done) => void server.listen(port, ip, done))
  return server
}

/** Rejects unless the status is 200. */
function sendRequest(options: RequestOptions, send: typeof request | typeof secureRequest = request): Promise<string> {
  return new Promise((done, fail) => {
    const pending = send({ path: '/', timeout: 5000, ...options }, (response) => {
      let text = ''
      response.setEncoding('utf8').on('data', (chunk: string) => (text += chunk))
      response.on('error', fail).on('end', () => {
        if (response.statusCode === 200) done(text)
        else fail(new Error(`status ${response.statusCode}`))
      })
    })
    pending.on('error', fail).on('timeout', () => pending.destroy(new Error('no answer')))
    pending.end()
  })
}

/** Sends requests in a loop until the test ends. */
async function runClient(agent: Agent): Promise<void> {
  while (!finished.signal.aborted) {
    asked += 1
    await sendRequest({ host: virtual, port: 80, agent }).catch((error: Error) => failures.push(error.message))
    await sleep(2)
  }
}

function queryDaemon(path: string): Promise<string> {
  return sendRequest({ socketPath: '/run/haproxy/quorate.sock', path, agent: false })
}

async function until(what: string, condition: () => Promise<boolean>): Promise<void> {
  for (const end = Date.now() + timeoutMs; Date.now() < end; await sleep(50)) {
    if (await condition().catch(() => false)) return
  }
  throw new Error(`not in ${timeoutMs / 1000} s: ${what}\n${log}`)
}

/** Waits for `ms` and for at least a hundred requests, which can take longer on a busy machine. */
async function waitForTraffic(ms: number): Promise<void> {
  const before = asked
  await sleep(ms)
  await until('a hundred more requests', () => Promise.resolve(asked > before + 100))
}

function areBothServersUp(): Promise<boolean> {
  return queryDaemon('/metrics?scope=backend').then((text) =>
    /^haproxy_backend_active_servers\{proxy="wiki"\} 2$/m.test(text),
  )
}

async function runningConfig(): Promise<HaproxyTrafficResult['runs']> {
  const fingerprint = await queryDaemon('/')
  if (readFileSync(first, 'utf8').includes(fingerprint)) return 'first'
  return readFileSync(other, 'utf8').includes(fingerprint) ? 'other' : 'neither'
}

/** Reloads HAProxy as systemd does. */
const reload = () => daemon.kill('SIGUSR2')

const events: Readonly<Record<string, (wiki1: Server) => Promise<void>>> = {
  /** The server fails its health check, gets no more requests, and then stops. */
  leaves: async (server) => {
    isHealthy = false
    await until('wiki1 is seen to be away', async () => !(await areBothServersUp()))
    server.close()
    server.closeAllConnections()
    await waitForTraffic(1000)
  },
  /**
   * The server stops without warning while it handles a request. At any other moment HAProxy might notice before a
   * client does, because one failed check is enough if no check has passed yet.
   */
  dies: async (server) => {
    server.on('request', ({ url }) => {
      if (url === '/health') return
      server.close()
      server.closeAllConnections()
    })
    await until('wiki1 has ended', () => Promise.resolve(!server.listening))
    await waitForTraffic(1000)
  },
  reloads: async () => {
    copyFileSync(other, file)
    reload()
    await until('the other file runs', async () => (await runningConfig()) === 'other')
    await sleep(1000)
    copyFileSync(first, file)
    reload()
    await until('the first file runs', async () => (await runningConfig()) === 'first')
    // The master process ignores the signal for a moment after it has loaded a file.
    await sleep(1000)
    copyFileSync(other, file)
    reload()
    await until('the other file runs again', async () => (await runningConfig()) === 'other')
    await waitForTraffic(500)
  },
  /** Another process already listens on a port that the second configuration needs. */
  'cannot reload': async () => {
    await new Promise<void>((done) => void createServer().listen(82, router, done))
    copyFileSync(other, file)
    reload()
    await until('it has given up', () => Promise.resolve(log.includes('Loading failure!')))
    await sleep(500)
  },
}

const wiki1 = await serve('wiki1', '10.7.0.21', 8080)
await serve('wiki2', 'fd00:7::22', 8081)
await serve('files1', '10.7.0.24', 80)
await new Promise<void>((done) => void createTcpServer((socket) => socket.pipe(socket)).listen(143, '10.7.0.3', done))

copyFileSync(first, file)
const daemon = spawn('haproxy', ['-Ws', '-f', file, '-p', '/run/haproxy.pid', '-S', '/run/haproxy-master.sock'])
daemon.stderr.setEncoding('utf8').on('data', (chunk: string) => (log += chunk))
// The virtual IPs are not assigned yet, as if another host had them.
await until('both servers answer', areBothServersUp)
for (const ip of [virtual, router]) execFileSync('ip', ['addr', 'add', `${ip}/32`, 'dev', 'lo'])

const routed: Record<string, string> = {}
for (const host of ['files.front.example', 'FILES.front.example:80', 'other.example']) {
  routed[host] = await sendRequest({ host: virtual, port: 80, headers: { host }, agent: false })
}
// The certificate is self-signed.
const secure = {
  host: virtual,
  port: 443,
  headers: { host: 'files.front.example' },
  agent: false,
  rejectUnauthorized: false,
}
routed['by TLS'] = await sendRequest(secure, secureRequest)
const open = connect(143, router)
const echoes = (socket: Socket) =>
  new Promise<boolean>((done) => {
    if (socket.destroyed) return done(false)
    socket.once('data', () => done(true)).once('close', () => done(false))
    socket.write('x')
    setTimeout(() => done(false), timeoutMs)
  })
if (!(await echoes(open))) throw new Error('the TCP server does not answer')

const agents = [new Agent({ keepAlive: true }), new Agent({ keepAlive: false })]
const streams = [...agents, ...agents, ...agents].map(runClient)
await waitForTraffic(500)
await until('both servers have had their share', () =>
  Promise.resolve(['wiki1', 'wiki2'].every((name) => (answered[name] ?? 0) > 20)),
)
await events[event]?.(wiki1)
const outcome: Omit<HaproxyTrafficResult, 'asked'> = {
  runs: await runningConfig(),
  connection: (await echoes(open)) ? 'goes on' : 'is cut off',
  failures,
  answered,
  routed,
  log,
}
finished.abort()
await Promise.all(streams)
process.stdout.write(`${JSON.stringify({ ...outcome, asked })}\n`, () => process.exit())
