/** Hosts get the same updates, one host at a time. If a run is killed at any point, the next run completes it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { listRenderedFileChanges } from '../../../scripts/lib/bundle/compare.ts'
import type { RollingUpdateOutcome } from '../../../scripts/lib/procedures/upkeep/rolling-update.ts'
import { isInMaintenanceWindow } from '../../../scripts/lib/procedures/upkeep/maintenance-window.ts'
import { createGitHubClient } from '../../../scripts/lib/review/github/github-api.ts'
import { fetchGitHubTokenUsername } from '../../../scripts/lib/review/github/post-comment.ts'
import { updateUpkeepIssue } from '../../../scripts/lib/review/github/announce-upkeep.ts'
import { formatHostUpdateRunOutcome } from '../../../scripts/lib/review/text/upkeep-text.ts'
import { planRollout } from '../../../scripts/lib/rollout/plan.ts'
import { renderVariant } from '../../analysis/variant.ts'
import { assertContract } from '../../contracts/contract.ts'
import { startFakeGithub } from '../../review/fake-github.ts'
import { SimulatedKillError, sundayNightMs } from '../../deployment/labs/memory-cluster.ts'
import { createFakeUpkeepHosts, upkeepDemoLab } from '../maintenance/cluster-double.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'

const everything = { corosync: '2', 'linux-image-2': '2', tinc: '2' }
const dayMs = 86_400_000
/** The states of pve3, pve2 and pve1. */
const states = ({ hosts }: RollingUpdateOutcome) =>
  hosts
    .slice(2)
    .map(({ state }) => state)
    .join(' ')

test('a dry run lists the pending updates, security first, and writes nothing', async () => {
  const { run, setup } = createFakeUpkeepHosts(everything)
  setup.writesLeft = 0
  const outcome = await run({ apply: false })
  assertContract('upkeep', outcome)
  assert.match(
    formatHostUpdateRunOutcome(outcome),
    /^pve3 {2}pending · 3 packages, 1 security update · about \d+ min\n +tinc 1 → 2 \(security\)\n[^]*corosync 3 → 2, needs 2/m,
  )
  assert.match(
    formatHostUpdateRunOutcome(outcome),
    /takes about \d+ min, plus the download of the packages and any migration/,
  )
})

test('an unhealthy pool stops the update of its node, and the suggested option continues it', async () => {
  const { run, hosts, done } = createFakeUpkeepHosts(everything)
  hosts['pve3']!.says['look'] = 'busy storage: the pool tank has damaged data'
  assertFailure((await run()).failure, 'upkeep-blocked', ['tank has damaged data', 'add --accept-outage pve3'])
  assert.equal(done, [])
  assert.is((await run({ acceptOutage: ['pve3'] })).failure, null)
})

test('--backup-first does not start the backup of the last healthy member', async () => {
  const { lab, rendering: target } = await renderVariant({
    'services/proxmox.yaml':
      'version: 9\nstorage: { safe: { dir: /mnt/safe, content: [backup] } }\nbackups: { storage: safe }\n',
    'guests/dns1.yaml': [[/^type:/m, 'backup: daily\ntype:']],
  })
  const { run, setup, byName, changes } = createFakeUpkeepHosts({})
  setup.needsReboot = 'dns1'
  setup.files['jobs.cfg'] = 'vzdump: nightly\n\tstorage safe\n\tvmid 101\n'
  byName('dns2').status = 'stopped'

  const { failure } = await run({ lab, target, backupFirst: true, only: ['dns1'] })
  assertFailure(failure, 'group-unhealthy', ['dns2'])
  assert.not.match(changes.join(), 'vzdump')
})

test("accepting a node's pools does not skip the wait for its boot", async () => {
  const { run, hosts } = createFakeUpkeepHosts(everything)
  hosts['pve3']!.says['look'] = 'busy the host is still booting'
  assertFailure((await run({ acceptOutage: ['pve3'] })).failure, 'upkeep-blocked', ['still booting'])
})

