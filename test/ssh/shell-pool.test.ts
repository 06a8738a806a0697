import { spawn } from 'node:child_process'
import { Duplex, PassThrough } from 'node:stream'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createRemoteShellPool, type SshExecChannel } from '../../scripts/lib/ssh/shell-pool.ts'
import { remoteHostFromSshClient } from '../../scripts/lib/ssh/connection.ts'
import { neverSettles } from '../deployment/intercept-messages.ts'

const started: (() => void)[] = []
test.after(() => started.forEach((end) => end()))

/** Starts a real local shell, as sshd would. */
function local(command: string): Promise<SshExecChannel> {
  const child = spawn('/bin/sh', ['-c', command])
  started.push(() => child.stdin.end())
  child.stdin.on('error', () => {})
  const channel = new Duplex({
    read: () => {},
    write: (chunk, _encoding, done) => void child.stdin.write(chunk, () => done()),
  })
  child.stdout.on('data', (chunk) => channel.push(chunk))
  child.on('exit', (code) => channel.emit('exit', code))
  child.on('close', () => channel.destroy())
  return Promise.resolve(Object.assign(channel, { stderr: child.stderr }))
}

const say = { name: 'say', text: 'name=host\nsay() { printf "%s\\n" "$1"; }\n' }

function shells() {
  const run = createRemoteShellPool(local, 1000)
  return (command: string, text: string) => run(command, text, [say])
}

test('a shell gets each part once, before the first call that needs it, and a new shell gets it again', async () => {
  const run = createRemoteShellPool(local, 1000)
  const part = (name: string) => ({ name, text: `got="$got ${name}"\n` })
  const got = async (...names: readonly string[]) => (await run('sh -s', 'echo $got\n', names.map(part))).stdout
  assert.equal([await got('a'), await got('a', 'b'), await got('b')], ['a\n', 'a b\n', 'a b\n'])
  await run('sh -s', 'kill -9 $$\n', [])
  assert.is(await got('b'), 'b\n')
})

test('one shell runs consecutive calls, and no state leaks from one to the next', async () => {
  const runInPool = shells()
  const first = await runInPool('sh -s', 'name=other; cd /; set -e; say "$$ $name"\n')
  const second = await runInPool('sh -s', 'say "$$ $name"\n')
  assert.match(first.stdout, / other\n$/)
  assert.is(second.stdout, first.stdout.replace('other', 'host'))
  assert.equal([second.exit, second.stderr], [0, ''])
})

test('concurrent calls get separate shells', async () => {
  const runInPool = shells()
  const [one, two] = await Promise.all([runInPool('sh -s', 'sleep 0.1; say $$\n'), runInPool('sh -s', 'say $$\n')])
  assert.not.equal(one.stdout, two.stdout)
  const [three, four] = await Promise.all([runInPool('sh -s', 'say $$\n'), runInPool('sh -s', 'say $$\n')])
  assert.equal([three.stdout, four.stdout].toSorted(), [one.stdout, two.stdout].toSorted(), 'the shells are reused')
})

test('a call that exits with an error does not affect the next call', async () => {
  const runInPool = shells()
  const failed = await runInPool('sh -s', 'say half; echo "no way" >&2; exit 3\n')
  assert.equal(failed, { exit: 3, stdout: 'half\n', stderr: 'no way\n' })
  assert.equal(await runInPool('sh -s', 'say well\n'), { exit: 0, stdout: 'well\n', stderr: '' })
})

test('a shell that is killed is not used again', async () => {
  const runInPool = shells()
  const killed = await runInPool('sh -s', 'say half; kill -9 $$\n')
  assert.equal([killed.exit, killed.stdout], [137, 'half\n'])
  assert.is((await runInPool('sh -s', 'say well\n')).stdout, 'well\n')
})

test('a shell that was killed while idle is not used again', async () => {
  const runInPool = shells()
  const { stdout: first } = await runInPool('sh -s', 'say $$\n')
  process.kill(Number(first), 'SIGKILL')
  await new Promise((resolve) => setTimeout(resolve, 100))
  const { exit, stdout } = await runInPool('sh -s', 'say $$\n')
  assert.is(exit, 0)
  assert.not.equal(stdout, first)
})

test('an answer that is too long is refused', async () => {
  const error = await shells()('sh -s', 'printf "%02000d" 0\n').then(
    () => null,
    (failed: unknown) => failed,
  )
  assert.match((error as Error).message, 'it printed more than 1000 bytes')
})

test('a command keeps its exit code if it has ended before its channel is handed over', async () => {
  const exec = (_command: string, done: (error: undefined, channel: SshExecChannel) => void) => {
    const channel = Object.assign(new PassThrough({ emitClose: false }), { stderr: new PassThrough() })
    done(undefined, channel)
    channel.emit('exit', 127)
    setImmediate(() => channel.emit('close', 127))
  }
  const endpoint = { address: '192.0.2.1', port: 22, user: 'root' }
  const remote = remoteHostFromSshClient('n1', endpoint, { exec } as never, neverSettles, () => neverSettles, 1)
  assert.is((await remote.exec('missing', '', 30_000)).exit, 127)
  assert.is((await remote.exec('missing', '', 30_000, [say])).exit, 127)
})

test.run()
