/** Tests the findings of a node's health check, with test doubles. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderHealthCheckAndRescueUnits } from '../../../renderers/proxmox/health-and-rescue.ts'
import { haWatchdogRisk } from '../../../renderers/proxmox/ha/watchdog.ts'
import {
  testWithFakeCluster,
  tankAndSafeStorages,
  type FakeProxmoxCluster,
} from '../../deployment/labs/fake-cluster.ts'

const conf = 'etc/pve/nodes/pve1/lxc/110.conf'

function healthy(cluster: FakeProxmoxCluster): void {
  const wiki = { name: 'wiki', vmid: 110, copies: ['pve1', 'pve2'], lossMinutes: 15, backupHours: 36 }
  for (const { path, text } of renderHealthCheckAndRescueUnits('pve1', { backups: 'safe', guests: [wiki] }).flatMap(
    ({ files }) => files,
  ))
    cluster.write(path, text[0] as string)
  cluster.write('var/lib/prometheus/node-exporter/other.prom', '')
  cluster.write(conf, 'rootfs: tank:subvol-110-disk-0\nmp0: /mnt/nfs,shared=1,replicate=0\n')
  cluster.write('etc/pve/replication.cfg', 'local: 110-0\n\ttarget pve2\n')
  cluster.write('etc/pve/ha/resources.cfg', 'ct: 110\n')
  cluster.write('etc/pve/storage.cfg', tankAndSafeStorages)
  cluster.on('pve1', ['vzdump', '110', '--storage', 'safe'])
  assert.equal(troubles(cluster), [])
}

function troubles({ on, read }: FakeProxmoxCluster): readonly string[] {
  assert.is(on('pve1', ['python3', '/etc/quorate/health.py']).stderr, '')
  const found = read('var/lib/prometheus/node-exporter/quorate-health.prom').matchAll(/kind="(.*)",subject="(.*)"/g)
  return [...found].map(([, kind, subject]) => `${kind} ${subject}`)
}

testWithFakeCluster(
  'the health check reports stale replicas, missing backups, HA errors and ties to the node',
  (cluster) => {
    healthy(cluster)
    cluster.write('run/sim/last-sync', `${Math.floor(Date.now() / 1000) - 16 * 60}\n`)
    rmSync(join(cluster.root, 'run/backups'), { recursive: true })
    cluster.write('etc/pve/ha/resources.cfg', 'ct: 110\n\tstate error\n')
    cluster.write(
      conf,
      'rootfs: local-lvm:vm-110-disk-0\nmp0: /srv\nmp1: tank:x,mp=/my files,mountoptions=noatime;nodev,replicate=0\nide2: local:iso/a.iso,media=cdrom\nusb0: spice\ndev0: /dev/net/tun\n',
    )
    const tied = ['ide2', 'mp0', 'mp1', 'rootfs'].map((key) => `tied-to-node wiki ${key}`)
    assert.equal(troubles(cluster), ['backup-missing wiki', 'copy-old wiki on pve2', 'ha-error wiki', ...tied])
    assert.match(cluster.read('run/quorate-health'), 'is not on ZFS: pct move-volume 110 rootfs STORAGE')
    assert.match(cluster.read('run/quorate-health'), "--mp1 'tank:x,mp=/my files,mountoptions=noatime;nodev'\n")

    cluster.write(conf, 'protection: 1\nrootfs: local-lvm:vm-110-disk-0\ndev0: /dev/dri/card0\n')
    troubles(cluster)
    assert.match(cluster.read('run/quorate-health'), /rootfs STORAGE; .* run "pct set 110 --protection 0" first/)
    assert.match(cluster.read('run/quorate-health'), '--delete dev0\n')
  },
)

testWithFakeCluster('a backup server may be off until a backup is overdue', (cluster) => {
  cluster.write('var/cache/other', '')
  healthy(cluster)
  cluster.write('run/sim/offline-safe', '')
  assert.equal(troubles(cluster), [])
  cluster.write('etc/quorate/promises.json', cluster.read('etc/quorate/promises.json').replace('36', '1e-9'))
  assert.equal(troubles(cluster), ['unknown backups'])
})

testWithFakeCluster("Ceph's checks become metrics unless they are muted or accepted", (cluster) => {
  healthy(cluster)
  const targets = { backups: null, guests: [], ceph: { acceptedChecks: ['ACCEPTED'] } }
  for (const { path, text } of renderHealthCheckAndRescueUnits('pve1', targets).flatMap(({ files }) => files))
    cluster.write(path, text[0] as string)
  cluster.write('etc/pve/ceph.conf', '')
  const metrics = (output: string) => {
    cluster.write('bin/ceph', `#!/bin/sh\necho '${output}'\n`)
    assert.equal(troubles(cluster), [])
    return cluster.read('var/lib/prometheus/node-exporter/quorate-health.prom').match(/(?<=^quorate_ceph_).*/gm)
  }
  const warning = { severity: 'HEALTH_WARN' }
  const checks = { OSD_DOWN: warning, ACCEPTED: warning, MUTED: { ...warning, muted: true } }
  const answer = { checks, monmap: { mons: [{}, {}] }, quorum_names: ['a'], osds: [{ up: 1 }, { up: 0 }] }
  assert.equal(metrics(JSON.stringify(answer)), [
    'answers{} 1',
    'check{check="OSD_DOWN",level="HEALTH_WARN"} 1',
    'monitors_in_quorum{} 1',
    'monitors{} 2',
    'osds_up{} 1',
    'osds{} 2',
  ])
  assert.equal(metrics('garbage'), ['answers{} 0'])
})

testWithFakeCluster('the health check reports failing and full disks, even if the API returns garbage', (cluster) => {
  healthy(cluster)
  const says = (name: string, text: string) => cluster.write(`bin/${name}`, `#!/bin/sh\necho '${text}'\n`)
  says('smartctl', '{"devices":[{"name":"/dev/sda","type":"sat"}],"smart_status":{"passed":false}}')
  says('zpool', 'rpool\tDEGRADED\ntank\tONLINE')
  cluster.write(
    'bin/zfs',
    `#!/bin/sh\ncase $* in *snapshot*) echo 'tank/quorate-rescued-1-vm-110-disk-0@quorate-boot-1\t-\t0' ;; *) echo 'tank\t79\t21' ;; esac\n`,
  )
  says('lvs', '  pve/data:12.50:91.00\n  pve/off::')
  cluster.write(
    'proc/mdstat',
    'md0 : active raid1 sda1[0]\n  10 blocks [2/1] [U_]\n\nmd1 : active raid1\n  10 blocks [2/2] [UU]\n',
  )
  cluster.write('run/sim/api/cluster/resources.json', '"garbage"')
  assert.equal(troubles(cluster), [
    'degraded md0',
    'degraded rpool',
    'disk-failing /dev/sda',
    'filling-up pve/data metadata',
    'rescued tank/quorate-rescued-1-vm-110-disk-0',
    'unknown guests',
  ])
})

testWithFakeCluster('corosync counts as stable if its log covers 14 days without a node failure', ({ on, write }) => {
  const exitWith = (before: string, since: string) => {
    write('bin/journalctl', `#!/bin/sh\ncase $* in *--until*) echo '${before}' ;; *) echo '${since}' ;; esac\n`)
    return on('pve1', haWatchdogRisk.unless.run).exit
  }
  assert.equal(
    [exitWith('up', 'Members left: 2'), exitWith('', 'up'), exitWith('up', 'A processor failed, forming')],
    [0, 1, 1],
  )
})

test.run()
