import { connect } from 'node:net'
import { existsSync, symlinkSync, readFileSync, statSync } from 'node:fs'
import { spawn } from 'node:child_process'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Client as Ssh, ClientChannel, SFTPWrapper } from 'ssh2'
import { generateSshKeyPair } from '../../scripts/lib/simulator/ssh-server.ts'
import { nodeTypeScriptArgs } from '../tools/typescript.ts'
import { createTempFolder } from '../tools/folders.ts'
import { loginTestClient } from './client.ts'
import { smallNodeAddress, smallLabNodes, withSmallLab } from './small-lab.ts'

/** The library accepts more flags than its types declare. */
const exclusively = { writeStreamOptions: { flags: 'wx' as 'w', mode: 0o600 as const } }

async function failure(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => 'it went through',
    (error: unknown) => String(error),
  )
}

/** A process that has exited may remain as a zombie until it is reaped. */
function isRunning(pid: string): boolean {
  const file = `/proc/${pid}/stat`
  return existsSync(file) && !/\) Z /.test(readFileSync(file, 'utf8'))
}

test("a command runs in the host's folder with a clean environment, and returns its exit code", () =>
  withSmallLab(async (lab) => {
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    const answer = await client.exec(
      'pwd; echo "$QUORATE_ROOT"; env | cut -d= -f1 | sort | tr "\\n" " "; echo no >&2; exit 7',
    )
    const folder = lab.folder('pve1')
    assert.equal(answer.code, 7)
    assert.equal(answer.stderr, 'no\n')
    assert.equal(
      answer.stdout,
      `${folder}\n${folder}\nHOME LANG LOGNAME PATH PWD QUORATE_OWNERS QUORATE_ROOT SHELL USER `,
    )
    assert.equal((await client.exec('kill -TERM $$')).signal, 'SIGTERM')
    await client.end()
  }))

test('eight megabytes pass in both directions, on standard output and on standard error', () =>
  withSmallLab(async (lab) => {
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    const input = Buffer.alloc(8_000_000, 'quorate ')
    assert.equal((await client.exec('wc -c', input)).stdout.trim(), '8000000')
    assert.is((await client.exec('cat', input)).stdout, input.toString())
    assert.equal((await client.exec('head -c 8000000 /dev/zero >&2')).stderr.length, 8_000_000)
    // The command exits before it has read its input.
    assert.equal((await client.exec('exit 3', input)).code, 3)
    await client.end()
  }))

test('a login with another key is refused', () =>
  withSmallLab(async (lab) => {
    const other = generateSshKeyPair()
    assert.match(
      await failure(loginTestClient(lab, smallNodeAddress('pve1'), undefined, other.privateKey)),
      'authentication methods failed',
    )
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    await client.end()
  }))

test("SFTP cannot write outside the host's folder, even through symbolic links", () =>
  withSmallLab(async (lab) => {
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    const { sftp } = client
    const folder = lab.folder('pve1')
    symlinkSync('/etc', join(folder, 'outside'))
    symlinkSync(join(tmpdir(), 'nothing-is-here'), join(folder, 'dangling'))
    for (const path of [
      '/tmp/quorate-escaped',
      `${folder}/../pve2/etc/quorate-escaped`,
      `${lab.folder('pve2')}/etc/quorate-escaped`,
      `${folder}/outside/quorate-escaped`,
      `${folder}/dangling`,
    ]) {
      assert.match(await failure(sftp.put(Buffer.from('x'), path)), 'Permission denied', path)
    }
    assert.not(existsSync('/tmp/quorate-escaped'))
    // /etc/pve is a symlink to a folder that hosts may share, and writing through it is allowed.
    await sftp.put(Buffer.from('y'), `${folder}/etc/pve/shared`)
    assert.equal(readFileSync(join(lab.folder('pve1'), 'etc/pve/shared'), 'utf8'), 'y')
    await client.end()
  }))

test("SFTP sets the file's mode, and an exclusive write does not overwrite a file", () =>
  withSmallLab(async (lab) => {
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    const { sftp } = client
    const file = `${lab.folder('pve1')}/tmp/a`
    await sftp.put(Buffer.from('one'), file, exclusively)
    assert.is(statSync(file).mode & 0o777, 0o600)
    assert.match(await failure(sftp.put(Buffer.from('two'), file, exclusively)), 'Failure')
    assert.is(readFileSync(file, 'utf8'), 'one')
    assert.match(await failure(sftp.put(Buffer.from('x'), `${file}/b`)), 'No such file')
    await client.end()
  }))