test("plan and upkeep agree on what an interruption of a node's VPNs affects", async () => {
  const { rendering } = await renderVariant({ 'networks.yaml': [[/mtu: 1400/g, 'mtu: 1380']] })
  const planned = planRollout(
    upkeepDemoLab.rendering,
    rendering,
    listRenderedFileChanges(upkeepDemoLab.rendering, rendering),
    renderers,
    {
      last: [],
    },
  )
  const steps =
    planned.kind === 'rollout' ? planned.rollout.waves.flat().filter(({ service }) => service === 'tinc') : []
  assert.is(steps.length, 6)
  const { hosts } = await createFakeUpkeepHosts(everything).run({ apply: false })
  for (const { writes, interrupts, groups } of steps) {
    const turn = hosts.find(({ host }) => host === writes[0]?.host)!
    assert.equal(
      interrupts.filter((id) => !turn.interrupts.includes(id)),
      [],
    )
    for (const { group, during } of groups)
      assert.is(turn.groups.find((each) => each.group === group)?.during, during, group)
  }
})

test('the active router is updated last, tinc and corosync separately, and a replicated guest migrates away and back', async () => {
  const { run, done } = createFakeUpkeepHosts(everything)
  assert.is(states(await run()), 'updated updated updated')
  const moves = (to: string) => `pct migrate 111 ${to} --restart --bwlimit 10240`
  assert.equal(done.slice(7), [
    'pve2 restart 2',
    'pve1 install tinc',
    'pve1 install corosync',
    'pve1 install all',
    moves('pve2'),
    'pve1 restart 2',
    moves('pve1'),
  ])
})

test('after a kill before any command, the next run leaves each node rebooted once and each guest as it was', async () => {
  for (let writes = 0; ; writes += 1) {
    const { run, setup, hosts, guests } = createFakeUpkeepHosts(everything)
    const before = structuredClone(guests)
    setup.writesLeft = writes
    if (!((await run().catch((error: unknown) => error)) instanceof SimulatedKillError)) return assert.ok(writes > 50)
    setup.writesLeft = Infinity
    assert.is((await run()).failure, null, `after ${writes}`)
    assert.equal(guests, before)
    for (const { has, boot, isPinned, note } of ['pve1', 'pve2', 'pve3'].map((name) => hosts[name]!))
      assert.equal([has, boot, isPinned, note.includes('turn')], [everything, 1, false, false], `after ${writes}`)
  }
})

test("after the first host's head start, the others get the same versions, although the archive has newer ones", async () => {
  const { run, archive, hosts, clock } = createFakeUpkeepHosts({ tinc: '2' })
  const lab = { ...upkeepDemoLab.lab, upkeep: { headStartHours: 24 } }
  assert.is(states(await run({ lab, apply: false })), 'pending waiting waiting')
  assert.is(states(await run({ lab })), 'updated waiting waiting')
  archive['tinc'] = '3'
  await clock.sleep(dayMs)
  assert.is(states(await run({ lab })), 'up-to-date updated updated')
  assert.equal(hosts['pve1']?.has, { tinc: '2' })
})

test('a broken version stays on one host until a fixed one is downloaded with --fresh', async () => {
  const { run, archive, hosts } = createFakeUpkeepHosts({ tinc: 'bad' })
  assert.is(states(await run()), 'unfinished pending pending')
  assert.equal([(await run({ only: ['pve2'] })).exit, hosts['pve2']?.has], [4, {}])
  archive['tinc'] = '3'
  assert.is(states(await run({ fresh: true })), 'updated updated updated')
})

test('a unit that fails at boot stops the update, which continues once the failure is reset as advised', async () => {
  const { run, hosts, guests } = createFakeUpkeepHosts(everything)
  const [before, { says }] = [structuredClone(guests), hosts['pve1']!]
  const unit = String.raw`zfs-import@slow\x2ddisks.service`
  says['look'] = 'failed old.service'
  const reportProgress = () => {
    if (hosts['pve1']?.boot === 1) says['look'] = `failed old.service\nfailed ${unit}`
  }

  const { failure } = await run({ only: ['pve1'], reportProgress })
  assertFailure(failure, 'upkeep-timeout', ['after its reboot', unit])
  for (const advice of [`"systemctl status '${unit}'" on pve1`, `"systemctl reset-failed '${unit}'"`, '--only pve1'])
    assert.match(failure?.next ?? '', advice)
  assertFailure((await run({ only: ['pve1'] })).failure, 'upkeep-timeout', [unit])

  says['look'] = 'failed old.service'
  assert.is((await run({ only: ['pve1'] })).failure, null)
  assert.equal([guests, hosts['pve1']?.boot], [before, 1])
})

