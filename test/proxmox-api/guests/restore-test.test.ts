/** A restore test runs next to the original guest and does not touch it. */
import { readdirSync, utimesSync } from 'node:fs'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { backUpGuest } from '../../../scripts/lib/proxmox/guests/back-up-guest.ts'
import type { RestoreTestRequest } from '../../../scripts/lib/procedures/restore-test/restore-test.ts'
import { renderVariant } from '../../analysis/variant.ts'
import { assertContract } from '../../contracts/contract.ts'
import {
  instantClock,
  testWithFakeCluster,
  tankAndSafeStorages,
  type FakeProxmoxCluster,
} from '../../deployment/labs/fake-cluster.ts'
import { runCheckedRestoreTest } from '../../procedures/reports/restore-test.ts'
import { assertFailure } from '../../tools/assert-refused.ts'

const { lab, rendering } = await renderVariant()
const common = 'memory: 512\nonboot: 1\nprotection: 1\nhookscript: local:snippets/hook\nnovel: 1\n'
const originals = {
  lxc: `hostname: dns1\n${common}rootfs: tank:subvol-101-disk-0,size=8G\nmp0: /srv/live,mp=/srv\ndev0: /dev/dri\nlxc.mount.entry: /srv srv none bind\nnet0: name=eth0,bridge=vmbr1,ip=10.0.1.53/24\n`,
  'qemu-server': `name: dns1\n${common}scsi0: tank:vm-101-disk-0,size=8G\nscsi1: /dev/sdb,backup=0\nscsi2: tank:vm-200-disk-0,backup=0\nide0: /dev/sr0,media=cdrom\nide1: tank:vm-200-cloudinit,media=cdrom\nargs: -netdev tap\nhostpci0: 01:00\nserial0: /dev/ttyS0\nnet3: virtio,bridge=vmbr1\nipconfig3: ip=10.0.1.53/24\n`,
}
const guestsIn = ({ root }: FakeProxmoxCluster, folder = 'lxc') => readdirSync(`${root}/etc/pve/nodes/pve3/${folder}`)

/** The guest has migrated away from the node that the lab names. Returns the backup's volume ID. */
async function backedUp(cluster: FakeProxmoxCluster, folder = 'lxc', text = originals.lxc): Promise<string> {
  cluster.write(`etc/pve/nodes/pve3/${folder}/101.conf`, text)
  cluster.write('etc/pve/jobs.cfg', 'vzdump: nightly\n\tstorage safe\n\tvmid 100,101\n')
  cluster.write('etc/pve/storage.cfg', tankAndSafeStorages)
  cluster.write('../pve3/run/sim/commands-succeed', '')
  const memory = { total: 2 ** 34, used: 2 ** 32 }
  cluster.write('../pve3/run/sim/api/nodes/pve3/status.json', JSON.stringify({ memory }))
  await backUpGuest(cluster.commands, 'pve1', 101)
  // Backups of the same second get different times.
  const backups = `${cluster.root}/../pve3/run/backups`
  const names = readdirSync(backups).toSorted()
  for (const [index, name] of names.entries()) utimesSync(`${backups}/${name}`, 0, 1e9 + index)
  return names.at(-1)!.replace('.', ':backup/')
}

/** `started` gets the configuration of each guest that is started. */
function watchStarts({ commands, read }: FakeProxmoxCluster, folder = 'lxc') {
  const started: string[] = []
  const run: typeof commands.run = (host, words) => {
    if (words[1] === 'start') started.push(read(`etc/pve/nodes/${host}/${folder}/${words[2]}.conf`))
    return commands.run(host, words)
  }
  return { started, commands: { ...commands, run } }
}

function runTest({ commands, root }: FakeProxmoxCluster, more: Partial<RestoreTestRequest> = {}, program = 'true') {
  const bundle = rendering.hosts['dns1']!
  const parts = [{ ...bundle.parts[0]!, probe: [{ title: 'it serves', run: [program], exit: [0], withinSeconds: 1 }] }]
  const target = { ...rendering, hosts: { ...rendering.hosts, dns1: { ...bundle, parts } } }
  return runCheckedRestoreTest(
    root,
    {
      commands,
      clock: instantClock(300_000),
      target,
      apply: true,
      token: 'a1',
      openWork: [],
      reportProgress: () => {},
      ...more,
    },
    lab.hosts['dns1']!,
  )
}

