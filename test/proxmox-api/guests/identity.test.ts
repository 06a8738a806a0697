/** Guests that are destroyed, renamed or replaced in Proxmox VE, on simulated hosts. test/proxmox/ has the real programs. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runDriftCommand } from '../../../scripts/commands/drift.ts'
import { runPlanCommand } from '../../../scripts/commands/plan.ts'
import { runPullCommand } from '../../../scripts/commands/pull.ts'
import { runStatusCommand } from '../../../scripts/commands/status.ts'
import { runUpkeepCommand } from '../../../scripts/commands/upkeep.ts'
import type { LabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import { formatDriftReport, formatLabStatus } from '../../../scripts/lib/review/text/lab-state-text.ts'
import { assertContract } from '../../contracts/contract.ts'
import {
  proxmoxFile,
  shopFile,
  wikiConfig,
  wikiFile,
  withBackedUpLab,
  type RecoveryBench,
} from '../../procedures/restore/recovery-bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const shopConfig = 'etc/pve/nodes/pve2/qemu-server/120.conf'
const shopRecord = 'etc/pve/quorate/guests/120'

async function readStatus(bench: RecoveryBench): Promise<LabDriftStatus> {
  const { document } = await bench.run(runStatusCommand, { host: [] })
  assertContract('status', document)
  return document as LabDriftStatus
}

async function deployOrFail(bench: RecoveryBench, flags: Parameters<RecoveryBench['deploy']>[0] = {}) {
  const outcome = await bench.deploy(flags)
  assert.equal(outcome.failure, null)
  return outcome
}

/** The container "photos" takes the VMID of wiki. Returns its configuration. */
async function replaceWiki(bench: RecoveryBench): Promise<string> {
  await bench.loseWiki()
  const template = `local:vztmpl/${bench.list('pve1', 'var/lib/vz/template/cache')[0]}`
  const nic = 'name=eth0,bridge=vmbr0,ip=192.0.2.77/24'
  bench.sh('pve1', `pct create 110 ${template} --hostname photos --memory 4096 --rootfs local-lvm:8 --net0 ${nic}`)
  return bench.read('pve1', wikiConfig)
}

test('status, drift, pull, upkeep and restore name the guest that has taken a VMID, and do not take it for the lost one', () =>
  withBackedUpLab(async (bench) => {
    await replaceWiki(bench)

    const status = await readStatus(bench)
    const rows = status.guests?.filter(({ vmid }) => vmid === 110)
    assert.equal(
      rows?.map(({ name, state, isInLab, lastBackup }) => [name, state, isInLab, lastBackup !== null]),
      [
        ['wiki', 'missing', true, true],
        ['photos', 'stopped', false, false],
      ],
    )
    assert.match(formatLabStatus(status, Date.now()), /^! wiki .*"photos" on pve1/m)
    assert.equal([status.settings, status.disks, status.missingGuests], [undefined, undefined, undefined])
    assert.not.match(formatDriftReport(status), '--override')

    const drift = await bench.run(runDriftCommand, { host: [] })
    assertContract('drift', drift.document)
    assert.is(drift.exit, 1)
    assert.match(JSON.stringify(drift.document), 'photos')

    const pulled = await bench.run(runPullCommand, { positionals: [], apply: false })
    assert.match(JSON.stringify(pulled.document), /photos.*is not pulled/)
    assert.not.match(JSON.stringify(pulled.document), '4GiB')

    const options = { apply: false, only: [], without: [], acceptOutage: [], acceptCephCheck: [] }
    const upkeep = await bench.run(runUpkeepCommand, options)
    assert.match(upkeep.printed, /photos.*is not updated/)
    assert.not.match(JSON.stringify(upkeep.document), '"host":"wiki"')

    const restored = await bench.restore()
    assert.equal(restored.results, ['wiki guest-exists'])
    assert.match(restored.printed, 'photos')
  }))

test('a deployment leaves the guest that has taken a VMID alone, and refuses only changes to the lost one', () =>
  withBackedUpLab(async (bench) => {
    const photos = await replaceWiki(bench)

    await bench.commit({ 'guests/shop.yaml': shopFile({ tags: ['sales'] }) })
    const outcome = await deployOrFail(bench)
    assert.match(outcome.warnings?.join() ?? '', '"photos" on pve1')
    assert.match(bench.read('pve2', shopConfig), 'sales')
    assert.not.match(bench.read('pve1', 'etc/pve/user.cfg'), ':110:')
    await bench.assertIdle()

    await bench.deploy({ override: [`pve1:/${wikiConfig}`] })
    assertFailure((await bench.deploy({ createEmpty: ['wiki'] })).failure, 'guest-conflict', ['photos'])
    for (const change of [{ memory: '2GiB' }, { node: 'pve2' }]) {
      await bench.commit({ 'guests/wiki.yaml': wikiFile(change) })
      assertFailure((await bench.deploy()).failure, 'guest-conflict', ['photos'])
    }
    assert.is(bench.read('pve1', wikiConfig), photos)
  }))

test('a deployment without a new guest does not record the guest that already has its VMID', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve2', 'qm create 130 --name games --net0 virtio,bridge=vmbr0')

    await bench.commit({ 'guests/blog.yaml': shopFile({ vmid: 130, addresses: { public: '192.0.2.130' } }) })
    await deployOrFail(bench, { without: ['blog'] })
    assert.not.ok(bench.list('pve2', 'etc/pve/quorate/guests').includes('130'))
    assertFailure((await bench.deploy()).failure, 'guest-conflict', ['games'])
  }))

