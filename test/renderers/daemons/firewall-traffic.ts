/**
 * Run by firewall-daemon.test.ts in its own namespaces. Simulates the host gate1 of the lab "walled", listening on all
 * tested ports, and remote clients that try to connect. The arguments are two folders with the host's old and new
 * files. Prints as JSON which clients could connect after each file change.
 */
import { execFileSync, spawn } from 'node:child_process'
import { copyFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'

/** The clients that could connect, keyed by the latest change. */
export type FirewallTrafficResult = Readonly<Record<string, readonly string[]>>

const [oldFolder = '', newFolder = '', clientNamespace = ''] = process.argv.slice(2)
const host = { uplink: '192.0.2.11', uplink6: '2001:db8:1::11', lan: '10.3.0.11', lan6: 'fd00:3::11' }

/** Maps "client PORT" to the source address, destination address and port. */
const attempts = {
  'office 22': ['203.0.113.20', host.uplink, 22],
  'office6 22': ['2001:db8:7::20', host.uplink6, 22],
  'lan 2222': ['10.3.0.77', host.lan, 2222],
  'lan6 22': ['fd00:3::77', host.lan6, 22],
  'stranger 22': ['198.51.100.77', host.uplink, 22],
  'stranger6 22': ['2001:db8:9::77', host.uplink6, 22],
  'stranger 443': ['198.51.100.77', host.uplink, 443],
  'stranger6 8005': ['2001:db8:9::77', host.uplink6, 8005],
  'stranger 9000': ['198.51.100.77', host.uplink, 9000],
  'stranger6 9000': ['2001:db8:9::77', host.uplink6, 9000],
  'lan 9100': ['10.3.0.77', host.lan, 9100],
} as const

/** Runs the clients, in a process in the other network namespace. */
async function runClients(): Promise<void> {
  const open = ([from, to, port]: readonly [string, string, number]) =>
    new Promise<Socket | null>((done) => {
      const socket = connect({ host: to, port, localAddress: from })
      const giveUp = () => {
        if (!socket.connecting) return
        socket.destroy()
        done(null)
      }
      socket.on('connect', () => done(socket)).on('error', () => done(null))
      // The kernel responds for the host immediately. On a busy machine this process may see the response late, but
      // still before setImmediate callbacks run.
      setTimeout(() => setImmediate(giveUp), 200)
    })
  const kept = await open(attempts['stranger 443'])
  const echoes = () =>
    new Promise<boolean>((done) => {
      kept?.once('data', () => done(true)).write('x')
      setTimeout(() => done(false), 5000)
    })
  process.stdout.write('ready\n')
  for await (const _ of createInterface(process.stdin)) {
    const pending = Object.entries(attempts).map(async ([name, attempt]) => {
      const socket = await open(attempt)
      socket?.destroy()
      return socket === null ? [] : [name]
    })
    const connected = [...(await Promise.all(pending)).flat(), ...((await echoes()) ? ['who was in before'] : [])]
    process.stdout.write(`${JSON.stringify(connected)}\n`)
  }
}

async function runHost(): Promise<void> {
  for (const port of new Set(Object.values(attempts).map(([, , each]) => each))) {
    await new Promise<void>((done) => void createServer((socket) => socket.pipe(socket)).listen(port, '::', done))
  }
  const client = spawn('nsenter', [
    `--net=${clientNamespace}`,
    process.execPath,
    ...nodeTypeScriptArgs(import.meta.filename),
  ])
  client.stderr.pipe(process.stderr)
  const results = createInterface(client.stdout)[Symbol.asyncIterator]()
  await results.next()
  const outcome: Record<string, readonly string[]> = {}
  for (const [stage, folder, file] of [
    ['opened', oldFolder, 'firewall.nft'],
    ['shut', oldFolder, 'firewall.shut.nft'],
    ['opened for more', newFolder, 'firewall.nft'],
    ['shut for others', newFolder, 'firewall.shut.nft'],
  ] as const) {
    copyFileSync(`${folder}/${file}`, `/etc/quorate/${file}`)
    execFileSync('nft', ['-f', '/etc/quorate/firewall.nft'])
    client.stdin.write('\n')
    const { value } = await results.next()
    outcome[stage] = JSON.parse(String(value)) as string[]
  }
  process.stdout.write(`${JSON.stringify(outcome)}\n`, () => process.exit())
}

await (clientNamespace === '' ? runClients() : runHost())
