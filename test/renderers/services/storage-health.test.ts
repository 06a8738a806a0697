/**
 * Tests which storages and pools the health check expects, and that upkeep agrees with it. The outputs are those of
 * OpenZFS 2.3 and LVM 2.03, which test/vm/storage-health.test.ts runs.
 */
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderHealthCheckPart } from '../../../renderers/shared/health/health-check.ts'
import { serviceLabPath } from '../../../renderers/renderer.ts'
import { upkeepScript } from '../../../scripts/lib/procedures/upkeep/upkeep-script.ts'
import { testWithFakeCluster, type FakeProxmoxCluster } from '../../deployment/labs/fake-cluster.ts'

const zpoolStatus = ({ scan = 'none requested', disks = '', errors = 'No known data errors' }) => `  pool: ssd
 state: ONLINE
  scan: ${scan}
config:

\tNAME        STATE     READ WRITE CKSUM
\tssd         ONLINE       0     0     0
\t  mirror-0  ONLINE       0     0     0
\t    vdb     ONLINE       0     0     1
\t    vdc     ONLINE       0     0     0
${disks}
errors: ${errors}
`
const vms = { storage: 'vms', type: 'zfspool', content: 'images', enabled: 1, active: 1, used: 10, avail: 80 }
const healthy = {
  config: 'zfspool: vms\n\tpool ssd/vms\n\nlvmthin: thin\n\tthinpool data\n\tvgname pve\n\tcontent rootdir\n',
  pvesh: JSON.stringify([vms]),
  'zpool-list': 'ssd\tONLINE\n',
  'zpool-status': zpoolStatus({ scan: 'scrub in progress since Fri Jan  1 01:00:00 2027' }),
  'zfs-list': 'ssd\t20\t80\n',
  lvs: '  pve/data:0.00:10.84::0\n',
  vgs: '  pve:0\n',
}
/** Null makes the program fail. */
type Outputs = { readonly [name in keyof typeof healthy]?: string | null }

function install({ root, write }: FakeProxmoxCluster, outputs: Outputs): void {
  const { files } = renderHealthCheckPart('health', 'pve1', { backups: null, guests: [] }, serviceLabPath('proxmox'))
  for (const { path, text } of files) write(path, text[0] as string)
  const { config, ...programs } = { ...healthy, ...outputs }
  write('etc/pve/storage.cfg', config ?? '')
  write('etc/pve/.version', '')
  symlinkSync('nodes/pve1', join(root, 'etc/pve/local'))
  mkdirSync(join(root, 'var/lib/prometheus/node-exporter'), { recursive: true })
  for (const [name, text] of Object.entries(programs)) if (text !== null) write(`outputs/${name}`, text)
  for (const name of ['pvesh', 'lvs', 'vgs']) write(`doubles/${name}`, `#!/bin/sh\ncat ${root}/outputs/${name}\n`)
  for (const name of ['zpool', 'zfs'])
    write(`doubles/${name}`, `#!/bin/sh\ncase $* in *snapshot*) ;; *) cat ${root}/outputs/${name}-$1 ;; esac\n`)
  for (const name of ['systemctl', 'apt-get', 'apt-config']) write(`doubles/${name}`, '#!/bin/sh\n')
}

function run({ root, on }: FakeProxmoxCluster, ...command: readonly string[]): string {
  return on('pve1', ['env', `PATH=${root}/doubles:/usr/bin:/bin`, ...command]).stdout
}

