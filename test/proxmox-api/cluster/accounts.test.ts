/** Users and API tokens on two simulated nodes. test/proxmox/users.test.ts uses them through the real pveproxy. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { withFailingProbe } from '../../deployment/labs/small-lab.ts'

const labOf = (keys: object, files: Readonly<Record<string, string | null>> = {}) =>
  renderGuestLab({
    'services/hosts.yaml': null,
    'guests/wiki.yaml': null,
    'services/proxmox.yaml': JSON.stringify({ version: 9, ...keys }),
    ...files,
  })
const ben = { existing: true, tokens: { old: { existing: true } } }
const users = { 'anna@pve': { tokens: { ci: {} }, email: 'anna@example.com' }, 'ben@pve': ben }
const access = [{ path: '/vms', tokens: ['anna@pve!ci'], roles: ['PVEAuditor'] }]
const withoutAnna = { users: { 'ben@pve': ben } }

const pathOf = ({ lab }: TestBench, name: string) => join(lab.folder('pve1'), 'etc/pve', name)
const read = (bench: TestBench, name: string) =>
  existsSync(pathOf(bench, name)) ? readFileSync(pathOf(bench, name), 'utf8') : ''
const edit = (bench: TestBench, name: string, change: (text: string) => string) =>
  writeFileSync(pathOf(bench, name), change(read(bench, name)))
const accountFiles = ['user.cfg', 'priv/token.cfg', 'priv/shadow.cfg', 'priv/tfa.cfg']
const snapshot = (bench: TestBench) => accountFiles.map((name) => read(bench, name))
const warnings = ({ events }: TestBench) =>
  events.flatMap((event) => (event.kind === 'warning' ? [event.detail] : [])).join('\n')

const byHand = 'user:ben@pve:1:0::::::\ntoken:ben@pve!old:0:1::\n'
const handMadeValue = 'ben@pve!old 11111111-2222-3333-4444-555555555555\n'
const secondFactors = { webauthn: { rp: 'büro' }, users: { 'ben@pve': { totp: [1] }, 'anna@pve': { totp: [2] } } }

const test = suite<{ bench: TestBench }>('users and API tokens')
test.before(async (context) => {
  context.bench = await startTestBench(labOf({}), 40, renderers, { proxmox: 'clustered' })
  edit(context.bench, 'user.cfg', () => byHand)
  edit(context.bench, 'priv/token.cfg', () => handMadeValue)
})
test.after(({ bench }) => bench.close())

test('a manually created user or token is not taken over, even with --adopt', async ({ bench }) => {
  const before = snapshot(bench)
  const refusals = [
    [{ users: { 'ben@pve': {} } }, 'the user ben@pve already exists'],
    [{ users: { 'ben@pve': { ...ben, tokens: { old: {} } } } }, 'the token ben@pve!old already exists'],
    [{ users: { 'ben@pve': { ...ben, tokens: { other: { existing: true } } } } }, 'Proxmox VE does not have it'],
    [{ access }, 'anna@pve!ci, which is neither in the lab nor in Proxmox VE'],
  ] as const
  for (const [keys, message] of refusals) {
    const outcome = await bench.deploy(labOf(keys), { adopt: true })
    assertFailure(outcome.failure, 'account-conflict')
    assert.match(outcome.failure?.what ?? '', message)
  }
  assert.equal(snapshot(bench), before)
})

test('a permission for an unknown user is only a warning', async ({ bench }) => {
  const lab = labOf({ access: [{ path: '/', users: ['cleo@pve', 'ben@pve'], roles: ['PVEAuditor'] }] })
  await expectSuccess(bench.deploy(lab, { apply: false }))
  assert.match(warnings(bench), 'pveum user add cleo@pve')
  assert.not.match(warnings(bench), 'ben@pve')
})

test('a changed token value is drift, but added groups, permissions, passwords and second factors are not', async ({
  bench,
}) => {
  const lab = labOf({ users, access })
  await expectSuccess(bench.deploy(lab))
  assert.match(warnings(bench), 'pveum passwd anna@pve')
  const value = bench.secrets.value('proxmox.tokens.anna-pve-ci', 'text', 'whole')
  assert.is(read(bench, 'priv/token.cfg'), `anna@pve!ci ${value}\n${handMadeValue}`)
  const drifted = async () =>
    (await queryLabDriftStatus(lab, [], bench.connect)).hosts['pve1']?.drift.map(({ path }) => path)
  edit(bench, 'user.cfg', (text) => text.replace('example.com:::', 'example.com::x:'))
  edit(bench, 'user.cfg', (text) => `${text}group:ops:anna@pve,ben@pve::\nacl:1:/:anna@pve,ben@pve:PVEVMUser:\n`)
  edit(bench, 'priv/token.cfg', (text) => `${text}root@pam!mine 1\n`)
  edit(bench, 'priv/shadow.cfg', () => 'ben:$5$b:\nanna:$5$a:\n')
  edit(bench, 'priv/tfa.cfg', () => JSON.stringify(secondFactors))
  assert.equal(await drifted(), [])
  edit(bench, 'priv/token.cfg', (text) => text.replace(value, 'regenerated'))
  assert.equal(await drifted(), ['/etc/pve/priv/token.cfg'])
  edit(bench, 'priv/token.cfg', (text) => text.replace('regenerated', value))
})

test("the step's rollback restores a removed user with its token, password and second factor", async ({ bench }) => {
  const before = snapshot(bench)
  let passwordsDuringStep = ''
  const report = (event: DeployEvent) => {
    if (event.kind !== 'phase' || event.phase !== 'activated') return
    passwordsDuringStep = read(bench, 'priv/shadow.cfg')
    edit(bench, 'datacenter.cfg', (text) => text.replace('keyboard: de\n', ''))
  }
  const outcome = await bench.deploy(labOf({ ...withoutAnna, datacenter: { keyboard: 'de' } }), { report })
  assert.is.not(outcome.exit, 0)
  assert.is(passwordsDuringStep, 'ben:$5$b:\n')
  assert.equal(snapshot(bench), before)
})

test("a removed user's token, password and second factor are also restored if a later step fails", async ({
  bench,
}) => {
  const before = snapshot(bench)
  const page = {
    title: 'Page',
    layer: 'access',
    hosts: ['pve2'],
    files: [{ path: '/etc/page' }],
    probe: [{ title: 'Fails', run: ['false'], withinSeconds: 1 }],
  }
  const files = { 'services/custom.yaml': JSON.stringify({ page }), 'files/pve2/etc/page': 'text\n' }
  const passwords = new Set<string>()
  const report = () => void passwords.add(read(bench, 'priv/shadow.cfg'))
  const outcome = await bench.deploy(labOf(withoutAnna, files), { report })
  assert.is.not(outcome.exit, 0)
  assert.ok(passwords.has('ben:$5$b:\n'), JSON.stringify(outcome))
  assert.equal(snapshot(bench), before)
})

test('a removed user leaves nothing behind, and existing accounts stay', async ({ bench }) => {
  await expectSuccess(bench.deploy(labOf({})))
  assert.equal(snapshot(bench), [
    `${byHand}group:ops:ben@pve::\nacl:1:/:ben@pve:PVEVMUser:\n`,
    `${handMadeValue}root@pam!mine 1\n`,
    'ben:$5$b:\n',
    JSON.stringify({ ...secondFactors, users: { 'ben@pve': { totp: [1] } } }),
  ])
  assert.match(warnings(bench), 'the user ben@pve stays in Proxmox VE')
})

test('removing services/proxmox.yaml revokes what it granted, and leaves the storage', async ({ bench }) => {
  const before = snapshot(bench)
  const realms = {
    office: {
      servers: ['192.0.2.55'],
      baseDn: 'dc=lab',
      userAttribute: 'uid',
      bindDn: 'cn=pve',
      sync: { enabled: false },
    },
  }
  const storage = { spare: { dir: '/srv/spare', content: ['iso'] } }
  await expectSuccess(bench.deploy(labOf({ users, access, realms, storage })))
  assert.match(read(bench, 'priv/token.cfg'), 'anna@pve!ci')

  await expectSuccess(bench.deploy(labOf({}, { 'services/proxmox.yaml': null })))
  assert.equal(snapshot(bench), before)
  const others = ['domains.cfg', 'jobs.cfg', 'priv/realm/office.pw', 'priv/quorate-tokens.cfg']
  assert.equal(
    others.filter((name) => read(bench, name).trim() !== ''),
    [],
  )
  assert.match(read(bench, 'storage.cfg'), 'dir: spare')
})

test('removing services/proxmox.yaml keeps the backup jobs without the sync job, unless it is rolled back', async () => {
  const realms = {
    office: { servers: ['192.0.2.55'], baseDn: 'dc=lab', userAttribute: 'uid', sync: { enabled: false } },
  }
  const storage = { vault: { dir: '/srv/vault', content: ['backup'] } }
  const guest = JSON.stringify({
    type: 'lxc',
    vmid: 110,
    node: 'pve1',
    addresses: { public: '192.0.2.110' },
    backup: 'daily',
  })
  const lab = labOf({ realms, storage, backups: { storage: 'vault' } }, { 'guests/wiki.yaml': guest })
  await useAndClose(startTestBench(lab, 40, renderers, { proxmox: 'clustered' }), async (own) => {
    await expectSuccess(own.deploy(lab))
    const before = read(own, 'jobs.cfg')
    const listJobs = () => read(own, 'jobs.cfg').match(/^\S+(?=:)/gm)
    assert.equal(listJobs()?.toSorted(), ['realm-sync', 'vzdump'])

    const removed = { 'services/proxmox.yaml': null }
    const late = {
      'services/custom.yaml': 'late: { title: A late step, hosts: [nodes], layer: access, files: [/etc/late] }\n',
      'files/nodes/etc/late': 'late\n',
    }
    const { exit, failure } = await own.deploy(withFailingProbe(labOf({}, { ...removed, ...late }), 'custom'))
    assert.equal([exit, read(own, 'jobs.cfg')], [3, before], JSON.stringify(failure))
    assert.equal((await expectSuccess(own.deploy(lab))).steps, [])

    await expectSuccess(own.deploy(labOf({}, removed)))
    assert.equal(listJobs(), ['vzdump'])
  })
})

test("a token's secret can also be used in a custom file", async ({ bench }) => {
  const client = {
    title: 'Client',
    layer: 'names',
    hosts: ['pve1'],
    files: [{ path: '/etc/client', mode: '0600', secrets: ['token'] }],
  }
  const files = {
    'services/custom.yaml': JSON.stringify({ client }),
    'files/pve1/etc/client.njk': '{{ secrets.token }}\n',
  }
  const lab = labOf({ users: { 'root@pam': { tokens: { ci: { secret: 'custom.client.token' } } } } }, files)
  assert.is(lab.secrets['custom.client.token']?.format, 'uuid')
  await expectSuccess(bench.deploy(lab))
  assert.match(read(bench, 'priv/token.cfg'), `root@pam!ci ${read(bench, '../client')}`)
})

test.run()
