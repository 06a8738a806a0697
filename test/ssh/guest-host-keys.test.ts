/** The script that reads a guest's host keys, with test doubles that answer as the real pct and qemu-ga do. */
import { execFile, execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import * as assert from 'uvu/assert'
import agentScript from '../../scripts/lib/ssh/guest-agent.sh'
import script from '../../scripts/lib/ssh/guest-host-keys.sh'
import { suiteWithFolder } from '../tools/folders.ts'

const test = suiteWithFolder("a guest's host keys")

/** Every command of Proxmox VE prints this while user.cfg has a permission for a user who does not exist. */
const warning = `echo "user config - ignore invalid acl member 'anna@people'" >&2`

function readKeys(folder: string, pct: string) {
  mkdirSync(join(folder, 'etc/pve/nodes/pve1/lxc'), { recursive: true })
  writeFileSync(join(folder, 'etc/pve/nodes/pve1/lxc/110.conf'), '')
  writeFileSync(join(folder, 'etc/hostname'), 'pve1\n')
  writeFileSync(join(folder, 'pct'), `#!/bin/sh\n${pct}\n`, { mode: 0o755 })
  const env = { QUORATE_ROOT: folder, PATH: `${folder}:/usr/bin:/bin` }
  return execFileSync('/bin/sh', { input: `${script.text}\nprint_host_keys pct 110\n`, env, encoding: 'utf8' })
}

test('the keys are read although pct prints a warning first', ({ folder }) => {
  const keys = readKeys(folder, `${warning}; echo ecdsa-sha2-nistp256 AAAA; echo ssh-ed25519 BBBB`)
  assert.is(keys, 'key ecdsa-sha2-nistp256 AAAA\nkey ssh-ed25519 BBBB\n')
})

test('warnings do not hide the reason why there are no keys', ({ folder }) => {
  const pct = `${`${warning}; `.repeat(5)} echo "container '110' not running!" >&2; exit 255`
  assert.match(readKeys(folder, pct), /^silent .*container '110' not running!\n$/)
})

/** `answer` gives the agent's reply to each command after the synchronisation. qm reports another key than the agent. */
async function readVmKeys(folder: string, answer: (command: string) => string) {
  for (const path of ['etc/pve/nodes/pve1/qemu-server', 'run/qemu-server'])
    mkdirSync(join(folder, path), { recursive: true })
  writeFileSync(join(folder, 'etc/pve/nodes/pve1/qemu-server/120.conf'), 'agent: 1\n')
  writeFileSync(join(folder, 'etc/hostname'), 'pve1\n')
  writeFileSync(join(folder, 'qm'), `#!/bin/sh\necho '"out-data" : "ssh-ed25519 FROMQM"'\n`, { mode: 0o755 })

  const server = createServer((client) => {
    client.on('error', () => undefined).write('{"return": {"pid": 1}}\n')
    createInterface(client)
      .on('error', () => undefined)
      .on('line', (line) => {
        const { execute, arguments: args } = JSON.parse(line)
        client.write(execute === 'guest-sync-delimited' ? `\xff{"return": ${args.id}}\n` : answer(execute), 'latin1')
      })
  })
  await once(server.listen(join(folder, 'run/qemu-server/120.qga')), 'listening')
  const env = { QUORATE_ROOT: folder, PATH: `${folder}:/usr/bin:/bin`, timeout_factor: '10' }
  const text = `${agentScript.text}\n${script.text}\nprint_host_keys qm 120\n`
  const { stdout } = await promisify(execFile)('/bin/sh', ['-c', text], { env }).finally(() => server.close())
  return stdout
}

test("a VM's keys come from its agent without qm, after a reply to an earlier client", async ({ folder }) => {
  const output = Buffer.from('ssh-ed25519 AAAA root@vm\n').toString('base64')
  const replies = [{ pid: 7 }, { exited: false }, { exited: true, exitcode: 0, 'out-data': output }]
  const keys = await readVmKeys(folder, () => `${JSON.stringify({ return: replies.shift() })}\n`)
  assert.is(keys, 'key ssh-ed25519 AAAA root@vm\n')
})

for (const [fault, reply] of [
  ['refuses the command', '{"error": {"class": "CommandNotFound", "desc": "Command guest-exec has been disabled"}}\n'],
  ['sends no JSON', 'hello\n'],
  ['sends too much', 'x'.repeat(2e6)],
] as const)
  test(`qm is asked if the agent ${fault}`, async ({ folder }) => {
    assert.is(await readVmKeys(folder, () => reply), 'key ssh-ed25519 FROMQM\n')
  })

test.run()