const inactive = JSON.stringify([{ ...vms, active: 0, used: 0, avail: 0 }])
const withStorage = (text: string) => ({ config: `${healthy.config}\n${text}` })
const cases: readonly (readonly [string, Outputs, problem: string, upkeep: 'waits' | 'continues'])[] = [
  ['a scrub with corrected errors', {}, '', 'continues'],
  [
    'reserved space',
    { 'zfs-list': 'ssd\t97\t3\n', pvesh: JSON.stringify([{ ...vms, avail: 1 }]) },
    'filling-up ssd data',
    'continues',
  ],
  ['a quota', { pvesh: JSON.stringify([{ ...vms, avail: 0 }]) }, 'filling-up the storage vms data', 'continues'],
  [
    'a missing pool with two storages',
    { ...withStorage('zfspool: more\n\tpool ssd\n'), 'zpool-list': '', pvesh: inactive },
    'degraded ssd',
    'waits',
  ],
  ['a missing dataset', { pvesh: inactive }, 'degraded the storage vms', 'continues'],
  ['a storage of other nodes', withStorage('zfspool: far\n\tpool far\n\tnodes pve10,pve2\n'), '', 'continues'],
  ['a disabled storage', withStorage('zfspool: off\n# old\n\tdisable\n\tpool off\n'), '', 'continues'],
  ['a storage with "disable no"', withStorage('zfspool: on\n\tdisable no\n\tpool on\n'), 'degraded on', 'waits'],
  [
    'a storage that is enabled again',
    withStorage('zfspool: on\n\tdisable 0\n\tnodes pve2,pve1\n\tpool on'),
    'degraded on',
    'waits',
  ],
  [
    'an offline backup server',
    { pvesh: JSON.stringify([vms, { storage: 'pbs', content: 'backup', active: 0 }]) },
    '',
    'continues',
  ],
  [
    'a resilver',
    { 'zpool-status': zpoolStatus({ scan: 'resilver in progress since Fri Jan  1 01:00:00 2027' }) },
    'degraded ssd',
    'waits',
  ],
  [
    'a finished resilver',
    { 'zpool-status': zpoolStatus({ scan: 'resilvered 4.11M in 00:00:01 with 0 errors' }) },
    '',
    'continues',
  ],
  [
    'damaged data',
    { 'zpool-status': zpoolStatus({ errors: "1 data errors, use '-v' for a list" }) },
    'degraded ssd',
    'waits',
  ],
  [
    'a lost cache disk',
    { 'zpool-status': zpoolStatus({ disks: '\tcache\n\t  vdd       UNAVAIL      0     0     0\n' }) },
    'degraded ssd',
    'continues',
  ],
  [
    'a suspended pool',
    { 'zpool-list': 'ssd\tSUSPENDED\n', 'zfs-list': null, pvesh: inactive },
    'degraded ssd',
    'waits',
  ],
  ['a failing zpool', { 'zpool-list': null }, 'unknown ZFS', 'waits'],
  ['a failing pvesh', { pvesh: null }, 'unknown storages', 'continues'],
  ['a full thin pool', { lvs: '  pve/data:100.00:10.94:out_of_data:0\n' }, 'filling-up pve/data data', 'continues'],
  [
    'full metadata',
    { lvs: '  pve/data:1.00:99.90:metadata_read_only:0\n' },
    'filling-up pve/data metadata',
    'continues',
  ],
  ['a failed thin pool', { lvs: '  pve/data:::failed:0\n' }, 'degraded pve/data', 'waits'],
  ['a read-only thin pool', { lvs: '  pve/data:1.00:10.84:metadata_read_only:0\n' }, 'degraded pve/data', 'waits'],
  ['an inactive thin pool', { lvs: '  pve/data::::0\n  pve/unused::::0\n' }, 'degraded pve/data', 'waits'],
  ['a missing thin pool', { lvs: '' }, 'degraded pve/data', 'waits'],
  ['a missing physical volume', { lvs: '  pve/data:::partial:1\n' }, 'degraded the volume group pve', 'waits'],
  ['a missing volume group', withStorage('lvm: big\n\tvgname big\n'), 'degraded the volume group big', 'waits'],
  ['a volume group on a server', withStorage('lvm: san\n\tvgname san\n\tshared 1\n'), '', 'continues'],
]

for (const [state, outputs, problem, upkeep] of cases)
  testWithFakeCluster(
    `${state} gives ${problem === '' ? 'no problem' : `"${problem}"`}, and upkeep ${upkeep}`,
    (cluster) => {
      install(cluster, outputs)
      run(cluster, 'python3', '/etc/quorate/health.py')
      const found = cluster
        .read('var/lib/prometheus/node-exporter/quorate-health.prom')
        .matchAll(/kind="(.*)",subject="(.*)"/g)
      assert.is([...found].map(([, kind, subject]) => `${kind} ${subject}`).join(), problem)
      const reasons = run(cluster, 'sh', '-c', upkeepScript, 'sh', 'look').match(/^busy .*\n/gm)
      assert.equal(reasons, upkeep === 'waits' ? [`busy storage: ${cluster.read('run/quorate-health')}`] : null)
    },
  )

testWithFakeCluster('a failed command is named with the last line of its error', (cluster) => {
  install(cluster, {})
  cluster.write('doubles/zpool', '#!/bin/sh\necho first >&2; echo no module >&2; exit 1\n')
  run(cluster, 'python3', '/etc/quorate/health.py')
  assert.is(
    cluster.read('run/quorate-health'),
    'ZFS could not be looked at: zpool list -H -o name,health failed: no module\n',
  )
})

testWithFakeCluster('a command that cannot be killed is abandoned, and is not repeated', (cluster) => {
  install(cluster, {})
  const check = (setUp: string) => {
    const script = cluster.read('etc/quorate/health.py').replace('TIMEOUT = 30\n', `TIMEOUT = 30\n${setUp}\n`)
    run(cluster, 'python3', '-c', script)
    return cluster.read('run/quorate-health')
  }
  assert.match(
    check('TIMEOUT = -1.95; subprocess.run = lambda *_, **__: threading.Event().wait()'),
    /ZFS could not.*timed out/,
  )
  cluster.write(
    'proc/7/status',
    'Name:\tzpool\nState:\tD (disk sleep)\nSigPnd:\t0000000000000100\nShdPnd:\t0000000000000100\n',
  )
  cluster.write('proc/7/cmdline', ['zpool', 'status', 'ssd', ''].join('\0'))
  assert.match(check(''), 'an earlier "zpool status ssd" still waits')
})

test.run()