test('a kernel that fails to boot leaves the old one pinned, and is not installed on any other node', async () => {
  const { run, hosts } = createFakeUpkeepHosts(everything)
  hosts['pve3']!.boots = false
  assertFailure((await run()).failure, 'kernel-boot-failed', ['pve3', 'kernel 1'])
  assert.is(states(await run()), 'up-to-date refused refused')
  assert.ok(hosts['pve3']?.isPinned)
  assert.match(formatHostUpdateRunOutcome(await run({ apply: false })), /kernel 2 failed to boot.*--retry-kernel/)
  hosts['pve3'].boots = true
  assert.is(states(await run({ retryKernel: true })), 'updated updated updated')
  assert.equal([hosts['pve3'].kernel, hosts['pve3'].isPinned], ['2', false])
})

test('a postponed reboot leaves the running kernel and the names of the NICs pinned', async () => {
  const { run, hosts, pinnedPorts } = createFakeUpkeepHosts(everything)
  await run({ postponeRestarts: true, only: ['pve3'] })
  assert.equal([hosts['pve3']?.isPinned, hosts['pve3']?.boot, pinnedPorts.length], [true, 0, 1])
  await run({ only: ['pve3'] })
  assert.equal([hosts['pve3']?.isPinned, hosts['pve3']?.kernel], [false, '2'])
})

test('a host is not rebooted if its update leaves a unit that would not start at boot', async () => {
  const { run, hosts } = createFakeUpkeepHosts(everything)
  const findUnitObstacles = (host: string) =>
    Promise.resolve(hosts[host]?.isPinned === true ? ['vpn.service is off'] : [])
  const outcome = await run({ only: ['pve3'], findUnitObstacles })
  assert.is(hosts['pve3']?.boot, 0)
  assert.match(formatHostUpdateRunOutcome(outcome), 'reboot postponed: vpn.service is off')
})