test('many concurrent SFTP writes all succeed', () =>
  withSmallLab(async (lab) => {
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    const { sftp } = client.sftp as unknown as { sftp: SFTPWrapper }
    const at = (name: string) => `${lab.folder('pve1')}/tmp/${name}`
    const content = Buffer.alloc(3_000_000, 'abc')
    const write = promisify(sftp.writeFile.bind(sftp)) as (path: string, data: Buffer, options: object) => Promise<void>
    await Promise.all(Array.from({ length: 16 }, (_, index) => write(at(`f${index}`), content, { flag: 'wx' })))
    for (let index = 0; index < 16; index++) assert.ok(readFileSync(at(`f${index}`)).equals(content))
    await client.end()
  }))

test('a node forwards connections only to the SSH port of its own guests', () =>
  withSmallLab(async (lab) => {
    const jump = await loginTestClient(lab, smallNodeAddress('pve1'))
    const forward = (ssh: Ssh, address: string, port = 22) =>
      new Promise<ClientChannel>((resolve, reject) => {
        ssh.forwardOut('127.0.0.1', 0, address, port, (error, channel) => (error ? reject(error) : resolve(channel)))
      })
    const guest = await loginTestClient(lab, '10.0.1.53', await forward(jump.ssh, '10.0.1.53'))
    assert.equal((await guest.exec('cat run/sim/host')).stdout, 'dns1\n')
    await guest.end()
    for (const [address, port] of [
      ['10.0.1.54', 22],
      ['10.0.1.53', 80],
      ['127.0.0.1', lab.node('pve2').port],
    ] as const) {
      assert.match(await failure(forward(jump.ssh, address, port)), 'open failure', address)
    }
    const far = await loginTestClient(lab, smallNodeAddress('pve3'))
    assert.match(await failure(forward(far.ssh, '10.0.1.53')), 'open failure')
    await Promise.all([jump.end(), far.end()])
  }))

test('a guest and an unknown address cannot be dialled from outside', () =>
  withSmallLab(async (lab) => {
    assert.match(await failure(lab.dial('10.0.1.53', 22)), 'connect ETIMEDOUT 10.0.1.53:22')
    assert.match(await failure(lab.dial(smallNodeAddress('pve1'), 23)), 'ETIMEDOUT')
  }, 1000))

test('known_hosts names every host by its own addresses', () =>
  withSmallLab(async (lab) => {
    const names = lab.knownHosts
      .trimEnd()
      .split('\n')
      .map((line) => line.split(' ').slice(0, 2).join(' '))
    assert.equal(
      names.toSorted(),
      ['10.0.1.53', ...smallLabNodes.map(smallNodeAddress)].map((address) => `${address} ssh-ed25519`).toSorted(),
    )
    assert.is(new Set(lab.knownHosts.split('\n')).size, 5)
  }))

test('closing the lab closes its ports and connections, and ends its processes', async () => {
  let port = 0
  let background = ''
  let lost = ''
  await withSmallLab(async (lab) => {
    port = lab.node('pve1').port
    const client = await loginTestClient(lab, smallNodeAddress('pve1'))
    client.sftp.on('error', () => {})
    const ended = failure(client.exec('/bin/sleep 600 & echo $! >pid; /bin/sleep 600'))
    while (!existsSync(join(lab.folder('pve1'), 'pid'))) await lab.clock.sleep(50)
    background = readFileSync(join(lab.folder('pve1'), 'pid'), 'utf8').trim()
    await lab.close()
    lost = await ended
  })
  assert.match(lost, 'connection was lost')
  assert.not(isRunning(background))
  const refused = await new Promise<string>((resolve) => {
    connect(port, '127.0.0.1').once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? ''))
  })
  assert.equal(refused, 'ECONNREFUSED')
})

test("the hosts' processes end if the process that started the lab is killed", async () => {
  const folder = createTempFolder()
  const program = fileURLToPath(new URL('orphan.ts', import.meta.url))
  const holder = spawn(process.execPath, nodeTypeScriptArgs(program, folder))
  try {
    const pid = await new Promise<string>((resolve) => {
      holder.stdout.once('data', (line: Buffer) => resolve(line.toString().trim()))
    })
    assert.ok(isRunning(pid))
    holder.kill('SIGKILL')
    while (isRunning(pid)) await new Promise((resolve) => setTimeout(resolve, 20))
  } finally {
    holder.kill('SIGKILL')
  }
})

test.run()
