/**
 * Runs the health check, the alert agent and the pool test of upkeep against real OpenZFS and LVM-thin. Only pvesh and
 * storage.cfg are test doubles. Several pools have their faults at once, because every check takes many seconds.
 */
import * as assert from 'uvu/assert'
import { notify } from '../../renderers/notify/index.ts'
import { upkeepScript } from '../../scripts/lib/procedures/upkeep/upkeep-script.ts'
import { sequentialSuite } from '../proxmox/harness/sequential-suite.ts'
import { buildAlertLab, withTargets } from '../renderers/notify/lab.ts'
import { requireValidLabState } from '../settings/state.ts'
import { spareDisks, startStorageServer, type StorageServer } from './storage-server.ts'

const test = sequentialSuite('storage health in a VM')
let vm: StorageServer
let findings: readonly string[] = []
const sh = (script: string) => vm.server.ssh('sh -es', script)
const [disk0, disk1, disk2, disk3] = spareDisks

const zfsStorages = ['pair', 'thick', 'single', 'gone', 'dying', 'pair/limited']
const storageConfig = [
  ...zfsStorages.map((pool) => `zfspool: ${pool.replace(/.*\//, '')}\n\tpool ${pool}\n`),
  ...['small', 'broken', 'away'].map((group) => `lvmthin: ${group}\n\tvgname ${group}\n\tthinpool data\n`),
  'lvm: plain\n\tvgname plain\n',
  'zfspool: elsewhere\n\tpool elsewhere\n\tnodes pve2\n',
].join('\n')

/** Reports the ZFS storages as Proxmox VE does, but imports no pool. */
const pvesh = String.raw`#!/bin/sh
zfs list -Hp -o name,used,available -d 1 | awk '
  FILENAME == "-" { used[$1] = $2; free[$1] = $3; next }
  /^[a-z]/ { id = $2 }
  $1 == "pool" { rows[id] = "\"active\":" ($2 in used) ",\"used\":" used[$2] + 0 ",\"avail\":" free[$2] + 0 }
  $1 == "disable" || $1 == "nodes" { delete rows[id] }
  END { printf "["; for (id in rows) printf "%s{\"storage\":\"%s\",\"type\":\"zfspool\",%s}", n++ ? "," : "", id, rows[id]; print "]" }
' - /etc/pve/storage.cfg
`

/** The agent has no targets and no peers here, so its ledger shows what it would send. */
const runAgent = `import ledger, main
node = main.Node("")
node.settings.update(peers={}, targets={})
main.check(node)
main.send(node)
for key in ledger.list_open_problems(ledger.load(node)):
    print("alert", key.removesuffix(" on pve1"))
`

function renderFiles(): Record<string, string> {
  const { lab } = requireValidLabState(buildAlertLab(withTargets({ hook: { webhook: { url: 'http://127.0.0.1/' } } })))
  const rendered = notify
    .parts('pve1', notify.settings(lab)['pve1']!)
    .flatMap(({ files }) => files)
    .filter(({ path }) => path.startsWith('/etc/quorate/'))
  return {
    ...Object.fromEntries(rendered.map(({ path, text }) => [path, text[0] as string])),
    '/etc/quorate/notify/run_agent.py': runAgent,
    '/etc/pve/.version': '',
    '/etc/pve/storage.cfg': storageConfig,
    '/usr/bin/pvesh': pvesh,
    '/root/upkeep.sh': upkeepScript,
  }
}

/** `blockers` are the beginnings of the reasons for which upkeep waits. */
async function expectState(alerts: readonly string[], blockers: readonly string[]): Promise<void> {
  const output = await sh(`python3 /etc/quorate/notify/run_agent.py; sed 's/^/finding /' /run/quorate-health
    sh /root/upkeep.sh look | grep '^busy storage: ' || true`)
  const select = (prefix: string) =>
    output
      .split('\n')
      .filter((line) => line.startsWith(prefix))
      .map((line) => line.slice(prefix.length))
      .toSorted()
  findings = select('finding ')
  const waits = select('busy storage: ')
  assert.equal(select('alert '), alerts.toSorted(), output)
  assert.equal(
    waits.map((line) => line.split(': ')[0]),
    blockers.toSorted(),
    output,
  )
  for (const line of waits) assert.ok(findings.includes(line), `the health check does not report: ${line}`)
  if (alerts.length === 0) assert.equal(findings, [])
}