test('a package source that returns 401 stops the run before any host is updated', async () => {
  const { run, hosts, done } = createFakeUpkeepHosts(everything)
  const refusal = 'E: Failed to fetch https://example.org/InRelease  401  Unauthorized'
  hosts['pve1']!.says = { fetch: refusal, pending_now: refusal }
  for (const apply of [false, true]) {
    const { failure } = await run({ apply })
    assert.match(JSON.stringify(failure), /"on pve1: a package source returns 401.*repository: no-subscription/)
  }
  assert.equal(done, [])
})

test('a held security update, a kept configuration file and a missing Proxmox source are reported', async () => {
  const { run, hosts } = createFakeUpkeepHosts({ tinc: '2' })
  const upgradable = (name: string, suite: string) => `Upgradable ${name}/${suite} 2 all [upgradable from: 1]\n`
  const pending_kept = `${upgradable('app', 'stable')}${upgradable('openssl', 'stable-security')}Hold openssl`
  hosts['pve3']!.says = { pending_kept, look: 'conffile /etc/app.conf.dpkg-dist' }
  hosts['dns1']!.says = { look: 'caveat it has no package source' }
  const outcome = await run()
  assertContract('upkeep', outcome)
  assert.match(
    formatHostUpdateRunOutcome(outcome),
    /pve3 +updated, except for 2 packages[^]*\(security\) is held by apt-mark\n +app 1 → 2 is kept back[^]*dpkg kept \/etc\/app\.conf;/,
  )
  assert.match(formatHostUpdateRunOutcome(outcome), /dns1 +waiting\n +it has no package source/)
})

test('an HA guest is not moved while its replication fails', async () => {
  const { run, setup, done } = createFakeUpkeepHosts(everything)
  setup.replicated.push('web')
  setup.failingReplication.add('web')
  assert.match((await run({ only: ['pve1'] })).failure?.what ?? '', /HA guests on pve1 cannot be migrated.*110-0/)
  assert.equal(done, [])
})

test('a node is not rebooted without a fallback to its old kernel, or if quorate itself runs on it', async () => {
  const { run, hosts } = createFakeUpkeepHosts(everything)
  hosts['pve3']!.way = 'none'
  assert.match(formatHostUpdateRunOutcome(await run({ deployerHosts: ['pve1'] })), '--power-switch-tried')
  assert.equal([hosts['pve3']?.boot, hosts['pve2']?.boot, hosts['pve1']?.boot], [0, 1, 0])
  assert.is(states(await run({ powerSwitchTried: true })), 'updated up-to-date updated')
})

test('unlimited migrations, a release upgrade, a removed service or a group below its minimum are refused up front', async () => {
  const together = createFakeUpkeepHosts(everything)
  together.guests[1]!.node = 'pve1'
  const unlimited = createFakeUpkeepHosts(everything)
  unlimited.setup.bwlimit = ''
  const cases = [
    [unlimited, { only: ['pve1'] }, 'at full speed'],
    [createFakeUpkeepHosts({ 'base-files': '14' }), {}, 'is a release upgrade'],
    [createFakeUpkeepHosts({ tinc: '2', keepalived: 'gone' }), {}, 'apt would remove keepalived'],
    [createFakeUpkeepHosts(everything), { without: ['pve3'] }, 'corosync would drop to 1'],
    [together, {}, 'dnsmasq would drop to 0'],
  ] as const
  for (const [{ run, done }, more, why] of cases) {
    assert.match((await run(more)).failure?.what ?? '', why)
    assert.equal(done, [])
  }
})

test('an unattended run reboots only if the lab allows it, and then one node per maintenance window', async () => {
  const { run, hosts, clock } = createFakeUpkeepHosts(everything)
  const asked = (restart: 'attended' | 'unattended') =>
    run({ unattended: true, lab: { ...upkeepDemoLab.lab, upkeep: { window: 'Sun 03:00-05:00', restart } } })
  assert.equal([states(await asked('attended')), hosts['pve3']?.boot], ['updated updated updated', 0])
  assert.is(states(await asked('unattended')), 'updated waiting waiting')
  assert.is(states(await asked('unattended')), 'up-to-date waiting waiting')
  await clock.sleep(7 * dayMs)
  assert.is(states(await asked('unattended')), 'up-to-date updated waiting')
})

test('a maintenance window may span midnight and the end of the week', () => {
  const open = [-4.1, -4, -2.1, -2, 20].map((hours) =>
    isInMaintenanceWindow('Sat 23:00–01:00', sundayNightMs + hours * 3_600_000),
  )
  assert.equal(open, [false, true, true, false, false])
})

test('a program without a package is updated in its own host order, which --only cannot bypass', async () => {
  const { run, done } = createFakeUpkeepHosts({})
  const programs = [
    {
      name: 'program',
      version: '2',
      hosts: ['pve1', 'dns2'],
      ask: ['program'],
      install: () => ['program', '2'],
      refusal: () => null,
    },
  ]
  await run({ programs, only: ['dns2'] })
  await run({ programs })
  assert.equal(done, ['pve1 program 2', 'dns2 program 2'])
})

test('exactly one GitHub issue is open while updates are pending', () =>
  useAndClose(startFakeGithub('ghs_token'), async (server) => {
    const github = createGitHubClient(server.url, 'ghs_token')
    const audience = { github, repository: 'o/r', author: await fetchGitHubTokenUsername(github) }
    const { run } = createFakeUpkeepHosts(everything)
    for (const [apply, expected] of [
      [false, 'open'],
      [false, 'open'],
      [true, 'closed'],
    ] as const) {
      await updateUpkeepIssue(await run({ apply }), null, audience)
      assert.equal(
        server.afterMerge.issues.map(({ state }) => state),
        [expected],
      )
    }
  }))

test('at the time limit, the current host is finished and the others wait for the next run', async () => {
  const { run, clock } = createFakeUpkeepHosts(everything)
  const stopAt = clock.now() + dayMs
  const checkGroupHealth = async () => {
    await clock.sleep(dayMs)
    return null
  }
  const outcome = await run({ stopAt, checkGroupHealth })
  assert.equal([states(outcome), outcome.exit], ['updated waiting waiting', 0])
  assert.equal(outcome.hosts.at(-1)?.notes, ['the run reached its time limit'])
})

test('after an interruption, the current host is finished, no other is updated, and the exit code is 4', async () => {
  const { run } = createFakeUpkeepHosts(everything)
  const controller = new AbortController()
  const reportProgress = (_host: string, detail: string) => {
    if (detail === 'updating packages') controller.abort()
  }
  const outcome = await run({ interruption: controller.signal, reportProgress })
  assert.equal(
    [states(outcome), outcome.exit, outcome.failure?.code],
    ['updated waiting waiting', 4, 'run-interrupted'],
  )
  assert.is(states(await run({})).replaceAll('up-to-date', 'updated'), 'updated updated updated')
})

test.run()
