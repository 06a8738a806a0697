/** Runs the contract rows of ZFS and LVM on the real programs, and the code that reads their output. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { HostCommandRunner } from '../../scripts/lib/hosts/command-runner.ts'
import { describeJobProgress } from '../../scripts/lib/hosts/wait-for-job.ts'
import { queryNodeDevices } from '../../scripts/lib/proxmox/guests/passthrough/node-devices.ts'
import { parseReclaimableArcBytes } from '../../scripts/lib/proxmox/spare-memory.ts'
import { lvm } from '../proxmox/contract/rows/lvm.ts'
import { zfsContract } from '../proxmox/contract/rows/zfs.ts'
import { runSection, type ContractTarget } from '../proxmox/contract/runner.ts'
import { spareDisks, startStorageServer } from './storage-server.ts'

const storage = await startStorageServer({ files: {}, units: [] })
const { server } = storage

/** Uses the serial console, because an SSH login takes seconds. It has one stream, so standard error follows the exit code. */
async function run(script: string) {
  const printed = await server.console(
    `set +e; echo @@; (\n${script}\n) 2>/run/err; echo "@@ $?"; cat /run/err; echo @@`,
  )
  const [, stdout = '', exit, stderr = ''] = /^@@\n([^]*)@@ (\d+)\n([^]*)@@$/.exec(printed) ?? []
  return { exit: Number(exit), stdout, stderr }
}

const target: ContractTarget = {
  name: 'real',
  prelude: `spare_disk=${spareDisks[1]} lvm_disk=${spareDisks[2]}`,
  run: (_node, script) => run(script),
}

test.before(() => server.console(`zpool create tank ${spareDisks[0]}; zfs create tank/data`).then(() => {}))

for (const section of [...zfsContract, lvm])
  test(`${section.name}: ${section.rows.length} rows`, async () => {
    const differences = await runSection(target, section)
    assert.ok(differences.length === 0, `\n${differences.join('\n')}`)
  })

test('the members of pools and volume groups count as used, and a physical volume without a group does not', async () => {
  await server.console(`pvcreate ${spareDisks[3]}`)
  const query: HostCommandRunner['query'] = (_node, [, , script = '']) => run(script)
  const { used } = await queryNodeDevices({ query, run: query }, 'n1')
  assert.equal(
    used.filter(({ name }) => /^the disk vd[b-e]/.test(name)).map(({ name, use }) => `${name} is ${use}`),
    ['the disk vdb1 is in a ZFS pool', 'the disk vdc1 is in a ZFS pool', 'the disk vdd is in an LVM volume group'],
  )
})

test('the progress of zfs send -v is read', async () => {
  const log = await server.console(`head -c 4M /dev/urandom >/tank/data/file; zfs snapshot tank/data@progress
zfs send -pv tank/data@progress 2>/run/sent | { head -c 2M; sleep 3; cat /run/sent >&2; cat; } >/dev/null`)
  assert.match(describeJobProgress(log) ?? log, /^2(?:\.\d+)? MiB$/)
})

test('the size of the ARC above its minimum is read', async () => {
  await server.console(
    'head -c 48M /dev/urandom >/tank/cached; zpool sync tank; cat /proc/spl/kstat/zfs/arcstats >/run/arc',
  )
  const expected = await server.console(
    `awk '{ value[$1] = $3 } END { print value["size"] - value["c_min"] }' /run/arc`,
  )
  assert.ok(Number(expected) > 0, expected)
  assert.is(parseReclaimableArcBytes(await server.console('cat /run/arc')), Number(expected))
})

test.after(() => storage.close())
test.run()
