/** Guests that are renamed or moved in the lab, on simulated hosts. test/proxmox/relocation.test.ts has the real migrations. */
import { readFileSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { GuestSummary } from '../../../scripts/lib/proxmox/guests.ts'
import { migrateOrRenameGuest } from '../../../scripts/lib/deploy/relocation/migrate-and-rename.ts'
import {
  planRelocations,
  queryMigrationObstacles,
  refuseObstacles,
} from '../../../scripts/lib/deploy/relocation/plan-relocations.ts'
import type { DeploymentRun } from '../../../scripts/lib/engine/run.ts'
import { findRenamedOrMovedGuests, applyGuestRenamesToFacts } from '../../../scripts/lib/hosts/state/guest-edits.ts'
import type { HostFacts, LabFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { applyMergePatch, type LabValues } from '../../settings/lab-files.ts'
import { renderLabValues } from '../../settings/state.ts'
import { docker, everydayLab, planEdit, wiki } from '../../review/everyday-lab.ts'
import { assertRefused } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { createSshLoginError } from '../../../scripts/lib/ssh/connect-errors.ts'
import { hostFilePath, startTestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { instantClock } from '../../deployment/labs/fake-cluster.ts'
import { fakeSession } from '../../deployment/raw-calls.ts'
import { createQueryRunner } from '../../../scripts/lib/hosts/command-runner.ts'

const edited = (edit: LabValues) => renderLabValues(applyMergePatch(everydayLab, edit))
const moved = edited({ [wiki]: { node: 'pve2' } })

/** Builds the facts of hosts that have `held` deployed, with wiki running on `node`. */
function factsOf(held: LabRendering, target: LabRendering, node = 'pve1'): LabFacts {
  const guests = [{ vmid: 110, recordedState: 'made', recordedName: 'wiki', name: 'wiki', node, tool: 'pct' }]
  const all = Object.values(held.hosts).map((manifest) => {
    const host = manifest.host === 'wiki' && !('wiki' in target.hosts) ? 'docs' : manifest.host
    return [host, { host, manifest, guests, texts: {} } as unknown as HostFacts] as const
  })
  return applyGuestRenamesToFacts(new Map(all), target)
}

test('a guest moves only if its node in the lab has changed since the last deployment', () => {
  const moves = (held: LabRendering, node: string) => findRenamedOrMovedGuests(factsOf(held, moved, node), moved).length
  const first = { ...moved, hosts: {} }
  assert.equal(
    [moves(edited({}), 'pve1'), moves(edited({}), 'pve2'), moves(moved, 'pve3'), moves(first, 'pve1')],
    [1, 0, 0, 0],
  )
})

const live: GuestSummary = {
  vmid: 110,
  type: 'lxc',
  node: 'pve1',
  isRunning: true,
  memoryBytes: 2 ** 30,
  ha: '',
  lock: '',
  tags: [],
}
/** Builds a run whose nodes report only that wiki runs on pve1. */
const findWarning = (events: readonly DeployEvent[]) => events.find((event) => event.kind === 'warning')?.detail ?? ''

function runFor(rendering: LabRendering, more: Partial<DeploymentRun> = {}, status = 'running'): DeploymentRun {
  const resources = JSON.stringify([{ vmid: 110, type: 'lxc', node: 'pve1', status }])
  const ask = (_host: string, _verb: string, _words: unknown, input: readonly (readonly string[])[]) => {
    const other = JSON.stringify(input).includes('110.conf') ? '\n==> nodes/pve1/lxc/110.conf\n' : '[]'
    const fromNode = JSON.stringify(input).includes('"status"') ? `status: ${status}\n` : other
    const text = JSON.stringify(input).includes('/cluster/resources') ? resources : fromNode
    return Promise.resolve({ refused: null, records: [['ended', '0', Buffer.from(text).toString('base64'), '']] })
  }
  const asked = { only: [], without: [], acceptOutage: [], relocatesGuests: true, progress: {}, report() {} }
  return {
    target: rendering,
    renderers,
    session: fakeSession(ask),
    commands: createQueryRunner(fakeSession(ask)),
    clock: instantClock(),
    ...asked,
    ...more,
  } as unknown as DeploymentRun
}

test('a guest does not migrate to a node that cannot take it', () =>
  assertRefused(planRelocations(runFor(moved), factsOf(edited({}), moved)), 'guest-migration-blocked', [
    'wiki',
    'pve2 does not have 0 MiB',
  ]))

test('an obstacle that the run itself removes first does not block a migration', async () => {
  const run = runFor(moved)
  const relocation = {
    ...findRenamedOrMovedGuests(factsOf(edited({}), moved), moved)[0]!,
    live: { ...live, ha: 'started' },
    restarts: true,
  }
  const obstacles = await queryMigrationObstacles(run, relocation, [], [])
  assert.equal(
    obstacles.map(({ kind }) => kind),
    ['memory', 'bandwidth'],
  )
  await assertRefused(refuseObstacles(run, relocation, [], [], ['bandwidth']), 'guest-migration-blocked', ['memory'])
  await refuseObstacles(run, relocation, [], [], ['memory', 'bandwidth'])
})

test('between nodes without a cluster, the plan promises no migration and the deployment refuses it', () => {
  const separate = applyMergePatch(everydayLab, { 'services/corosync.yaml': null, [wiki]: { survives: null } })
  const next = applyMergePatch(separate, { [wiki]: { node: 'pve2' } })
  const [effect] = planEdit(separate, next).effects
  assert.equal([effect?.action, effect?.severity], ['May move and restart', 'outage'])
  assert.match(effect?.detail ?? '', 'only if you have joined the nodes')
  const [before, after] = [renderLabValues(separate), renderLabValues(next)]
  return assertRefused(planRelocations(runFor(after), factsOf(before, after)), 'guest-migration-blocked', [
    'not in the same cluster',
  ])
})

test('a plan is refused if moving a container or renaming a VM takes a group below its minimum', () => {
  const refusals = (guests: readonly string[], edit: LabValues) => {
    const before = applyMergePatch(everydayLab, {
      'services/groups.yaml': { web: { guests, minimum: 1, probe: { port: 80 } } },
    })
    const { result } = planEdit(before, applyMergePatch(before, edit))
    return result.kind === 'refused' ? result.refusals.map(({ why }) => why) : []
  }
  assert.equal(refusals(['wiki'], { [wiki]: { node: 'pve2' } }), [
    'moving wiki restarts it, which reduces groups.web from 1 to 0 (needs 1)',
  ])
  assert.equal(refusals(['wiki', 'docker'], { [wiki]: { node: 'pve3' } }), [])
  assert.equal(refusals(['wiki'], { [wiki]: { node: 'pve2', create: { restart: false } } }), [])
  assert.equal(refusals(['docker'], { [docker]: { node: 'pve3' } }), [])
  const rename = {
    [docker]: null,
    'guests/apps.yaml': everydayLab[docker]!,
    'services/groups.yaml': { web: { guests: ['apps'] } },
  }
  assert.match(refusals(['docker'], rename).join(), 'renaming apps restarts it')
})

const withVm = (name: string) =>
  renderLabValues({
    ...applyMergePatch(everydayLab, { [wiki]: null, [docker]: null }),
    [`guests/${name}.yaml`]: { ...(everydayLab[docker] as object), vmid: 110, node: 'pve1' },
  })
const [oldVm, renamedVm] = [withVm('wiki'), withVm('docs')]

test('a VM with an unknown status is not renamed, because it may need a reboot', () =>
  assertRefused(planRelocations(runFor(renamedVm, {}, 'unknown'), factsOf(oldVm, renamedVm)), 'guest-status-unknown', [
    'docs',
  ]))

test('a VM that does not start again after its rename is a failure', () => {
  const facts = factsOf(oldVm, renamedVm)
  // With this system, nothing is written in the guest.
  const target = {
    ...renamedVm,
    hosts: { ...renamedVm.hosts, docs: { ...renamedVm.hosts['docs']!, os: 'other' as const } },
  }
  const stdout = '\n==> nodes/pve1/qemu-server/110.conf\nname: docs\n[special:cloudinit]\nname: wiki\n'
  const answer = () => Promise.resolve({ exit: 0, stdout, stderr: '' })
  const relocation = {
    ...findRenamedOrMovedGuests(facts, renamedVm)[0]!,
    live: { ...live, isRunning: false },
    restarts: true,
  }
  return assertRefused(
    migrateOrRenameGuest(runFor(target, { commands: { query: answer, run: answer } }), facts, relocation),
    'guest-relocation-timeout',
    ['docs has not started again'],
  )
})

test('a renamed guest that refuses the login is a failure, with the advice of the refusal', () => {
  const facts = factsOf(oldVm, renamedVm)
  const hosts = { ...renamedVm.hosts, docs: { ...renamedVm.hosts['docs']!, os: 'other' as const } }
  const refusal = createSshLoginError('docs', '192.0.2.7', 'root', { level: 'client-authentication' })
  const session = { ...fakeSession(() => Promise.reject(refusal)), reconnect() {} }
  const answer = () => Promise.resolve({ exit: 0, stdout: '', stderr: '' })
  const relocation = { ...findRenamedOrMovedGuests(facts, renamedVm)[0]!, live, restarts: false }
  const run = runFor({ ...renamedVm, hosts }, { session, commands: { query: answer, run: answer } })
  return migrateOrRenameGuest(run, facts, relocation).then(
    () => assert.unreachable('it succeeded'),
    (error: Error) => assert.match(error.message, /docs is unreachable: .*authorized_keys on docs/),
  )
})

test('a guest does not migrate to a node that is excluded from the run', () => {
  const facts = new Map([...factsOf(edited({}), moved)].filter(([host]) => host !== 'pve2'))
  return assertRefused(planRelocations(runFor(moved), facts), 'node-excluded', ['pve1', 'pve2'])
})

test('a container does not migrate if its restart takes a group below its minimum', () => {
  const dns = { 'services/dnsmasq.yaml': { network: 'lan', servers: { wiki: {}, docker: {} } } }
  const next = edited({ ...dns, [wiki]: { node: 'pve2' } })
  const run = runFor(next, { without: ['docker'] })
  return assertRefused(planRelocations(run, factsOf(edited(dns), next)), 'group-below-minimum', ['dnsmasq'])
})

test("the suggested --accept-outage lifts the group's refusal of a migration, but not the other checks", () => {
  const dns = { 'services/dnsmasq.yaml': { network: 'lan', servers: { wiki: {}, docker: {} } } }
  const next = edited({ ...dns, [wiki]: { node: 'pve2' } })
  const run = runFor(next, { without: ['docker'], acceptOutage: ['dnsmasq'] })
  return assertRefused(planRelocations(run, factsOf(edited(dns), next)), 'guest-migration-blocked', ['0 MiB'])
})

test('with --postpone-restarts a container is not migrated, and the command to migrate it is printed', async () => {
  const events: DeployEvent[] = []
  const run = runFor(moved, { postponeRestarts: true, report: (event) => void events.push(event) })
  const [relocation] = await planRelocations(run, factsOf(edited({}), moved))
  assert.is(relocation?.needsMove, false)
  assert.match(findWarning(events), 'pct migrate 110 pve2 --restart')
})

test('a container with "restart: false" is migrated only if it is stopped', async () => {
  const pinned = { create: { restart: false } }
  const next = edited({ [wiki]: { ...pinned, node: 'pve2' } })
  const facts = factsOf(edited({ [wiki]: pinned }), next)
  const events: DeployEvent[] = []
  const run = runFor(next, { report: (event) => void events.push(event) })
  const [relocation] = await planRelocations(run, facts)
  assert.equal([relocation?.needsMove, relocation?.restarts], [false, false])
  assert.match(findWarning(events), 'wiki will not be restarted, so it stays on pve1')
  const [stopped] = await planRelocations(runFor(next, {}, 'stopped'), facts)
  assert.equal([stopped?.needsMove, stopped?.restarts], [true, false])
})

test('a migration that exits 0 and leaves the guest where it was is a failure', () => {
  const [facts, calls] = [factsOf(edited({}), moved), [] as string[]]
  const answer = { exit: 0, stdout: '[{"vmid":110,"type":"lxc","node":"pve1"}]', stderr: '' }
  const commands = {
    query: () => Promise.resolve(answer),
    run: (_host: string, words: readonly string[]) => Promise.resolve((calls.push(words.join(' ')), answer)),
  }
  const relocation = {
    ...findRenamedOrMovedGuests(facts, moved)[0]!,
    live: { ...live, isRunning: false },
    restarts: false,
  }
  return assertRefused(
    migrateOrRenameGuest(runFor(moved, { commands }), facts, relocation),
    'guest-relocation-timeout',
    ['wiki', 'pve2'],
  ).then(() => assert.equal(calls, ['pct migrate 110 pve2 --bwlimit 10240']))
})

test('a deployment does not rename a member of etcd', () => {
  const members = (first: string) => ({
    'services/etcd.yaml': { cluster: 'data', network: 'lan', hosts: [first, 'docker', 'pve3'] },
  })
  const next = edited({ [wiki]: null, 'guests/docs.yaml': everydayLab[wiki]!, ...members('docs') })
  return assertRefused(planRelocations(runFor(next), factsOf(edited(members('wiki')), next)), 'guest-rename-refused')
})

test('a new default storage is refused if it would end the replication of a guest on the old one', () => {
  const file =
    'type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\ncreate: {}\nsurvives: { node: 15m }\n'
  const withStorage = (more: string) =>
    renderGuestLab({
      'guests/wiki.yaml': file,
      'services/hosts.yaml': null,
      'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
      'services/proxmox.yaml': `version: 9\nstorage:\n  tank: { zfspool: tank, content: [rootdir] }\n${more}`,
    })
  const before = withStorage('')
  return useAndClose(
    startTestBench(before, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      await expectSuccess(bench.deploy(before, { acceptOutage: ['watchdog'], adopt: true }))
      const next = withStorage('  big: { dir: /mnt/big, shared: true, content: [rootdir] }\n')
      assert.match((await bench.deploy(next, { apply: false })).failure?.what ?? '', 'but its disk is on tank')
    },
  )
})

test('a renamed guest keeps its files, and is not created again', () => {
  const file = 'type: lxc\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.110 }\ncreate: {}\n'
  const renamed = renderGuestLab({ 'guests/wiki.yaml': null, 'guests/docs.yaml': file })
  return useAndClose(
    startTestBench(renderGuestLab(), 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      await expectSuccess(bench.deploy(renderGuestLab()))
      const connect: typeof bench.connect = (host, ...rest) => bench.connect(host === 'docs' ? 'wiki' : host, ...rest)
      await expectSuccess(bench.deploy(renamed, { connect }))
      assert.match(readFileSync(hostFilePath(bench, 'wiki', 'var/lib/quorate/manifest.json'), 'utf8'), '"host":"docs"')
      assert.match(readFileSync(hostFilePath(bench, 'wiki', 'etc/hosts'), 'utf8'), /192\.0\.2\.110\s+docs/)
      assert.is(readFileSync(hostFilePath(bench, 'pve1', 'etc/pve/quorate/guests/110'), 'utf8'), 'made docs\n')
    },
  )
})

test.run()
