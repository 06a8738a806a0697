/** What keeps a guest with "destroy" from being destroyed, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseGuestConfig } from '../../../renderers/shared/formats/parse-guest-config.ts'
import { refuseUndestroyable } from '../../../scripts/lib/deploy/destruction/obstacles.ts'
import { createHostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import { openHostSession } from '../../../scripts/lib/hosts/session.ts'
import { mergeSshRoutes } from '../../../scripts/lib/ssh/routes.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { proxmoxFile, wikiConfig, wikiFile } from '../../procedures/restore/recovery-bench.ts'
import { assertFailure, assertRefused } from '../../tools/assert-refused.ts'
import { runDeployer } from '../../deployment/histories/run-deployer.ts'
import { destroyWiki, withUsedGuests, type DestructionBench } from './bench.ts'

const shopConfig = 'etc/pve/nodes/pve2/qemu-server/120.conf'

/** A file of pve1, the text that is appended to it, and what the refusal must name. */
type Obstacle = readonly [path: string, text: string, named: string]

const unconditional: readonly Obstacle[] = [
  [wikiConfig, 'protection: 1\n', 'protected'],
  [wikiConfig, 'mp5: fast:vm-120-disk-7,mp=/shared,backup=1\n', 'fast:vm-120-disk-7'],
  [shopConfig, 'scsi5: fast:vm-110-disk-1\n', 'fast:vm-110-disk-1'],
  ['etc/pve/storage.cfg', '\nnfs: share\n\tserver 192.0.2.110\n\texport /a\n\tpath /mnt/a\n', '"share"'],
  ['etc/pve/storage.cfg', '\npbs: vault\n\tserver wiki.example.org\n\tdatastore a\n', '"vault"'],
]

const gaps: readonly Obstacle[] = [
  [wikiConfig, 'mp5: fast:vm-110-disk-7,mp=/excluded\n', 'mp5'],
  [wikiConfig, 'unused0: fast:vm-110-disk-7\n', 'unused0'],
  [wikiConfig, '\n[monday]\nhostname: wiki\n', '"monday"'],
  [wikiConfig, '\n[pve:pending]\nmp5: fast:vm-110-disk-7,mp=/later,backup=1\n', 'mp5'],
  ['etc/vzdump.conf', 'exclude-path: /srv/big\n', '/etc/vzdump.conf'],
]

async function assertRefusedAtOnce(bench: DestructionBench, named: string): Promise<void> {
  const { outcome, calls } = await runDeployer(bench, {}, null)
  assertFailure(outcome?.failure, 'guest-not-destroyable', [named])
  assert.equal([outcome?.exit, calls, bench.isRunning()], [4, [], true])
}

async function assertEachRefuses(bench: DestructionBench, obstacles: readonly Obstacle[]): Promise<void> {
  for (const [path, text, named] of obstacles) {
    const before = bench.read('pve1', path)
    bench.write('pve1', path, before + text)
    await assertRefusedAtOnce(bench, named)
    bench.write('pve1', path, before)
  }
}

test('a guest is not destroyed if its backup would lack data, unless its file waives the backup', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki())
    await assertEachRefuses(bench, gaps)

    for (const [path, text] of gaps.slice(1, 3)) bench.write('pve1', path, bench.read('pve1', path) + text)
    await bench.commit(destroyWiki({ finalBackup: false }))
    await bench.assertDeployed()
    assert.is(bench.read('pve1', wikiConfig), '')
  }))

test('no waiver destroys a guest that is protected, shares a volume or serves a storage', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki({ finalBackup: false }))
    await assertEachRefuses(bench, unconditional)
  }))

test("a guest that votes, or carries this run's connection, is not destroyed", () =>
  withUsedGuests(async (bench) => {
    const target = renderGuestLab()
    const routes = mergeSshRoutes(target, {})
    const session = openHostSession(await bench.transport.connect(routes, {} as never), routes, '-', bench.hosts.clock)
    const commands = createHostCommandRunner(session, bench.hosts.clock, () => Promise.resolve())
    const check = ({ address = '192.0.2.110', deployerHosts = [] as string[], groups = [] as object[] }) => {
      const config = parseGuestConfig(bench.read('pve1', wikiConfig))
      const guest = { name: 'wiki', vmid: 110, tool: 'pct', node: 'pve1', addresses: [address], config } as const
      const facts = new Map([['pve1', { manifest: { groups } }]])
      return refuseUndestroyable({ session, commands, target, deployerHosts } as never, facts as never, guest, [])
    }
    const etcd = { id: 'etcd', kind: 'quorum', members: [{ host: 'wiki' }] }

    try {
      await check({ deployerHosts: ['shop'], groups: [{ ...etcd, kind: 'pool' }] })
      await assertRefused(check({ groups: [etcd] }), 'guest-not-destroyable', ['votes in etcd'])
      await assertRefused(check({ deployerHosts: ['wiki'] }), 'guest-not-destroyable', ['connected through it'])
      bench.write('pve1', '../.lab/bin/ip', '#!/bin/sh\necho "198.51.100.7 via 192.0.2.110 dev vmbr0"\n')
      await assertRefused(check({}), 'guest-not-destroyable', ['connected through it'])
      bench.write('pve1', 'etc/pve/corosync.conf', 'quorum {\n  device {\n    net {\n      host: 192.0.2.9\n')
      await assertRefused(check({ address: '192.0.2.9' }), 'guest-not-destroyable', ['votes in the cluster'])
    } finally {
      session.close()
    }
  }))

test('a guest that has taken the VMID, or was never in the lab, is not destroyed', () =>
  withUsedGuests(async (bench) => {
    await bench.commit(destroyWiki({ finalBackup: false }))
    const config = bench.read('pve1', wikiConfig)
    bench.write('pve1', wikiConfig, 'hostname: stranger\nnet0: name=eth0,hwaddr=BC:24:11:00:00:99\n')
    await assertRefusedAtOnce(bench, '"stranger"')
    bench.write('pve1', wikiConfig, config)

    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/130.conf', 'hostname: blog\n')
    await bench.commit({ 'guests/blog.yaml': wikiFile({ vmid: 130, destroy: 'blog' }) })
    await assertRefusedAtOnce(bench, 'never been deployed')
    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/130.conf', 'hostname: news\n')
    await assertRefusedAtOnce(bench, '"news"')
  }))

test('a guest is not destroyed while the storage for its backup is unusable', () =>
  withUsedGuests(async (bench) => {
    const { storage } = JSON.parse(proxmoxFile()) as { storage: object }
    const safe = { dir: '/mnt/safe', shared: true, content: ['backup'] }
    const unmounted = { storage: { ...storage, safe } }
    await bench.commit({ 'services/proxmox.yaml': proxmoxFile(unmounted) })
    await bench.assertDeployed()
    await bench.commit({
      ...destroyWiki(),
      'services/proxmox.yaml': proxmoxFile({ ...unmounted, pools: { apps: {} } }),
    })
    await assertRefusedAtOnce(bench, 'not mounted')
  }))

test('a bind-mounted folder neither blocks the destruction nor is touched by it', () =>
  withUsedGuests(async (bench) => {
    bench.write('pve1', 'srv/media/film', 'data')
    bench.write('pve1', wikiConfig, `${bench.read('pve1', wikiConfig)}mp5: /srv/media,mp=/media\n`)
    bench.write('pve1', 'run/volumes/fast.vm-110-disk-9', 'not in the configuration')
    await bench.commit(destroyWiki())
    await bench.assertDeployed()
    assert.equal([bench.read('pve1', 'srv/media/film'), bench.readVolumes()], ['data', ['not in the configuration']])
  }))

test.run()