/** Runs the command in the latest findings as it is printed. */
async function follow(command: RegExp): Promise<string> {
  const [found] = command.exec(findings.join('\n')) ?? []
  assert.ok(found, `${command} is not in: ${findings.join('\n')}`)
  return await sh(found)
}

const holdScans = (value: 0 | 1) => `echo ${value} >/sys/module/zfs/parameters/zfs_scan_suspend_progress`
/** `target` is a device-mapper target with its arguments. */
const loadTable = (name: string, target: string) =>
  `dmsetup load ${name} --table "0 $(blockdev --getsz /dev/mapper/${name}) ${target}"; dmsetup resume --nolockfs ${name}`
/** Overwrites the first block of the pool's file "data" in one of its images, which has 4 MiB of labels first. */
const corrupt = (pool: string, image: string) => `zpool sync ${pool}
  offset=$(zdb -vvvvv -O ${pool} data | awk '$2 == "L0" { split($3, dva, ":"); print dva[2]; exit }')
  dd if=/dev/urandom of=/var/${image} bs=512 count=8 seek=$((0x$offset / 512 + 8192)) conv=notrunc status=none`

test('healthy pools, a scrub, corrected errors and old features give no alert', async () => {
  vm = await startStorageServer({ files: renderFiles(), units: [] })
  await sh(`cd /var; mkdir -p /etc/pve/nodes/pve1; ln -sfn nodes/pve1 /etc/pve/local
    truncate -s 128M pair-a pair-b pair-c single gone; truncate -s 256M thick; truncate -s 8G small
    zpool create pair mirror /var/pair-a /var/pair-b; zfs create -o quota=8M pair/limited
    zpool create thick $(losetup -f --show thick); zpool create single /var/single; zpool create -d gone /var/gone
    truncate -s 128M dying; dmsetup create dying --table "0 262144 linear $(losetup -f --show dying) 0"
    zpool create dying /dev/mapper/dying
    for pool in pair single; do head -c 1M /dev/urandom >/$pool/data; done
    ${corrupt('pair', 'pair-a')}
    zpool scrub -w pair; ${holdScans(1)}; zpool scrub single
    vgcreate -q small $(losetup -f --show small); vgcreate -q broken ${disk0}; vgcreate -q away ${disk1}
    vgcreate -q plain ${disk2} ${disk3}
    for group in small broken away; do lvcreate -qy -L 16M -V 64M -T $group/data -n disk; done
    echo 1 >/sys/module/dm_thin_pool/parameters/no_space_timeout`)
  assert.match(
    await sh('zpool status'),
    /supported and requested features[^]*pair-a +ONLINE +0 +0 +[1-9][^]*scrub in progress/,
  )
  await expectState([], [])
})

const full = ['filling-up thick data', 'filling-up the storage limited data', 'filling-up small/data data']

test('reservations, quotas and thin volumes fill a pool, and upkeep does not wait for that', async () => {
  await sh(`${holdScans(0)}; zfs create -V 100M thick/vm-100-disk-0; head -c 7M /dev/urandom >/pair/limited/data
    zpool sync; ! dd if=/dev/zero of=/dev/small/disk bs=1M count=20 oflag=direct 2>/dev/null`)
  assert.match(await sh('zpool list -H -o capacity thick; lvs -o lv_health_status small/data'), /^\d%[^]*out_of_data/)
  await expectState(full, [])
  assert.match(await follow(/zfs list -o space -r thick/), 'vm-100-disk-0')
  assert.match(await follow(/zfs list .* pair\/limited/), '8M')
  await follow(/lvextend .*/)
  await sh('rm /pair/limited/data')
})

/** Unbinding a virtio disk removes it, as if it had been pulled. */
const pull = (disk = '') => `device=$(readlink -f /sys/block/$(basename $(readlink -f ${disk}))/device)
  echo \${device##*/} | tee -a /run/pulled >/sys/bus/virtio/drivers/virtio_blk/unbind`
