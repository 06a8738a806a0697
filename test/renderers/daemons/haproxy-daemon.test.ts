/** Runs a real HAProxy on the rendered files, while backends start and stop and clients send requests continuously. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { haproxy } from '../../../renderers/haproxy/index.ts'
import type { Lab } from '../../../renderers/renderer.ts'
import { withLabValue } from '../with-lab-value.ts'
import { withFilledFiles } from '../filled-files.ts'
import type { HaproxyTrafficResult } from './haproxy-traffic.ts'
import { loadTestLab } from '../lab-folder.ts'
import { inNamespace, daemonSkipReason } from './namespace.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { nodeTypeScriptArgs } from '../../tools/typescript.ts'
import { withTempFolder } from '../../tools/folders.ts'

/**
 * $1: the folder to mount at /etc/haproxy; remaining arguments: the program to run. All addresses of the lab except
 * edge1's virtual IPs are on the loopback interface.
 */
const stage = `
mount -t tmpfs tmpfs /run && mount --bind "$1" /etc/haproxy || exit 199
mkdir /run/haproxy
ip link set lo up
for ip in 10.7.0.21 10.7.0.3 10.7.0.24 192.0.2.11; do ip addr add $ip/32 dev lo; done
ip addr add fd00:7::22/128 dev lo
shift
exec "$@"
`

const it = testUnlessSkipped(daemonSkipReason('haproxy', 'ip', 'ss'), test)

const front = await loadTestLab('front')
const balanced = withLabValue(front, ['services', 'haproxy', 'backends', 'wiki', 'balance'], 'roundrobin')
const host = 'edge1'

/**
 * Returns the results of requests to edge1. It starts with the lab's files and gets those of `after` if it is reloaded.
 */
async function outcome(
  event: string,
  after: Lab = balanced,
  spoil = (text: string) => text,
): Promise<HaproxyTrafficResult> {
  return await withTempFolder(async (folder) => {
    for (const [name, lab] of [
      ['first', front],
      ['other', after],
    ] as const) {
      await withFilledFiles(lab, (filled) => {
        cpSync(join(filled, host, 'etc/haproxy'), folder, { recursive: true })
        writeFileSync(join(folder, name), spoil(inNamespaces(readFileSync(join(folder, 'haproxy.cfg'), 'utf8'))))
        return Promise.resolve()
      })
    }
    const program = join(import.meta.dirname, 'haproxy-traffic.ts')
    const node = [process.execPath, ...nodeTypeScriptArgs(program)]
    const { stdout, stderr, status } = inNamespace(
      stage,
      folder,
      ...node,
      '/etc/haproxy/first',
      '/etc/haproxy/other',
      event,
    )
    assert.is(status, 0, stderr)
    return JSON.parse(stdout) as HaproxyTrafficResult
  })
}

/** Removes user, group and chroot, because root in a user namespace cannot switch to another user. */
function inNamespaces(text: string): string {
  return text.replaceAll(/^ {4}(?:user|group|chroot) .*\n/gm, '')
}

it('no request fails while a backend server fails its health check and shuts down', async () => {
  const { failures, asked, answered } = await outcome('leaves')
  assert.equal(failures, [])
  assert.ok(asked > 100, `${asked} requests`)
  assert.ok(answered['wiki1']! > 20 && answered['wiki2']! > 20, JSON.stringify(answered))
})

it('no request fails if a backend server dies without warning', async () => {
  const { failures, asked } = await outcome('dies')
  assert.equal(failures, [])
  assert.ok(asked > 100, `${asked} requests`)
})

it('control: without retries, requests do fail if a backend server dies', async () => {
  const spoil = (text: string) =>
    text.replaceAll(/^.*(?:redispatch|retries|retry-on|l7-retry).*\n/gm, '    retries 0\n')
  const { failures } = await outcome('dies', balanced, spoil)
  assert.ok(failures.length > 0)
})

it('no request fails during three reloads, and an open connection survives', async () => {
  const { failures, asked, runs, connection } = await outcome('reloads')
  assert.equal(failures, [])
  assert.ok(asked > 100, `${asked} requests`)
  assert.equal([runs, connection], ['other', 'goes on'])
})

it('requests are routed by host name, in any spelling and also over TLS', async () => {
  const { routed } = await outcome('')
  const [plain, spelt, unknown, byTls] = Object.values(routed)
  assert.equal([plain, spelt, byTls], ['files1', 'files1', 'files1'])
  assert.match(unknown ?? '', /^wiki[12]$/)
})

it('if another process holds a port, the reload fails, clients are refused and the old configuration keeps running', async () => {
  const after = withLabValue(front, ['services', 'haproxy', 'frontends', 'moved', 'listen', 0, 'port'], 82)
  const { runs, failures } = await outcome('cannot reload', after)
  assert.is(runs, 'first')
  assert.ok(failures.length > 0)
})

/** $1: the process name under which node runs; $2, $3: the address and port to listen on. Prints the output of ss. */
const listener = `
mount -t tmpfs tmpfs /run || exit 199
ip link set lo up; ip addr add 10.7.0.1/32 dev lo; ip addr add fd00:7::1/128 dev lo nodad
"$4" -e 'process.title = process.argv[3]; require("net").createServer().listen(Number(process.argv[2]), process.argv[1], () => console.error("."))' "$2" "$3" "$1" 2>/run/ready &
until [ -s /run/ready ]; do sleep 0.05; done
shift 4
"$@"
kill $!
`

for (const [program, ip, port, isFree] of [
  ['node', '10.7.0.1', 81, false],
  ['node', '0.0.0.0', 143, false],
  ['node', '::', 143, false],
  ['node', 'fd00:7::1', 81, false],
  ['haproxy-too', '10.7.0.1', 81, false],
  ['haproxy', '10.7.0.1', 81, true],
  ['node', '127.0.0.1', 81, true],
  ['node', '10.7.0.1', 810, true],
] as const) {
  it(`${program} listening on ${ip} port ${port} ${isFree ? 'passes' : 'fails'} the port check before a reload`, () => {
    const settings = haproxy.settings(front)[host]
    const probe = haproxy.parts(host, settings!)[0]?.check.find(({ run }) => run[0] === 'ss')
    const { stdout, stderr, status } = inNamespace(listener, program, ip, `${port}`, process.execPath, ...probe!.run)
    assert.is(status, 0, stderr)
    assert.match(stdout, new RegExp(`:${port} .*"${program}"`))
    assert.is(new RegExp(probe!.stdout ?? '', 'm').test(stdout), isFree, stdout)
    return Promise.resolve()
  })
}

test.run()
