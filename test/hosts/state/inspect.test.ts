import { writeFileSync, mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { sha256 } from '../../../scripts/lib/bundle/canonical.ts'
import { inspectHost } from '../../../scripts/lib/hosts/state/inspect.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { suiteWithHost, type LocalHost } from '../../deployment/local-host.ts'

const test = suiteWithHost('inspecting a host')

const look = (host: LocalHost, paths: readonly string[] = []) =>
  inspectHost('host', host.session, { paths, requiredPaths: [], serials: [] })

/** Drops one line from a checksum tool's output, as if the file had been deleted while the tool was running. */
const forgetful = (tool: string) => `/usr/bin/${tool} "$@" | grep -v two`

const files = { '/etc/web/one': 'one\n', '/etc/web/two': 'two\n', '/etc/web/three': 'three\n' }

async function seen(host: LocalHost) {
  for (const [path, content] of Object.entries(files)) host.write(path, content, path.endsWith('two') ? 0o600 : 0o644)
  host.write('/etc/web/folder/own', 'own\n')
  mkdirSync(join(host.root, 'etc/web/empty'))
  mkdirSync(join(host.root, 'etc/web/private'), { mode: 0o700 })
  symlinkSync('one', join(host.root, 'etc/web/link'))
  const asked = [
    '/etc/web/link',
    '/etc/web/one',
    '/etc/web/absent',
    '/etc/web/two',
    '/etc/web/folder',
    '/etc/web/empty',
    '/etc/web/private',
    '/etc/web/three',
  ]
  const { paths } = await look(host, asked)
  return paths
}

function expectAll(paths: Awaited<ReturnType<typeof seen>>) {
  for (const [path, content] of Object.entries(files)) {
    const fact = paths[path]
    assert.is(fact?.kind === 'file' ? fact.content : fact?.kind, sha256(content), path)
    assert.is(fact?.kind === 'file' ? fact.mode : null, path.endsWith('two') ? '0600' : '0644', path)
  }
  assert.equal(paths['/etc/web/link'], { kind: 'other', linkTarget: 'one' })
  assert.equal(paths['/etc/web/folder'], { kind: 'other' })
  assert.equal(paths['/etc/web/private'], { kind: 'other' })
  assert.equal(paths['/etc/web/empty'], { kind: 'absent' })
  assert.equal(paths['/etc/web/absent'], { kind: 'absent' })
}

test('inspection reports the right content and mode of each file, among symlinks, folders and missing paths', async ({
  host,
}) => {
  expectAll(await seen(host))
})

for (const tool of ['sha256sum', 'stat']) {
  test(`if ${tool} omits a line, no file gets the facts of another`, async ({ host }) => {
    host.replace(tool, `case $* in *one*three*) ${forgetful(tool)} ;; *) exec /usr/bin/${tool} "$@" ;; esac`)
    expectAll(await seen(host))
  })
}

const fencing = (state: string, watchdog: string) =>
  `fencing ${state}, resource mode: freeze (CRM watchdog ${watchdog})\n`
const haAnswers: readonly (readonly [string, string])[] = [
  ['quorum OK\n', 'none'],
  ['quorum OK\nmaster n1 (active, x)\nlrm n1 (idle, x)\nlrm n2 (wait_for_agent_lock, x)\n', 'idle'],
  ['quorum OK\nlrm n1 (idle, x)\nlrm n2 (active, x)\n', 'armed'],
  ['quorum OK\nlrm n1 (some new state, x)\n', 'armed'],
  ['quorum OK\nfencing standby (CRM watchdog standby)\nlrm n1 (idle, watchdog standby, x)\n', 'idle'],
  ['quorum OK\nfencing armed (CRM watchdog active)\nlrm n1 (active, watchdog active, x)\n', 'armed'],
  ['quorum OK\nfencing armed (CRM watchdog active)\nlrm n1 (idle, watchdog standby, x)\n', 'armed'],
  [`quorum OK\n${fencing('disarming', 'active')}lrm n1 (disarm mode, watchdog released, x)\n`, 'disarming'],
  [`quorum OK\n${fencing('disarmed', 'released')}lrm n1 (disarm mode, watchdog active, x)\n`, 'disarming'],
  [`quorum OK\n${fencing('disarmed', 'released')}lrm n1 (old timestamp - dead?, watchdog standby, x)\n`, 'disarming'],
  [`quorum OK\n${fencing('disarmed', 'released')}lrm n1 (disarm mode, watchdog released, x)\n`, 'disarmed'],
  ['quorum OK\nfencing some new state\nlrm n1 (idle, watchdog standby, x)\n', 'disarming'],
  [fencing('disarmed', 'released'), 'unknown'],
  ['', 'unknown'],
  ['{"answer": "in another form"}\n', 'unknown'],
]
for (const [said, means] of haAnswers) {
  test(`the ha-manager status ${JSON.stringify(said)} means that HA is ${means}`, async ({ host }) => {
    host.replace('ha-manager', `printf '%s' '${said}'`)
    assert.is((await look(host)).ha, means)
  })
}

const disarmed = `quorum OK\n${fencing('disarmed', 'released')}lrm n1 (disarm mode, watchdog released, x)\n`
const dead = 'lrm n2 (old timestamp - dead?, watchdog standby, x)\n'
const maintained = 'quorum OK\nlrm n1 (idle, x)\nlrm n2 (maintenance mode, watchdog active, x)\n'
/** `silent` is the number of seconds since n2 last wrote its status, or null if it has no status. */
const others: readonly (readonly [
  what: string,
  said: string,
  silent: number | null,
  locked: boolean,
  means: string,
])[] = [
  ['has been off for 121 s', disarmed + dead, 121, true, 'disarmed'],
  ['has been off for 120 s', disarmed + dead, 120, true, 'disarming'],
  ['has never written a status', disarmed + dead, null, false, 'disarming'],
  ['has been off for a long time', `quorum OK\nlrm n1 (idle, x)\n${dead}`, 5000, true, 'idle'],
  ['only seems off to a host without quorum', `quorum No quorum\nlrm n1 (idle, x)\n${dead}`, 5000, false, 'armed'],
  ['went off while HA was being disarmed', disarmed.replace('n1', 'n2'), 40, true, 'disarming'],
  ['is in maintenance, and guests are leaving it', maintained, 3, true, 'armed'],
  ['is in maintenance and has no guests', maintained, 3, false, 'idle'],
  ['seems to be in maintenance to a host without quorum', maintained.replace('OK', 'No quorum'), 3, false, 'armed'],
]
for (const [what, said, silent, locked, means] of others) {
  test(`if another node ${what}, HA is ${means}`, async ({ host }) => {
    host.replace('ha-manager', `printf '%s' '${said}'`)
    host.replace('date', 'echo 1700000000')
    const status = { state: 'active', mode: 'active', results: {}, timestamp: 1_700_000_000 - (silent ?? 0) }
    if (silent !== null) host.write('/etc/pve/nodes/n2/lrm_status', JSON.stringify(status))
    if (locked) mkdirSync(join(host.root, 'etc/pve/priv/lock/ha_agent_n2_lock'), { recursive: true })
    assert.is((await look(host)).ha, means)
  })
}

test('if ha-manager does not answer, a cluster that never had an HA resource has no HA', async ({ host }) => {
  host.replace('ha-manager', 'exit 124')
  host.write('/etc/pve/.version', '{}')
  host.write('/etc/pve/ha/manager_status', '{}')
  assert.is((await look(host)).ha, 'none')
  host.write('/etc/pve/ha/resources.cfg', 'ct: 110\n')
  assert.is((await look(host)).ha, 'unknown')
})

test('ha-manager is not started on a node whose LRM is idle, unless the cluster has had a resource', async ({
  host,
}) => {
  host.replace('ha-manager', 'echo "quorum OK"; echo "fencing armed (CRM watchdog active)"')
  host.write('/etc/pve/.version', '{}')
  host.write('/etc/pve/local/lrm_status', '{"state":"wait_for_agent_lock"}')
  assert.is((await look(host)).ha, 'none')
  host.write('/etc/pve/ha/manager_status', '{"master_node":"n1"}')
  assert.is((await look(host)).ha, 'armed')
})

const fresh = { master_node: 'n1', node_status: { n1: 'online' }, timestamp: 1_699_999_970 }
const disarmWith = (state: string) => ({ ...fresh, disarm: { state, mode: 'freeze' } })
// ha-manager fails here, so the state is unknown whenever the files have not decided.
for (const [situation, status, means, { quorate = 1, canDisarm = true } = {}] of [
  ['an active master', fresh, 'armed'],
  ['a request to disarm', disarmWith('disarming'), 'disarming'],
  ['a master that has disarmed', disarmWith('disarmed'), 'unknown'],
  ['a new state', disarmWith('paused'), 'unknown'],
  ['a silent master', { ...fresh, timestamp: 1_699_999_969 }, 'unknown'],
  ['a master whose clock is ahead', { ...fresh, timestamp: 1_700_000_003 }, 'unknown'],
  ['two timestamps', { ...fresh, service_status: { timestamp: 1_700_000_000 } }, 'unknown'],
  ['no master', { timestamp: 1_700_000_000 }, 'unknown'],
  ['no quorum', fresh, 'unknown', { quorate: 0 }],
  ['a version that cannot disarm', fresh, 'unknown', { canDisarm: false }],
] as const) {
  test(`without ha-manager, a status file with ${situation} means ${means}`, async ({ host }) => {
    host.replace('ha-manager', 'exit 1')
    host.replace('date', 'echo 1700000000')
    host.write('/usr/share/perl5/PVE/CLI/ha_manager.pm', canDisarm ? 'disarm-ha' : '')
    host.write('/etc/pve/.members', `{\n"cluster": { "name": "lab", "nodes": 3, "quorate": ${quorate} }\n}\n`)
    host.write('/etc/pve/ha/manager_status', JSON.stringify(status))
    assert.is((await look(host)).ha, means)
  })
}

test('the HA state is unknown if ha-manager fails', async ({ host }) => {
  host.replace('ha-manager', 'echo "quorum OK"; exit 1')
  assert.is((await look(host)).ha, 'unknown')
})

const manifests: readonly (readonly [string, string])[] = [
  ['{}', 'an object with other keys'],
  ['{"format":2,"host":"host","parts":[],"groups":[],"services":{}}', 'in a newer format'],
  ['{"format":1,"host":"other","parts":[],"groups":[],"services":{}}', "another host's"],
  ['[]', 'a list'],
]
for (const [manifest, what] of manifests) {
  test(`a manifest that is ${what} is refused`, async ({ host }) => {
    mkdirSync(join(host.root, 'var/lib/quorate'), { recursive: true })
    writeFileSync(join(host.root, 'var/lib/quorate/manifest.json'), manifest)
    try {
      await look(host)
      assert.unreachable('the manifest was accepted')
    } catch (error) {
      assert.instance(error, FailureError)
      assert.match((error as FailureError).message, 'manifest.json')
    }
  })
}

test.run()