const lost = ['thick', 'gone', 'pair', 'single', 'away/data', 'the volume group plain'].map(
  (name) => `degraded ${name}`,
)

test('degraded, damaged and absent pools give alerts, and a full pool that disappears has not recovered', async () => {
  await sh(`zpool export thick gone; zpool offline pair /var/pair-b; head -c 4M /dev/urandom >/pair/more
    zpool wait -t scrub single; ${corrupt('single', 'single')}; zpool scrub -w single
    vgchange -q -an away; ${pull(disk1)}; ${pull(disk3)}; udevadm settle`)
  await expectState(
    [...lost, 'filling-up thick data'],
    [
      'the pool thick is missing',
      'the pool gone is missing',
      'the pool pair (storage pair, limited) is DEGRADED',
      'the pool single has damaged data',
      'the pool away/data (storage away) is missing',
      'the volume group plain lacks a disk',
    ],
  )
})

test('the alerts end after the printed repair or with the storage, but not during a resilver', async () => {
  assert.match(await follow(/zpool status -v single/), '/single/data')
  await sh('rm /single/data')
  await follow(/zpool scrub [^(]*/)
  assert.match(await sh('pvs 2>&1'), '[unknown]')
  await follow(/zpool import thick/)
  await sh(`zfs destroy thick/vm-100-disk-0; sed -i '/pool gone/a\\\\tdisable' /etc/pve/storage.cfg
    for device in $(cat /run/pulled); do echo $device >/sys/bus/virtio/drivers/virtio_blk/bind; done; udevadm settle
    vgchange -q -ay away; ${holdScans(1)}; zpool online pair /var/pair-b
    until zpool status pair | grep -q 'resilver in progress'; do sleep 1; done`)
  assert.is(await sh('zpool list -H -o health pair'), 'ONLINE')
  await expectState(['degraded pair'], ['the pool pair (storage pair, limited) is resilvering'])
})

test('a replaced disk is no longer expected, and a suspended pool and a failed thin pool give alerts', async () => {
  await sh(`${holdScans(0)}; zpool wait -t resilver pair; zpool replace -w pair /var/pair-b /var/pair-c; rm /var/pair-b
    zfs snapshot dying@one; ${loadTable('dying', 'error')}; ${loadTable('broken-data_tmeta', 'error')}
    dd if=/dev/zero of=/dev/broken/disk bs=1M count=1 oflag=direct conv=fsync 2>/dev/null || true
    (echo more >/dying/data; zpool sync dying) </dev/null >/dev/null 2>&1 &
    until grep -q SUSPENDED /proc/spl/kstat/zfs/dying/state; do sleep 1; done`)
  await expectState(
    ['degraded dying', 'degraded broken/data'],
    ['the pool dying is SUSPENDED', 'the pool broken/data (storage broken) has failed'],
  )
})

test('a command that waits for a disk and cannot be killed is abandoned, and is not repeated', async () => {
  const output =
    await sh(`dmsetup create stuck --noudevsync --table '0 8 zero'; dmsetup mknodes stuck; dmsetup suspend stuck
    for attempt in 1 2; do python3 -c "$(sed '/^# What would keep/,$d' /etc/quorate/health.py)
TIMEOUT = 2; look('it', run, 'dd', 'if=/dev/mapper/stuck', 'iflag=direct'); print(troubles)"; done; dmsetup resume stuck`)
  assert.match(output, /timed out[^]*still waits for a disk/)
})

test('the suspended pool recovers with the printed command, and the thin pool with a reboot', async () => {
  await sh(loadTable('dying', 'linear $(losetup -nO NAME -j /var/dying) 0'))
  await follow(/zpool clear [^(]*/)
  await expectState(['degraded broken/data'], ['the pool broken/data (storage broken) has failed'])
  // The other pools are in files, which no boot finds.
  await sh(
    `printf 'lvmthin: broken\\n\\tvgname broken\\n\\tthinpool data\\n' >/etc/pve/storage.cfg; zpool export -a; sync`,
  )
  await vm.server.cutPower()
  await vm.server.boot()
  await expectState([], [])
})

test.after(() => vm.close())
test.run()
