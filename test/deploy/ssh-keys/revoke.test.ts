/** Deployments that take SSH keys away, on simulated hosts. Each test continues the last. */
import { existsSync, mkdirSync, rmSync, utimesSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { onBench, wrapProgram } from '../operation-reports/check-reports.ts'
import {
  appendLine,
  everywhere,
  forRoot,
  listHostsAccepting,
  readDeployerKey,
  readHostFile,
  renderKeyLab,
  rootKeyFile,
  showStatus,
} from './key-lab.ts'

const [anna, sam, unlisted] = [publicKeyOf('anna'), publicKeyOf('sam'), publicKeyOf('unlisted')]
const withSam = renderKeyLab(forRoot(['nodes', 'wiki'], anna, sam))
const withoutSam = renderKeyLab(forRoot(['nodes', 'wiki'], anna))
const copyOfSam = publicKeyOf('sam', 'his laptop')

const test = suite<{ bench: TestBench }>('revoked SSH keys')
test.before(async (context) => {
  context.bench = await startTestBench(withSam, 40, renderers, {
    proxmox: 'clustered',
    uncreatedGuests: ['shop', 'wiki'],
  })
})
test.after(({ bench }) => bench.close())

test('a node that loses a key takes it from no other host, although the nodes share a file', async ({ bench }) => {
  for (const line of [copyOfSam, unlisted]) appendLine(bench, 'pve1', rootKeyFile, line)
  await expectSuccess(bench.deploy(withSam))
  assert.equal(listHostsAccepting(bench, sam), everywhere)

  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['nodes', 'wiki'], anna, { key: sam, hosts: ['pve1'] }))))
  assert.equal(listHostsAccepting(bench, sam), ['pve1', 'shop'])
  assert.is(
    readHostFile(bench, 'pve2', '/var/lib/quorate/adopted/revoked-ssh-keys'),
    `root\t${rootKeyFile}\t${copyOfSam}\n`,
  )

  await expectSuccess(bench.deploy(withSam))
  for (const host of everywhere) assert.match(readHostFile(bench, host, rootKeyFile), copyOfSam, host)
})

test('a key that only one guest keeps leaves the other guests, until a revert', async ({ bench }) => {
  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['nodes', 'wiki'], anna, { key: sam, hosts: ['wiki'] }))))
  assert.equal(listHostsAccepting(bench, sam), ['wiki'])
  assert.equal(listHostsAccepting(bench, unlisted), everywhere)

  await expectSuccess(bench.deploy(withSam))
  for (const host of everywhere) assert.match(readHostFile(bench, host, rootKeyFile), copyOfSam, host)
})

test('a run that fails after its steps is finished by the next, and a stopped guest is named', async ({ bench }) => {
  const deployment = onBench(bench, withoutSam)
  wrapProgram(deployment, 'sync', 'case $* in */priv/authorized_keys.quorate) exit 1 ;; esac')
  const running = hostFilePath(bench, 'pve2', 'run/guests/120')
  const state = readHostFile(bench, 'pve2', 'run/guests/120')
  rmSync(running)
  assertFailure((await bench.deploy(withoutSam)).failure, 'task-failed', ['pve1', rootKeyFile])
  assert.match(await showStatus(bench, withoutSam), 'on pve1: root can still log in with the key sam')

  wrapProgram(deployment, 'sync', '')
  const { warnings = [] } = await expectSuccess(bench.deploy(withoutSam))
  assert.equal(listHostsAccepting(bench, sam), ['shop'])
  for (const text of [warnings.join('\n'), await showStatus(bench, withoutSam)])
    assert.equal(text.match(/on \w+: \w+ can still log in with the key \w+/g), [
      'on shop: root can still log in with the key sam',
    ])

  writeWithFolders(running, state)
  await expectSuccess(bench.deploy(withoutSam))
  assert.equal(listHostsAccepting(bench, sam), [])
  assert.equal(listHostsAccepting(bench, unlisted), everywhere)
  assert.not.match(await showStatus(bench, withoutSam), 'can still log in')
})

