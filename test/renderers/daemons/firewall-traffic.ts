/**
 * Run in namespaces of its own by firewall-daemon.test.ts: the host gate1 of the lab "walled" with all ports open, and somebody far away who knocks.
 * Arguments: two folders with the host's files, as they are and as they will be. Says in JSON who came in, after each file that was changed.
 */
import { execFileSync, spawn } from 'node:child_process'
import { copyFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { typescript } from '../../tools/typescript.ts'

/** By what was done last: who came in. */
export type Outcome = Readonly<Record<string, readonly string[]>>

const [old = '', young = '', far = ''] = process.argv.slice(2)
const host = { uplink: '192.0.2.11', uplink6: '2001:db8:1::11', lan: '10.3.0.11', lan6: 'fd00:3::11' }

/** "who PORT": from where to where. */
const knocks = {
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

/** Who knocks, in a process that lives in the other namespace. */
async function visit(): Promise<void> {
  const open = ([from, to, port]: readonly [string, string, number]) =>
    new Promise<Socket | null>((done) => {
      const socket = connect({ host: to, port, localAddress: from })
      const giveUp = () => {
        if (!socket.connecting) return
        socket.destroy()
        done(null)
      }
      socket.on('connect', () => done(socket)).on('error', () => done(null))
      // The kernel answers for the host at once. On a busy machine this process may be late to see it, but sees it before what is immediate.
      setTimeout(() => setImmediate(giveUp), 200)
    })
  const kept = await open(knocks['stranger 443'])
  const echoes = () =>
    new Promise<boolean>((done) => {
      kept?.once('data', () => done(true)).write('x')
      setTimeout(() => done(false), 5000)
    })
  process.stdout.write('ready\n')
  for await (const _ of createInterface(process.stdin)) {
    const asked = Object.entries(knocks).map(async ([who, knock]) => {
      const socket = await open(knock)
      socket?.destroy()
      return socket === null ? [] : [who]
    })
    const came = [...(await Promise.all(asked)).flat(), ...((await echoes()) ? ['who was in before'] : [])]
    process.stdout.write(`${JSON.stringify(came)}\n`)
  }
}

async function stand(): Promise<void> {
  for (const port of new Set(Object.values(knocks).map(([, , each]) => each))) {
    await new Promise<void>((done) => void createServer((socket) => socket.pipe(socket)).listen(port, '::', done))
  }
  const visitor = spawn('nsenter', [`--net=${far}`, process.execPath, ...typescript(import.meta.filename)])
  visitor.stderr.pipe(process.stderr)
  const answers = createInterface(visitor.stdout)[Symbol.asyncIterator]()
  await answers.next()
  const outcome: Record<string, readonly string[]> = {}
  for (const [what, folder, file] of [
    ['opened', old, 'firewall.nft'],
    ['shut', old, 'firewall.shut.nft'],
    ['opened for more', young, 'firewall.nft'],
    ['shut for others', young, 'firewall.shut.nft'],
  ] as const) {
    copyFileSync(`${folder}/${file}`, `/etc/quorate/${file}`)
    execFileSync('nft', ['-f', '/etc/quorate/firewall.nft'])
    visitor.stdin.write('\n')
    const { value } = await answers.next()
    outcome[what] = JSON.parse(String(value)) as string[]
  }
  process.stdout.write(`${JSON.stringify(outcome)}\n`, () => process.exit())
}

await (far === '' ? visit() : stand())
