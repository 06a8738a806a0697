/** A desktop of lab/ as a booted VM with a text console. example-lab/changes.ts lists what differs from lab/. */
import { spawnSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { runProcessOrThrow } from '../../scripts/lib/rehearsal/run-process.ts'
import { waitUntil } from '../rehearsal/machines/inside/wait-until.ts'
import { addPeople, bootExampleServers, deployByPage, testPassword, type ExampleServers } from './example-lab/set-up.ts'
import { callApi, logIn, webInterface, type LoginHeaders } from './example-lab/web-interface.ts'
import { createScratchFolder } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'

const test = sequentialSuite("the example lab's desktop")
const vm = '/nodes/pve1/qemu/121'
let servers: ExampleServers
let anna: LoginHeaders

/** Repeats the script as root until it succeeds. The script must not contain single quotes. */
function waitInDesktop(script: string): Promise<string> {
  const ssh = 'ssh -o StrictHostKeyChecking=accept-new -o BatchMode=yes 10.0.1.21'
  return servers.nodes.until('pve1', `${ssh} '${script}'`, 120)
}

/** Types on the VM's keyboard, with Anna's permissions. */
async function typeLine(line: string): Promise<void> {
  const keyNames: Readonly<Record<string, string>> = { ' ': 'spc', '-': 'minus', '\n': 'ret' }
  for (const character of `${line}\n`) {
    const { status } = await callApi('PUT', `${vm}/sendkey`, { key: keyNames[character] ?? character }, anna)
    assert.is(status, 200)
  }
}

async function typeLogin(password: string): Promise<void> {
  await waitInDesktop('tr -d " " </dev/vcs1 | grep -a "login:$"')
  await typeLine('anna')
  await waitInDesktop('tr -d " " </dev/vcs1 | grep -a "Password:$"')
  await typeLine(password)
}

/** Connects with the values of a .vv file, through the proxy of another node than the VM's. Returns RGB triples. */
async function takeScreenshot(): Promise<Buffer> {
  const folder = await createScratchFolder('spice')
  const [authority, picture] = [join(folder, 'ca.pem'), join(folder, 'screen.ppm')]
  const { status, data } = await callApi('POST', `${vm}/spiceproxy`, { proxy: webInterface.host }, anna)
  assert.is(status, 200)
  writeFileSync(authority, (data['ca'] ?? '').replaceAll(String.raw`\n`, '\n'))

  const client = ['env', `SPICE_PROXY=${data['proxy']}`, 'timeout', '60', 'spicy-screenshot', `--out-file=${picture}`]
  const target = [`--host=${data['host']}`, `--secure-port=${data['tls-port']}`, `--password=${data['password']}`]
  const trust = [`--spice-ca-file=${authority}`, `--spice-host-subject=${data['host-subject']}`]
  await runProcessOrThrow([...client, ...target, ...trust])

  const ppm = readFileSync(picture)
  const headerEnd = '\n255\n'
  return ppm.subarray(ppm.indexOf(headerEnd) + headerEnd.length)
}

function isMostlyRed(pixels: Buffer): boolean {
  let count = 0
  for (let at = 0; at < pixels.length; at += 3) if (pixels.readUInt8(at) > pixels.readUInt8(at + 1) + 100) count += 1
  return count > pixels.length / 3 / 2
}

test('one deployment creates the directory and the desktop', async () => {
  assert.is(spawnSync('spicy-screenshot', ['--version']).error, undefined, 'run: apt-get install spice-client-gtk')

  servers = await bootExampleServers('desktop')
  await deployByPage(servers)
  await addPeople(servers.nodes)
  anna = await logIn('anna')
})

test("the desktop refuses another user's password", async () => {
  // Boot messages may have followed the first prompt.
  await typeLine('')
  await typeLogin(testPassword('ben'))
  await waitInDesktop('grep -a "Login incorrect" /dev/vcs1 && test ! -e /home/anna')
})

test('the LDAP user logs in to the desktop, and gets a home folder', async () => {
  // login gives up after a minute, which could be in the middle of a second attempt.
  await waitInDesktop('pgrep -t tty1 -x agetty')
  await typeLogin(testPassword('anna'))
  await waitInDesktop('pgrep -t tty1 -u anna -x bash')
  assert.is(await waitInDesktop('stat -c %U /home/anna'), 'anna')
})

test("a SPICE client shows what the user's command draws", async () => {
  assert.not(isMostlyRed(await takeScreenshot()))
  await typeLine('setterm --background red --clear all')
  await waitUntil(async () => isMostlyRed(await takeScreenshot()), 60)
})

test.after(async () => {
  await servers?.close()
})
test.run()