test('a guest that returns to an earlier state loses the key again', async ({ bench }) => {
  for (const guest of ['shop', 'wiki']) {
    appendLine(bench, guest, rootKeyFile, sam)
    rmSync(hostFilePath(bench, guest, 'var/lib/quorate/ssh-keys.json'))
  }
  utimesSync(hostFilePath(bench, 'pve2', 'var/lib/quorate/ssh-keys.json'), 1000, 1000)
  appendLine(
    bench,
    'pve2',
    'var/log/pve/tasks/active',
    'UPID:pve2:00000001:00000002:000003E9:vzrollback:120:root@pam: 1',
  )

  await expectSuccess(bench.deploy(withoutSam))
  assert.equal(listHostsAccepting(bench, sam), [])
})

test('a key that comes back for one guest comes back nowhere else', async ({ bench }) => {
  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['nodes', 'wiki'], anna, { key: sam, hosts: ['wiki'] }))))
  assert.equal(listHostsAccepting(bench, sam), ['wiki'])
})

test('a node outside the service keeps a key that it had through the shared file', async ({ bench }) => {
  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['pve1', 'wiki'], anna, sam))))
  const carl = publicKeyOf('carl')
  appendLine(bench, 'pve1', rootKeyFile, carl)
  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['pve1', 'wiki'], anna, sam, carl))))
  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['pve1', 'wiki'], anna, sam, { key: carl, hosts: ['wiki'] }))))
  assert.equal(listHostsAccepting(bench, carl), ['pve2', 'wiki'])

  await expectSuccess(bench.deploy(renderKeyLab(null)))
  for (const key of [anna, sam, carl]) assert.equal(listHostsAccepting(bench, key), [], key)
  assert.ok(existsSync(hostFilePath(bench, 'wiki', 'etc/ssh/sshd_config.d/00-quorate.conf')))
})

test('the key files that version 0.3.0 has left are removed, unless the host was released', async ({ bench }) => {
  const [dora, eve] = [publicKeyOf('dora'), publicKeyOf('eve')]
  const leave = (host: string, user: string, key: string) => {
    const path = hostFilePath(bench, host, `etc/ssh/authorized_keys/${user}`)
    writeWithFolders(path, `# Written by quorate: edit the lab, not this file.\n${key}\n`)
    return path
  }
  const left = [leave('pve1', 'root', dora), leave('wiki', 'gone', dora)]
  const released = leave('wiki', 'eve', eve)
  utimesSync(released, 1000, 1000)
  appendLine(bench, 'shop', rootKeyFile, dora)

  await expectSuccess(bench.deploy(renderKeyLab(null)))
  assert.equal(listHostsAccepting(bench, dora), [])
  assert.equal([...left, released].filter(existsSync), [released])
})

test('a key for a missing account is reported until the account exists', async ({ bench }) => {
  const lab = renderKeyLab({ hosts: ['wiki'], keys: { sam: [sam] } })
  const warn = async (apply: boolean) => (await expectSuccess(bench.deploy(lab, { apply }))).warnings?.join() ?? ''
  for (const text of [await warn(false), await warn(true), await showStatus(bench, lab)])
    assert.match(text, 'the account sam does not exist')

  mkdirSync(hostFilePath(bench, 'wiki', 'home/sam'), { recursive: true })
  assert.not.match(await warn(true), 'does not exist')
})

test("the deployer's new key takes the place of its old one in the files that guests inherit", async ({ bench }) => {
  const [own, old] = [readDeployerKey(bench), publicKeyOf('old')]
  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['nodes'], own, anna, old))))
  for (const host of ['pve1', 'shop']) writeWithFolders(hostFilePath(bench, host, rootKeyFile), `${old}\n`)

  await expectSuccess(bench.deploy(renderKeyLab(forRoot(['nodes', 'wiki'], own, anna, { key: old, hosts: ['wiki'] }))))
  for (const host of ['pve1', 'shop']) assert.is(readHostFile(bench, host, rootKeyFile), `${own}\n`)
})

test.run()
