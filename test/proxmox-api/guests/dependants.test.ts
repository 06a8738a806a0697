/** Stopping and starting the guests that use a host's storage, on scripted nodes. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findStorageDependants } from '../../../scripts/lib/bundle/guests/storage-dependants.ts'
import { listRenderedGroups } from '../../../scripts/lib/bundle/list-groups.ts'
import {
  listRunningDependants,
  startDependants,
  stopDependants,
} from '../../../scripts/lib/proxmox/guests/dependants.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { createHostDowntimeModel } from '../../../scripts/lib/rollout/safety/host-downtime.ts'
import { instantClock } from '../../deployment/labs/fake-cluster.ts'
import { formatStorages, renderGuestLab, storageLabFiles } from '../../deployment/labs/guest-lab.ts'

const lab = renderGuestLab(storageLabFiles)
const namesOf = (guests: readonly { readonly name: string }[]) => guests.map(({ name }) => name)

/** wiki is an HA guest that has moved to pve3. The cluster's list always says "running", as a stale one does. */
function createNodes() {
  const [clock, calls] = [instantClock(2000), [] as string[]]
  const guest = (node: string, hastate = '') => ({ node, hastate, lock: '', runs: true, hangs: false })
  const guests = { 110: guest('pve3', 'started'), 120: guest('pve1'), 130: guest('pve2') }
  const byVmid = (word = '') => guests[Number(word.replace('ct:', '')) as keyof typeof guests]
  const activeAt = { share: 0, media: 0 }
  const reply = (path = '') => {
    if (path.endsWith('/tasks')) return [{ status: 'container did not stop' }]
    if (path.endsWith('/storage'))
      return Object.entries(activeAt).map(([storage, at]) => ({ storage, active: Number(clock.now() >= at) }))
    return Object.entries(guests).map(([vmid, each]) => ({ ...each, vmid, type: 'lxc', status: 'running' }))
  }
  const succeed = (stdout = '') => Promise.resolve({ exit: 0, stdout, stderr: '' })
  const commands = {
    query: (_node: string, [, verb, subject]: readonly string[]) =>
      succeed(verb === 'status' ? (byVmid(subject).runs ? 'running' : 'stopped') : JSON.stringify(reply(subject))),
    run(node: string, args: readonly string[]) {
      calls.push(`${node}: ${args.join(' ')}`)
      if (args[0] === 'ha-manager') byVmid(args[2]).hastate = args[4]!
      else byVmid(args.at(-1)).runs = args[1] === 'start' || byVmid(args.at(-1)).hangs
      return succeed()
    },
  }
  const tools = { commands, clock, reportProgress: () => {} }
  return { tools, clock, calls, guests, activeAt, list: () => listRunningDependants(tools, 'pve1', lab, ['nas']) }
}

const failureOf = (work: Promise<unknown>) =>
  work.then(
    () => assert.unreachable('it succeeded') as never,
    (error: unknown) => (error instanceof FailureError ? error.failure : Promise.reject(error as Error)),
  )

test('a storage server’s dependants include indirect ones, but not guests that only start "after" it', () => {
  assert.equal(namesOf(findStorageDependants(lab, ['nas'])), ['files', 'app', 'wiki'])
  assert.equal(namesOf(findStorageDependants(lab, ['files'])), ['app'])
  assert.equal(findStorageDependants(lab, ['wiki', 'pve1']), [])
})

test('a storage server may be given by its address, and may be a node', () => {
  for (const [server, host] of [
    ['192.0.2.100', 'nas'],
    ['pve2', 'pve2'],
    ['192.0.2.12', 'pve2'],
  ] as const) {
    const other = renderGuestLab(storageLabFiles, { 'services/proxmox.yaml': formatStorages(server) })
    assert.equal(namesOf(findStorageDependants(other, [host])), ['files', 'app', 'wiki'], server)
  }
})

test('the downtime of a server or its node includes the dependants', () => {
  const findImpact = createHostDowntimeModel(listRenderedGroups(lab), { nas: 'pve3' }, [])
  for (const host of ['nas', 'pve3'])
    assert.equal(
      findImpact(host).groups.map(({ group }) => group),
      ['guest@app', 'guest@files', 'guest@nas', 'guest@wiki'],
    )
})

test('dependants stop in reverse order on their current nodes, without force, and start once their storage is active', async () => {
  const { tools, list, calls, clock, activeAt } = createNodes()
  const dependants = await list()
  await stopDependants(tools, 'pve1', dependants)
  assert.equal(calls.splice(0), [
    'pve1: ha-manager set ct:110 --state ignored',
    'pve3: pvesh create /nodes/pve3/stopall --force-stop 0 --vms 110',
    'pve2: pvesh create /nodes/pve2/stopall --force-stop 0 --vms 130',
    'pve1: pvesh create /nodes/pve1/stopall --force-stop 0 --vms 120',
  ])
  activeAt.media = 90_000
  await startDependants(tools, 'pve1', dependants)
  const toHa = 'pve1: ha-manager set ct:110 --state started'
  assert.equal(calls.splice(0), ['pve1: pct start 120', 'pve2: pct start 130', 'pve3: pct start 110', toHa])
  assert.is(clock.now(), 90_000)
  await startDependants(tools, 'pve1', dependants)
  assert.equal(calls, [toHa])
})

test('a stopped guest and a guest on an absent node are not listed', async () => {
  const { tools, guests } = createNodes()
  guests[130].runs = false
  assert.equal(namesOf(await listRunningDependants(tools, 'pve1', lab, ['nas'], ['pve3'])), ['files'])
})

test('listing the dependants fails while one of them is locked or being moved by HA', async () => {
  for (const change of [{ lock: 'backup' }, { hastate: 'migrate' }, { runs: false }]) {
    const { list, guests } = createNodes()
    Object.assign(guests[110], change)
    assert.match((await failureOf(list())).what, /cannot be shut down: wiki is /)
  }
})

test('if a dependant does not shut down, the server of its storage keeps running', async () => {
  const { tools, list, guests } = createNodes()
  guests[130].hangs = true
  const { what } = await failureOf(stopDependants(tools, 'pve1', await list()))
  assert.equal([what, guests[120].runs], ['app did not shut down: container did not stop', true])
})

test('a guest whose storage stays offline is reported, and the others start', async () => {
  const { tools, list, guests, activeAt } = createNodes()
  const dependants = await list()
  await stopDependants(tools, 'pve1', dependants)
  activeAt.media = Infinity
  const { what } = await failureOf(startDependants(tools, 'pve1', dependants))
  assert.is(what, 'app was not started again: the storage "media" is not active on pve2')
  assert.equal([guests[130].runs, guests[110].runs, guests[110].hastate], [false, true, 'started'])
})

test('a dependant on a node in maintenance stays stopped, and the others start', async () => {
  const { tools, guests, list } = createNodes()
  const dependants = await list()
  await stopDependants(tools, 'pve1', dependants)
  const failure = await failureOf(startDependants({ ...tools, nodeInMaintenance: 'pve3' }, 'pve1', dependants))
  assert.match(failure.what, 'quorate maintenance end pve3 --apply')
  assert.equal([guests[110].runs, guests[110].hastate, guests[120].runs], [false, 'ignored', true])
})

test.run()
