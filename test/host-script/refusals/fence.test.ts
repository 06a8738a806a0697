/** What the host script refuses before any verb runs: a stale fence, a bad call, a lock that is taken. */
import { spawnSync, type SpawnSyncOptions } from 'node:child_process'
import { existsSync, rmSync, symlinkSync } from 'node:fs'
import { userInfo } from 'node:os'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { fullHostShellScript } from '../../../scripts/lib/host-script/host-script.ts'
import { decodeBase64Text } from '../../../scripts/lib/hosts/script-call.ts'
import {
  givenActivated,
  givenCall,
  givenFailingProgram,
  givenFile,
  givenFolder,
  refusalSuite,
  givenStaged,
  hostStateFolder,
  type HostSetup,
} from './refusal-cases.ts'
import { rawQuery } from '../../deployment/raw-calls.ts'

const { test, refuses } = refusalSuite('host script: fence and lease')

const writingCalls =
  `open g1, stage g1, discard g1, record g1, arm g1 600, begin g1, activate g1, prepare g1, hold g1, confirm g1, settle g1,
  revert g1, prune, failed, keys, forget-ha g1, task t1, packages plan, held, make 100, seen, relocations, guestfiles, recovery, configure pct 100, unarchive, jobs, stop pct 100, vendor, cluster-settled, release apply`.split(
    /,\s+/,
  )

test('every verb that writes refuses a run whose fence is stale', async ({ host }) => {
  await rawQuery(host.session, 'host', 'fence', [], [['raise', '2', 'later']], 60_000)
  for (const call of writingCalls) {
    const [verb = '', ...words] = call.split(' ')
    const { refused } = await rawQuery(host.session, 'host', verb, words, [['fence', '1', 'token']], 60_000)
    assert.is(refused?.code, 'fenced', `${call} is not fenced`)
  }
})

refuses('a verb that writes needs a fence', {
  call: 'open g1',
  withoutFence: true,
  says: 'input: the call has no fencing token',
})

refuses('a call is refused if its first line is not the fencing token', {
  call: ['open g1', 'raise 1 token'],
  withoutFence: true,
  says: 'input: the fencing token must come first',
})

const leasedByAnother: HostSetup = (host) =>
  rawQuery(host.session, 'host', 'lease', ['take'], [['lease', '600', 'other', 'LQ==', 'LQ==']], 60_000)

refuses('the fence is not raised while another run holds the lease', {
  given: [leasedByAnother],
  call: ['fence', 'raise 2 token'],
  withoutFence: true,
  says: 'held: another run holds the lease',
})

refuses('a fence that cannot be written is not reported as raised', {
  given: [givenFolder(`${hostStateFolder}/fence.tmp`)],
  call: ['fence', 'raise 2 token'],
  withoutFence: true,
  says: 'state: cannot write the fencing token',
})

const takeLease = { call: ['lease take', 'lease 60 token LQ== LQ=='], withoutFence: true } as const

refuses('a lease that another run holds is not renewed', {
  given: [leasedByAnother],
  call: ['lease renew', 'lease 60 token LQ== LQ=='],
  withoutFence: true,
  says: 'fenced: another run holds the lease now',
})

refuses('a lease that cannot be written is not granted', {
  given: [givenFolder(`${hostStateFolder}/lease.tmp`)],
  ...takeLease,
  says: 'state: cannot change the lease',
})

test('a lease is renewed although a step has filled the disk', async ({ host }) => {
  const lease = (verb: string, seconds: string) =>
    rawQuery(host.session, 'host', 'lease', [verb], [['lease', seconds, 'token', 'LQ==', 'LQ==']], 60_000)
  const readExpiry = () => Number(host.read(`${hostStateFolder}/lease`)!.split(' ')[1])
  await lease('take', '60')
  const expiry = readExpiry()
  symlinkSync('/dev/full', join(host.root, hostStateFolder, 'lease.tmp'))

  assert.is((await lease('renew', '600')).refused, null)
  assert.ok(readExpiry() >= expiry + 540)
})

refuses('no lease is granted while another process holds the state lock', {
  given: [givenFailingProgram('flock')],
  ...takeLease,
  says: 'busy: another process has held /var/lib/quorate/lock',
})

refuses('no lease is granted if the state folder cannot be created', {
  given: [(host) => rmSync(join(host.root, hostStateFolder), { recursive: true }), givenFile(hostStateFolder)],
  ...takeLease,
  says: 'state: cannot create /var/lib/quorate',
})

refuses('the fence is not raised if the state format cannot be recorded', {
  given: [givenFolder(`${hostStateFolder}/format`), givenFolder(`${hostStateFolder}/format.tmp`)],
  call: ['fence', 'raise 2 token'],
  withoutFence: true,
  says: 'state: cannot write to /var/lib/quorate',
})

refuses('the fence is not raised if damaged state cannot be repaired from its copy', {
  given: [
    ...givenActivated(),
    givenCall('confirm', 'g1'),
    givenFile(`${hostStateFolder}/files`),
    givenFolder(`${hostStateFolder}/files.tmp`),
  ],
  call: ['fence', 'raise 2 token'],
  withoutFence: true,
  says: 'state: cannot repair the damaged file /var/lib/quorate/files',
})

refuses('an unknown verb is refused', { call: 'dance', says: 'input: unknown command dance' })

refuses('no generation is opened while an earlier one is unfinished', {
  given: [givenStaged()],
  call: 'open g2',
  says: 'pending: generation g1 is still staged',
})

/** Runs a call that the deployer would not send, and returns the code and text of the refusal. */
function rawCall(call: string, options: SpawnSyncOptions): string {
  const input = `${fullHostShellScript}\nmain '${call}\nfence\t1\ttoken\nend'\n`
  const { stdout } = spawnSync('/bin/sh', ['-s'], { ...options, input, encoding: 'utf8' })
  const [, code, reason] = /^refused\t(\w+)\t(.*)$/m.exec(stdout) ?? []
  return `${code}: ${decodeBase64Text(reason)}`
}

test('the name of a generation or step cannot be a path', ({ host }) => {
  const env = { QUORATE_ROOT: host.root, PATH: `${join(host.root, '../bin')}:/usr/bin:/bin` }
  assert.is(rawCall('open ../g1', { env }), 'input: invalid generation name')
  assert.not.ok(existsSync(join(host.root, hostStateFolder, 'g1')))
  assert.is(rawCall('discard ../g1', { env }), 'input: invalid generation name')
  assert.is(rawCall('forget-ha ../g1', { env }), 'input: invalid step name')
})

test('a user other than root is refused', () => {
  const nobody = userInfo().uid === 0 ? { uid: 65_534, gid: 65_534 } : {}
  // Without QUORATE_ROOT the script works on this machine, so the verb is one that does not exist.
  assert.match(rawCall('dance', { cwd: '/', env: {}, ...nobody }), /^user: \S+ is not root/)
})

test.run()
