/**
 * Runs inside the namespaces of real-sockets.test.ts. Opens connections from the far namespace, runs the check with the real host script, then loads the
 * rules and connects again.
 */
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { formatWithPlaceholders } from '../../../scripts/lib/bundle/text.ts'
import { fullHostShellScript } from '../../../scripts/lib/host-script/host-script.ts'
import { formatHostScriptCall, type TabSeparatedFields } from '../../../scripts/lib/hosts/script-call.ts'
import { checkClosedPorts } from '../../../scripts/lib/deploy/traffic/check-closed-ports.ts'
import type { TrafficFindings } from '../../../scripts/lib/deploy/traffic/traffic-check.ts'
import {
  ipAddressRecord,
  trafficCheckArguments,
  firewallServiceFile,
  commandOutputRecord,
  renderTrafficLab,
} from './traffic-lab.ts'

export interface RealSocketResults {
  readonly first: TrafficFindings
  readonly second: TrafficFindings
  /** The ports that accept a new connection with the first rules, and with the suggested flows. */
  readonly open: readonly (readonly number[])[]
}

/** Port, listening address, client, and the address that it connects to. */
const connections = [
  [2049, '0.0.0.0', '192.0.2.12', '192.0.2.11'],
  [3306, '::', '192.0.2.13', '192.0.2.11'],
  [5432, '2001:db8::11', '2001:db8::12', '2001:db8::11'],
  [8006, '::', '192.0.2.12', '192.0.2.11'],
  [8080, '0.0.0.0', '192.0.2.200', '192.0.2.11'],
  [9000, '0.0.0.0', '192.0.2.200', '192.0.2.11'],
] as const

/** Prints the ports that accepted, and keeps the connections until its input ends. A refused port answers with a reset, so nothing waits. */
const client = `
const attempts = ${JSON.stringify(connections)}.map(([port, , localAddress, host]) => new Promise((resolve) => {
  require('net').connect({ port, host, localAddress }).on('connect', () => resolve([port])).on('error', () => resolve([]))
}))
Promise.all(attempts).then((ports) => {
  console.log(JSON.stringify(ports.flat()))
  process.stdin.on('end', () => process.exit()).resume()
})`
const farClient = ['--net=/mnt/far', process.execPath, '-e', client]

function answer(host: string, verb: string): readonly TabSeparatedFields[] {
  if (host !== 'pve1') return [commandOutputRecord('sockets', 'tcp LISTEN 0 0 *:22 *:*\n'), ipAddressRecord(host)]
  const env = { ...process.env, QUORATE_ROOT: '/mnt/root' }
  const printed = execFileSync('sh', ['-s'], {
    input: `${fullHostShellScript}\n${formatHostScriptCall(verb, [], [])}`,
    env,
    encoding: 'utf8',
  })
  return printed.split('\n').map((line) => line.split('\t'))
}

async function check(after: LabRendering): Promise<TrafficFindings> {
  return (await checkClosedPorts(...trafficCheckArguments({ before: null, after, answer }))).findings
}

function openPorts({ hosts, contents }: LabRendering): readonly number[] {
  for (const { path, content } of hosts['pve1']?.parts.flatMap(({ files }) => files) ?? []) {
    const text = formatWithPlaceholders(contents[content] ?? []).replace(
      'counter drop',
      'meta l4proto tcp reject with tcp reset',
    )
    if (path.endsWith('.nft')) writeFileSync(path, text)
  }
  execFileSync('nft', ['-f', '/etc/quorate/firewall.nft'])
  return JSON.parse(spawnSync('nsenter', farClient, { input: '', encoding: 'utf8' }).stdout) as number[]
}

for (const [port, host] of connections) {
  await once(createServer((socket) => socket.on('error', () => {})).listen({ port, host }), 'listening')
}
const holder = spawn('nsenter', farClient, { stdio: ['pipe', 'pipe', 'inherit'] })
await once(holder.stdout, 'data')
const listed = 'web: { from: [lan], to: [pve1], tcp: [9000] }'
const strict = renderTrafficLab(firewallServiceFile(listed))
const first = await check(strict)
const fixed = renderTrafficLab(
  firewallServiceFile([listed, ...first.snippets.flatMap(({ lines }) => lines)].join('\n')),
)
const observed: RealSocketResults = { first, second: await check(fixed), open: [openPorts(strict), openPorts(fixed)] }
process.stdout.write(JSON.stringify(observed), () => process.exit())