for (const [folder, original] of Object.entries(originals)) {
  testWithFakeCluster(
    `${folder}: the newest backup is started with only its own disk, without NICs or devices, and then removed`,
    async (cluster) => {
      await backedUp(cluster, folder, original)
      const backup = await backedUp(cluster, folder, original)
      const { started, commands } = watchStarts(cluster, folder)
      const result = await runTest(cluster, { commands })
      assert.equal(result, {
        guest: 'dns1',
        backup,
        passed: ['it boots', 'it serves'],
        failure: null,
      })
      assertContract('restore-test', { format: 1, lab: lab.name, guests: [result] })
      assert.match(
        started[0] ?? '',
        /^(?:hostname: dns1\nmemory: 512|memory: 512\nname: dns1)\nonboot: 0\nprotection: 0\n\w+: tank:\w+-900000000-disk-0,size=8G\ntags: \S+\n$/,
      )
      assert.match(
        (await runTest(cluster, {}, 'false')).failure?.what ?? '',
        'expected "it serves", but false exited with 1',
      )
      assert.equal(guestsIn(cluster, folder), ['101.conf'])
      assert.is(cluster.read(`etc/pve/nodes/pve3/${folder}/101.conf`), original)
    },
  )
}

testWithFakeCluster('a guest with "os: other" is only started, and no command is run in it', async (cluster) => {
  await backedUp(cluster, 'qemu-server', originals['qemu-server'])
  const dns1 = lab.hosts['dns1']!
  const restore = (status: string) => {
    const query: typeof cluster.commands.query = async (host, args) => {
      assert.not.match(args.join(' '), /\b(?:exec|agent|socat)\b/)
      const result = await cluster.commands.query(host, args)
      return { ...result, stdout: result.stdout.replaceAll('"running"', `"${status}"`) }
    }
    const request = {
      clock: instantClock(300_000),
      target: rendering,
      apply: true,
      token: 'a1',
      openWork: [],
      reportProgress() {},
    }
    const host = { ...dns1, guest: { ...dns1.guest!, os: 'other' as const } }
    return runCheckedRestoreTest(cluster.root, { ...request, commands: { ...cluster.commands, query } }, host)
  }
  const result = await restore('running')
  assert.equal([result.passed, result.otherSystem, result.failure], [['it starts and keeps running'], true, null])
  assertContract('restore-test', { format: 1, lab: lab.name, guests: [result] })
  assert.is((await restore('stopped')).failure?.code, 'restore-unhealthy')
  assert.equal(guestsIn(cluster, 'qemu-server'), ['101.conf'])
})

testWithFakeCluster(
  'nothing is restored without --apply, or if the node lacks the memory or the disk space',
  async (cluster) => {
    const commands = { ...cluster.commands, run: () => Promise.reject(new Error('something was changed')) }
    await backedUp(cluster)
    assert.is((await runTest(cluster, { commands, apply: false })).failure, null)
    await backedUp(cluster, 'lxc', originals.lxc.replace('512', '12000'))
    assert.match((await runTest(cluster, { commands })).failure?.what ?? '', '11.7 GiB of memory')
    await backedUp(cluster, 'lxc', `${originals.lxc}mp1: tank:subvol-101-disk-1,backup=1,size=50G\n`)
    assert.match((await runTest(cluster, { commands })).failure?.what ?? '', '58.0 GiB on "tank"')
  },
)

testWithFakeCluster("an excluded mount point needs no room, and ZFS's cache counts as free memory", async (cluster) => {
  await backedUp(cluster, 'lxc', `${originals.lxc.replace('512', '12000')}mp1: bulk:subvol-101-disk-0,mp=/a,size=2T\n`)
  cluster.write('../pve3/proc/spl/kstat/zfs/arcstats', `c_min    4    ${2 ** 29}\nsize     4    ${2 ** 31}\n`)
  const { started, commands } = watchStarts(cluster)
  assert.is((await runTest(cluster, { commands })).failure, null)
  assert.match(started[0] ?? '', /^rootfs: tank:\S+,size=8G$/m)
})

testWithFakeCluster(
  "a restore test destroys neither a guest that takes its VMID meanwhile, nor an earlier run's restored guest",
  async (cluster) => {
    await backedUp(cluster)
    const tell = () => cluster.write('etc/pve/nodes/pve3/lxc/900000000.conf', 'tags: quorate-restore-test-other\n')
    assert.match((await runTest(cluster, { reportProgress: tell })).failure?.what ?? '', "does not have this run's tag")
    assert.match((await runTest(cluster)).failure?.next ?? '', 'pct destroy 900000000')
    assert.equal(guestsIn(cluster), ['101.conf', '900000000.conf'])
  },
)

testWithFakeCluster(
  'a broken backup of a VM is reported with its own error, and leaves no configuration file',
  async (cluster) => {
    await backedUp(cluster, 'qemu-server', originals['qemu-server'])
    const run: FakeProxmoxCluster['commands']['run'] = (host, words) => {
      if (!words.includes('--archive')) return cluster.commands.run(host, words)
      cluster.write('etc/pve/nodes/pve3/qemu-server/900000000.conf', 'memory: 128\n')
      return Promise.resolve({
        exit: 255,
        stdout: "disk image 'vm-900000000-disk-0' already exists; short read",
        stderr: '',
      })
    }
    assert.match((await runTest(cluster, { commands: { ...cluster.commands, run } })).failure?.what ?? '', 'short read')
    assert.equal(guestsIn(cluster, 'qemu-server'), ['101.conf'])
  },
)

