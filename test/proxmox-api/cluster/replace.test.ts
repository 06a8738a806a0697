/** A new server replaces one that has failed permanently, and nothing that the old one left behind is lost. */
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { FailureError } from '../../../scripts/lib/failure.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { checkReplacementReport } from '../../procedures/reports/replacement.ts'
import { fullQuorumVotes, queryQuorumVotes } from '../../deployment/labs/fresh-cluster.ts'
import {
  reviveOldNode,
  startNodeReplacementLab,
  runReplacePreparation,
  runNodeReplacement,
} from '../../deployment/labs/replaced-lab.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { useAndClose } from '../../tools/closing.ts'
import { interceptMessages } from '../../deployment/intercept-messages.ts'

test("a server with a new address replaces a dead node, and each guest's configuration is moved, kept or archived", () =>
  useAndClose(startNodeReplacementLab(20), async (lab) => {
    const { bench, target } = lab
    const pve = (path: string) => join(bench.lab.folder('pve1'), 'etc/pve', path)
    const plan = await checkReplacementReport(lab, { apply: false, isOldServerOff: false })
    assert.is(plan.membership.state, 'taken')
    assert.equal(
      plan.guests.map(({ id, recoverability, backup }) => [id, recoverability.kind, backup?.volume ?? null]),
      [
        ['110', 'lost', 'nas:backup/vzdump-lxc-110-2026_12_01-02_30_00.tar.zst'],
        ['111', 'copied', null],
        ['120', 'whole', null],
      ],
    )
    assert.ok(existsSync(pve('nodes/pve2/lxc/110.conf')), 'a dry run changes nothing')

    const early = await bench.deploy(target)
    assert.is(early.exit, 4)
    assert.match(early.failure?.next ?? '', 'quorate replace pve2')

    const unsaid = await runReplacePreparation(lab, { isOldServerOff: false }).catch((error: unknown) => error)
    assert.match((unsaid as FailureError).failure.next, '--off-for-good')
    const switchOff = reviveOldNode(lab)
    const alive = await runReplacePreparation(lab).catch((error: unknown) => error)
    switchOff()
    assertFailure((alive as FailureError).failure, 'node-still-running', ['pve2', 'pve1', ' 10.'])
    assert.ok(existsSync(pve('nodes/pve2/lxc/110.conf')), 'a refused run changes nothing')

    const certificates = join(bench.lab.folder('pve1'), 'etc/corosync/qdevice/net/nssdb/cert9.db')
    writeWithFolders(certificates, 'certificates')
    const { without, replacedKeyIds, done } = await checkReplacementReport(lab)
    assert.equal(done, ['copy-device-certificates', 'rescue-guests', 'remove-node'])
    assert.equal((await checkReplacementReport(lab)).done, [], 'a resumed run')
    for (const node of ['pve1', 'pve2'])
      rmSync(join(bench.lab.folder(node), 'etc/corosync/qdevice'), { recursive: true })

    const outcome = await bench.deploy(target, { without, acceptKey: replacedKeyIds })
    assert.is(outcome.exit, 0, JSON.stringify(outcome.failure, null, 2))
    assert.equal(await queryQuorumVotes(bench, target), fullQuorumVotes)
    assert.match(readFileSync(pve('replaced/pve2/lxc/110.conf'), 'utf8'), 'hostname: wiki')
    assert.match(readFileSync(pve('nodes/pve3/lxc/111.conf'), 'utf8'), 'hostname: dns')
    assert.match(readFileSync(pve('nodes/pve2/qemu-server/120.conf'), 'utf8'), 'name: db')
    const again = await bench.deploy(target)
    assert.equal([again.exit, again.steps], [0, []], JSON.stringify(again.failure, null, 2))
    const report = await runReplacePreparation(lab, { apply: false })
    assert.equal([report.membership.state, report.guests.map(({ id }) => id)], ['joined', ['110', '111', '120']])
    const resources = join(bench.lab.folder('pve1'), 'run/sim/api/cluster/resources.json')
    mkdirSync(dirname(resources), { recursive: true })
    writeFileSync(resources, JSON.stringify([{ vmid: 111, type: 'lxc', node: 'pve3', status: 'running' }]))
    const { guests } = await runReplacePreparation(lab, { apply: false })
    const left = guests.map(({ id, name, recoverability }) => [id, name, recoverability.kind])
    assert.equal(left, [
      ['110', 'wiki', 'lost'],
      ['120', 'db', 'whole'],
    ])
  }))

// With a new address, the other nodes close their firewalls to the old one after corosync.conf has been written again.
for (const address of ['203.0.113.12/24', '203.0.113.77/24'])
  test(`a replacement at ${address} that stops after the join continues, although pvecm has rewritten corosync.conf`, () =>
    useAndClose(startNodeReplacementLab(20, address), async (lab) => {
      let hasJoined = false
      const connect = interceptMessages(lab.bench.connect, ({ verb }, send) => {
        hasJoined ||= verb === 'cluster-settled'
        return hasJoined && verb === 'stage' ? Promise.reject(new Error('the connection is lost')) : send()
      })
      assert.is.not((await runNodeReplacement(lab, connect).catch(() => null))?.exit, 0)
      assert.is((await runNodeReplacement(lab)).failure, null)
      assert.equal((await lab.bench.deploy(lab.target)).steps, [])
    }))

test.run()
