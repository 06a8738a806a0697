/** Deployments of new disks and DHCP reservations, and with full disks, on simulated hosts. */
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { formatPlannedOperations } from '../../../scripts/lib/review/text/outcome-text.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { appFiles, dhcpFiles, formatDhcpGuest } from '../../deployment/labs/dependent-guest-lab.ts'
import { formatContainer, guestLabFiles, guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'

const pathOn = ({ lab }: TestBench, host: string, path: string) => join(lab.folder(host), path)
const read = (bench: TestBench, host: string, path: string) => readFileSync(pathOn(bench, host, path), 'utf8').trim()

function withLab(first: LabRendering, does: (bench: TestBench) => Promise<void>) {
  const options = { proxmox: 'clustered', uncreatedGuests: Object.keys(first.guests ?? {}) } as const
  return useAndClose(startTestBench(first, 10, renderers, options), async (bench) => {
    await expectSuccess(bench.deploy(first))
    await does(bench)
  })
}

const app = (create: string, path: string, line: string, item = {}, more = {}) =>
  renderGuestLab(
    {
      'lab.yaml': `${guestLabYaml}packages: install\n`,
      'services/hosts.yaml': null,
      'guests/wiki.yaml': formatContainer(110, 'pve1', create),
    },
    appFiles(path, line, item),
    more,
  )
const database = { packages: { db: '/usr/bin/db' } }

/** Returns a function that frees the disk. Writes of the lease and the fencing number fail with ENOSPC until then. */
function fillDisk(bench: TestBench, host: string): () => void {
  const paths = ['run/sim/disk-full', 'var/lib/quorate/fence.tmp', 'var/lib/quorate/lease.tmp'].map((path) =>
    pathOn(bench, host, path),
  )
  for (const path of paths) symlinkSync('/dev/full', path)
  return () => paths.forEach((path) => rmSync(path, { force: true }))
}

test('a package follows the new disk, and the lab replaces its file; only a mount over files gets a warning', () =>
  withLab(app('', '/etc/app.conf', 'one'), async (bench) => {
    writeFileSync(pathOn(bench, 'wiki', 'run/sim/archive/db'), 'path /usr/bin/db\nconf /etc/db.conf\n')
    mkdirSync(pathOn(bench, 'wiki', 'photos'))
    writeFileSync(pathOn(bench, 'wiki', 'photos/cat'), '')
    const next = app('mounts: { /photos: { disk: 1GiB }, /db: { disk: 1GiB } }', '/etc/db.conf', 'ours', database)

    const dry = await bench.deploy(next, { apply: false })
    assert.match(formatPlannedOperations(dry), 'before step 2  wiki: install db')
    assert.is(dry.warnings?.length, 1)
    assert.match(dry.warnings?.[0] ?? '', /at \/photos in wiki hides .*"\/photos\/cat"/)

    await expectSuccess(bench.deploy(next))
    assert.is(read(bench, 'wiki', 'etc/db.conf'), 'ours')
  }))

test('a full guest gets its larger disk, and its package and file only once it has space', () =>
  withLab(app('', '/etc/app.conf', 'one'), async (bench) => {
    writeFileSync(pathOn(bench, 'wiki', 'run/sim/archive/db'), 'path /usr/bin/db\n')
    const free = fillDisk(bench, 'wiki')
    assertFailure((await bench.deploy(app('', '/etc/app.conf', 'two'))).failure, 'host-disk-full', ['wiki'])
    await expectSuccess(bench.deploy(app('disk: 9GiB', '/etc/app.conf', 'one')))

    const stillFull = await bench.deploy(app('disk: 10GiB', '/etc/app.conf', 'two', database))
    assertFailure(stillFull.failure, 'host-disk-full', ['wiki'])
    assert.not.ok(existsSync(pathOn(bench, 'wiki', 'usr/bin/db')))

    const report = (event: DeployEvent) => {
      if (event.kind === 'phase' && event.phase === 'activated') free()
    }
    await expectSuccess(bench.deploy(app('disk: 16GiB', '/etc/app.conf', 'two', database), { report }))
    assert.is(read(bench, 'wiki', 'etc/app.conf'), 'two')
  }))

test('a full node does not block the files of another, as long as the lock has a majority', () => {
  const more = {
    'guests/wiki.yaml': null,
    'nodes/pve3.yaml': guestLabFiles['nodes/pve2.yaml'].replace('2', '3').replace('.12', '.13'),
  }
  const lab = (line: string) => app('', '/etc/app.conf', line, { hosts: ['pve3'] }, more)
  return withLab(lab('one'), async (bench) => {
    fillDisk(bench, 'pve1')
    await expectSuccess(bench.deploy(lab('two')))

    fillDisk(bench, 'pve2')
    assertFailure((await bench.deploy(lab('three'))).failure, 'host-disk-full', ['pve1', 'pve2'])
  })
})

test('a guest gets a new reservation, and the old one again if its restart or a later step fails', () => {
  const check = [{ title: 'it is valid', run: ['sh', '-c', '! grep -q bad "$QUORATE_ROOT/etc/app.conf"'] }]
  const lab = (end: number, line = 'one', create = '') =>
    renderGuestLab(dhcpFiles(end), appFiles('/etc/app.conf', line, { probe: check, soak: 0 }), {
      'services/interfaces.yaml': 'hosts: [pve2]\n',
      'guests/wiki.yaml': formatDhcpGuest(110, end, create),
    })

  return withLab(lab(60), async (bench) => {
    const readLease = () => read(bench, 'pve1', 'run/sim/lease-110')
    const assertRolledBack = async (target: LabRendering) => {
      const { exit, failure, hosts } = await bench.deploy(target)
      assert.equal([exit, readLease(), hosts['wiki']?.rebooted], [3, '192.0.2.60', true], JSON.stringify(failure))
    }
    await assertRolledBack(lab(61, 'bad'))
    // The guest does not answer at this address.
    writeFileSync(pathOn(bench, 'wiki', 'run/sim/dead'), '192.0.2.62\n')
    await assertRolledBack(lab(62))

    await expectSuccess(bench.deploy(lab(61, 'two')))
    assert.is(readLease(), '192.0.2.61')

    const previousRoutes = { wiki: lab(61).hosts['wiki']!.way }
    const { exit, hosts } = await bench.deployOnce(lab(63, 'two', 'restart: false'), { previousRoutes })
    assert.equal([exit, readLease(), hosts['wiki']?.heldBack], [0, '192.0.2.61', true])
  })
})

test.run()