testWithFakeCluster(
  'a VM without a guest agent passes if it shows a login prompt, and its probes are listed as skipped',
  async (cluster) => {
    await backedUp(cluster, 'qemu-server', originals['qemu-server'])
    const ask: FakeProxmoxCluster['commands']['query'] = (host, words) =>
      words[1] === 'agent'
        ? Promise.resolve({ exit: 255, stdout: '', stderr: 'QEMU guest agent is not running' })
        : cluster.commands.query(host, words)
    const withConsole = (text: string) => {
      cluster.write('bin/socat', `#!/bin/sh\nprintf '${text}'\n`)
      cluster.write('bin/sleep', '#!/bin/sh\n')
      return runTest(cluster, { commands: { ...cluster.commands, query: ask } })
    }
    const result = await withConsole('\r\ndns1 login: ')
    assert.equal([result.passed, result.skipped, result.failure], [['it boots to a login prompt'], ['it serves'], null])
    assertContract('restore-test', { format: 1, lab: lab.name, guests: [result] })
    assert.match((await withConsole('Press Enter for maintenance')).failure?.what ?? '', 'agent is not running')
  },
)

testWithFakeCluster("the restored VM's cloud-init drive is deleted by qm, which frees its volume", async (cluster) => {
  await backedUp(cluster, 'qemu-server', originals['qemu-server'])
  const conf = 'etc/pve/nodes/pve3/qemu-server/900000000.conf'
  const sets: string[] = []
  const run: FakeProxmoxCluster['commands']['run'] = async (host, words) => {
    if (words[1] === 'set') sets.push(words.join(' '))
    const answer = await cluster.commands.run(host, words[1] === 'set' ? ['true'] : words)
    if (words.includes('--archive'))
      cluster.write(conf, `ide2: tank:vm-900000000-cloudinit,media=cdrom\n${cluster.read(conf)}`)
    return answer
  }
  const { failure } = await runTest(cluster, { commands: { ...cluster.commands, run } })
  assert.equal([failure, sets], [null, ['qm set 900000000 --delete ide2']])
})

testWithFakeCluster('an unrelated storage that is offline is named, and does not fail the test', async (cluster) => {
  await backedUp(cluster)
  const ask: FakeProxmoxCluster['commands']['query'] = async (host, words) => {
    if (words[2]?.includes('/storage/nas/') === true)
      return { exit: 255, stdout: '', stderr: "storage 'nas' is not online" }
    const answer = await cluster.commands.query(host, words)
    const offline = '[{ "storage": "nas", "content": "backup", "active": 0 },'
    return words[2]?.endsWith('/storage') === true ? { ...answer, stdout: answer.stdout.replace('[', offline) } : answer
  }
  const notices: string[] = []
  const { failure } = await runTest(cluster, {
    commands: { ...cluster.commands, query: ask },
    reportProgress: (_host, detail) => notices.push(detail),
  })
  assert.equal([failure, notices[0]], [null, 'nas is offline and may have a newer backup'])
})

testWithFakeCluster('an offline storage is named if no backup is found', async (cluster) => {
  cluster.write('etc/pve/nodes/pve3/lxc/101.conf', originals.lxc)
  cluster.write('etc/pve/storage.cfg', tankAndSafeStorages)
  const ask: FakeProxmoxCluster['commands']['query'] = (host, words) =>
    words[2]?.endsWith('/storage') === true
      ? Promise.resolve({ exit: 0, stdout: '[{ "storage": "safe", "content": "backup", "active": 0 }]', stderr: '' })
      : cluster.commands.query(host, words)
  const { failure } = await runTest(cluster, { commands: { ...cluster.commands, query: ask } })
  assertFailure(failure, 'backup-not-found', ['101', 'safe', 'offline'])
})

testWithFakeCluster('a disabled storage is named if no backup is found', async (cluster) => {
  cluster.write('etc/pve/nodes/pve3/lxc/101.conf', originals.lxc)
  cluster.write('etc/pve/storage.cfg', 'dir: attic\n\tpath /mnt/attic\n\tcontent backup\n\tdisable\n')
  assertFailure((await runTest(cluster)).failure, 'backup-not-found', ['101', 'attic', 'disabled'])
})

testWithFakeCluster('a restored guest that could not be isolated is never started', async (cluster) => {
  await backedUp(cluster)
  cluster.write('bin/mv', '#!/bin/sh\nrm "$1"\n')
  const { started, commands } = watchStarts(cluster)
  assert.match((await runTest(cluster, { commands })).failure?.what ?? '', 'still has dev0, hookscript')
  assert.equal([started, guestsIn(cluster)], [[], ['101.conf']])
})

test.run()
