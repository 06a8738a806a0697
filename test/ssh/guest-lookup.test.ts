/** Which guests get no login. The node's scripts run on a folder, with a test double for lxc-ls. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { PassThrough, type Duplex } from 'node:stream'
import * as assert from 'uvu/assert'
import { asFailure } from '../../scripts/lib/failure.ts'
import type { SshConnection } from '../../scripts/lib/ssh/connection.ts'
import { dialUnlessStopped, queryGuestAddresses } from '../../scripts/lib/ssh/guest-lookup.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder('the lookup of guests before their login')

const formatMembers = (quorate: number) => `{\n"cluster": { "name": "lab", "nodes": 3, "quorate": ${quorate} }\n}\n`
const route = { addresses: ['192.0.2.110'], port: 22, user: 'root', via: ['pve1', 'pve2'] }
const wikiConfig = 'etc/pve/nodes/pve1/lxc/110.conf'
const wiki = 'hostname: Wiki.example.org\nnet0: name=eth0,ip=192.0.2.110/24\n'

/** The container blog runs. The container wiki and the VM shop are stopped. */
function createNode(folder: string, changes: Readonly<Record<string, string>> = {}, name = 'pve1') {
  const write = (files: Readonly<Record<string, string>>) => {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, path)), { recursive: true })
      writeFileSync(join(folder, path), text, { mode: 0o755 })
    }
  }
  write({
    'etc/hostname': 'pve1\n',
    'etc/pve/.members': formatMembers(1),
    [wikiConfig]: wiki,
    'etc/pve/nodes/pve1/lxc/1110.conf': 'hostname: blog\nnet0: name=eth0,ip=192.0.2.111/24\n',
    'etc/pve/nodes/pve1/qemu-server/120.conf': 'name: shop\n',
    'run/qemu-server/121.pid': '4711\n',
    'bin/lxc-ls': '#!/bin/sh\necho 1110\n',
    ...changes,
  })

  const env = { PATH: `${folder}/bin:/usr/bin:/bin`, QUORATE_ROOT: folder }
  let calls = 0
  const exec: SshConnection['exec'] = async (_command, input) => {
    calls += 1
    return { exit: 0, stdout: execFileSync('/bin/sh', { input, env, encoding: 'utf8' }), stderr: '' }
  }
  const node = { name, connection: { exec, endpoint: { user: 'root' } } as SshConnection }
  const lookUp = (host: string, vmid: number, tool: 'pct' | 'qm' = 'pct') =>
    queryGuestAddresses({ host, route: { ...route, guest: { tool, vmid } } }, vmid, node).then(
      (addresses) => [...addresses.values()].join(),
      (error: unknown) => asFailure(error).failure.what,
    )
  const dial = (host: string, vmid: number, socket: () => Promise<Duplex>) =>
    dialUnlessStopped({ host, route: { ...route, vmid } }, node, socket)('192.0.2.110', 22)
  return { write, lookUp, dial, countCalls: () => calls }
}

test('one call tells which guests are stopped, and where the others are', async ({ folder }) => {
  const { lookUp, countCalls } = createNode(folder)
  assert.equal(await Promise.all([lookUp('wiki', 110), lookUp('blog', 1110), lookUp('shop', 120, 'qm')]), [
    "pve1 cannot read the SSH host key of wiki: container '110' not running!",
    '192.0.2.111',
    'shop cannot be reached: it is stopped on pve1',
  ])
  assert.is(countCalls(), 1)
})

test('a guest that has been started since gets its login', async ({ folder }) => {
  const { lookUp, write } = createNode(folder, { 'etc/pve/.members': '{\n"nodename": "pve1"\n}\n' })
  assert.match(await lookUp('wiki', 110), 'not running')
  write({ 'bin/lxc-ls': '#!/bin/sh\necho 110\n' })
  assert.is(await lookUp('wiki', 110), '192.0.2.110')
})

const doubts: readonly (readonly [title: string, Readonly<Record<string, string>>, node?: string])[] = [
  ['its node has no quorum', { 'etc/pve/.members': formatMembers(0) }],
  ['its node does not know its cluster', { 'etc/pve/.members': '' }],
  ['lxc-ls fails', { 'bin/lxc-ls': '#!/bin/sh\nexit 1\n' }],
  ['it is locked', { [wikiConfig]: `${wiki}lock: migrate\n` }],
  ['another guest has its VMID', { [wikiConfig]: wiki.replace('Wiki', 'wiki2') }],
  ['the node is not the one in the lab', {}, 'pve2'],
]

for (const [title, changes, node] of doubts)
  test(`a guest does not count as stopped if ${title}`, async ({ folder }) => {
    assert.is(await createNode(folder, changes, node).lookUp('wiki', 110), '192.0.2.110')
  })

test('the node is not asked about a guest that was created by hand, and accepts the connection', async ({ folder }) => {
  const { dial, countCalls } = createNode(folder)
  const socket = new PassThrough()
  assert.is(await dial('blog', 1110, async () => socket), socket)
  assert.is(countCalls(), 0)
})

test('the connection to such a guest is given up only if it is stopped', async ({ folder }) => {
  const { dial } = createNode(folder)
  const stopped = await expectFailure(dial('wiki', 110, () => new Promise(() => {})))
  assert.match(stopped.failure.what, 'wiki cannot be reached: it is stopped on pve1')

  const refusal = new Error('connection refused')
  assert.is(await dial('blog', 1110, () => Promise.reject(refusal)).catch((error: unknown) => error), refusal)
})

test.run()
