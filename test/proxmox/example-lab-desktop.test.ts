/** A desktop of lab/ as a booted VM with a text console. example-lab/changes.ts lists what differs from lab/. */
import { spawnSync } from 'node:child_process'
import * as assert from 'uvu/assert'
import { waitUntil } from '../rehearsal/machines/inside/wait-until.ts'
import { useAndClose } from '../tools/closing.ts'
import { addPeople, bootExampleServers, deployByPage, testPassword, type ExampleServers } from './example-lab/set-up.ts'
import { startSpiceViewer, type SpiceViewer } from './example-lab/spice-viewer.ts'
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

/** Opens the .vv file as the web interface writes it, through the proxy of another node than the VM's. */
async function openConsole(): Promise<SpiceViewer> {
  const { status, data } = await callApi('POST', `${vm}/spiceproxy`, { proxy: webInterface.host }, anna)
  assert.is(status, 200)
  return startSpiceViewer(await createScratchFolder('spice'), data)
}

test('one deployment creates the directory and the desktop', async () => {
  assert.is(spawnSync('which', ['remote-viewer', 'Xvfb']).status, 0, 'run: apt-get install virt-viewer xvfb')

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

// The kernel of the test's image has no display driver, so the screen keeps the boot loader's text.
test("a SPICE client shows the desktop's screen to its user", () =>
  useAndClose(openConsole(), (viewer) => waitUntil(() => viewer.showsText(), 60)))

test.after(async () => {
  await servers?.close()
})
test.run()