test('deleting the file of a replaced guest resolves the conflict', () =>
  withBackedUpLab(async (bench) => {
    const photos = await replaceWiki(bench)

    await bench.commit({
      'guests/wiki.yaml': null,
      'guests/shop.yaml': shopFile({ after: undefined }),
      'services/hosts.yaml': null,
      'services/proxmox.yaml': proxmoxFile({ pools: { apps: {} } }),
    })
    await deployOrFail(bench)
    await bench.assertIdle()
    assert.is(bench.read('pve1', wikiConfig), photos)
    assert.not.match(JSON.stringify(await readStatus(bench)), 'pct destroy')
  }))

test('giving a replaced guest another VMID creates it again', () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve2', 'qm stop 120; qm destroy 120; qm create 120 --name games --net0 virtio,bridge=vmbr0')
    const games = bench.read('pve2', shopConfig)

    await bench.commit({ 'guests/shop.yaml': shopFile({ vmid: 121 }) })
    await deployOrFail(bench)
    await bench.assertIdle()
    assert.match(bench.read('pve2', 'etc/pve/nodes/pve2/qemu-server/121.conf'), 'name: shop')
    assert.is(bench.read('pve2', shopConfig), games)
  }))

test("a guest that was renamed in Proxmox VE is still the lab's, also after it has left the lab", () =>
  withBackedUpLab(async (bench) => {
    bench.sh('pve2', 'qm set 120 --name store')
    assert.is((await readStatus(bench)).replacedGuests, undefined)

    await bench.commit({ 'guests/shop.yaml': shopFile({ tags: ['sales'] }) })
    await deployOrFail(bench)
    assert.match(bench.read('pve2', shopConfig), 'sales')

    await bench.commit({ 'guests/shop.yaml': null })
    await deployOrFail(bench)
    assert.is(bench.read('pve2', shopRecord), 'released shop\n')
    assert.match(JSON.stringify(await readStatus(bench)), 'qm destroy 120')

    await bench.commit({ 'guests/shop.yaml': shopFile({ backup: false }) })
    await deployOrFail(bench)
    assert.is(bench.read('pve2', shopRecord), 'made shop\n')
  }))

test('a guest that has left the lab is not lost, so its VMID is free once its disks and backups are gone', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit({ 'guests/shop.yaml': null })
    await deployOrFail(bench)
    bench.sh('pve2', 'qm stop 120; qm destroy 120')

    await bench.commit({ 'guests/shop.yaml': shopFile({ backup: false }) })
    assert.is((await readStatus(bench)).missingGuests, undefined)
    assertFailure((await bench.deploy()).failure, 'guest-conflict', ['vzdump-qemu-120'])
    for (const node of ['pve1', 'pve2']) bench.sh(node, 'find run/backups/ -name "*-120-*" -delete')
    assert.equal((await bench.deploy({ apply: false })).failure, null)

    // An earlier release did not record that a guest had left.
    for (const node of ['pve1', 'pve2']) bench.write(node, shopRecord, 'made trial\n')
    await deployOrFail(bench)
    assert.is(bench.read('pve2', shopRecord), 'made shop\n')
  }))

test('the plan for a removed guest has the steps that the deployment runs, and names the services that stay', () =>
  withBackedUpLab(async (bench) => {
    await bench.commit({
      'guests/wiki.yaml': null,
      'guests/shop.yaml': shopFile({ after: undefined }),
      'services/hosts.yaml': null,
      'services/proxmox.yaml': proxmoxFile({ pools: undefined }),
    })
    const plan = JSON.stringify((await bench.run(runPlanCommand, { base: 'HEAD~1' })).document)
    assert.match(plan, 'wiki keeps its files for hosts')
    assert.not.match(plan, '"host":"wiki"')

    await deployOrFail(bench, { reviewed: /"digest":"(\w+)"/.exec(plan)?.[1] ?? 'none' })
  }))

test('status does not count the backups of a lost guest for the empty one, and says how to resume them', () =>
  withBackedUpLab(async (bench) => {
    await bench.loseWiki()
    await deployOrFail(bench, { createEmpty: ['wiki'] })

    const status = await readStatus(bench)
    assert.is(status.guests?.find(({ name }) => name === 'wiki')?.lastBackup, null)
    assert.match(formatLabStatus(status, Date.now()), /^! wiki is not backed up.*--accept-loss backups@110$/m)

    await deployOrFail(bench, { acceptLoss: ['backups@110'] })
    const resumed = (await readStatus(bench)).guests?.find(({ name }) => name === 'wiki')
    assert.equal([resumed?.areBackupsHeld, resumed?.lastBackup], [undefined, null])
  }))

test('an unfinished restore does not continue with another guest that has taken the VMID', () =>
  withBackedUpLab(async (bench) => {
    const backup = readBackupId(bench) ?? ''
    const photos = await replaceWiki(bench)
    for (const node of ['pve1', 'pve2'])
      bench.write(node, 'etc/pve/quorate/recovery/110', `${JSON.stringify({ state: 'restoring', backup })}\n`)

    assert.equal((await bench.restore()).results, ['wiki guest-exists'])
    assert.is(bench.read('pve1', wikiConfig), photos)
  }))

function readBackupId(bench: RecoveryBench): string | undefined {
  const volumes = bench.sh('pve1', 'pvesh get /nodes/pve1/storage/safe/content --output-format json')
  return /safe:backup\/vzdump-lxc-110[^"]*/.exec(volumes)?.[0]
}

test.run()
