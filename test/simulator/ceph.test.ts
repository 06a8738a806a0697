/** The `ceph` test double follows the state of its daemons, in the format that the product parses. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { cephReportCommands, parseCephReport } from '../../scripts/lib/proxmox/ceph/report.ts'
import { simulatedProgramsFolder } from '../../scripts/lib/simulator/lab.ts'
import { installSimulatedCeph } from '../deployment/labs/simulated-ceph.ts'
import { withTempFolder } from '../tools/folders.ts'

test('a stopped OSD is reported, and blocks the OSDs of other nodes until it has recovered', () =>
  withTempFolder((lab) => {
    const nodes = ['a', 'b', 'c']
    const ceph = installSimulatedCeph((host) => join(lab, host), {
      monitors: nodes,
      osds: nodes,
      metadataServers: nodes,
    })
    writeFileSync(join(lab, 'a/run/sim/lab'), `${lab}\n`)
    mkdirSync(join(lab, 'a/proc'))
    writeFileSync(join(lab, 'a/proc/uptime'), '10.00 0\n')
    const env = { PATH: '/usr/bin:/bin', QUORATE_ROOT: join(lab, 'a') }
    const run = (program: string, ...args: readonly string[]) =>
      spawnSync('sh', [join(simulatedProgramsFolder, program), ...args], { env, encoding: 'utf8' })
    const mayStop = (...ids: readonly string[]) => run('ceph', 'osd', 'ok-to-stop', ...ids).status
    assert.equal([mayStop('2', '3'), mayStop('2', '4')], [0, 16])
    run('systemctl', 'stop', 'ceph-osd@0')
    run('ceph', 'osd', 'set-group', 'noout', 'osd.0', 'b')
    const candidates = nodes.map((host) => ({ host }))
    const report = parseCephReport('a', candidates, (part) => run('ceph', ...cephReportCommands[part]).stdout)
    assert.equal(
      report.checks.map(({ name }) => name),
      ['OSD_DOWN', 'PG_DEGRADED', 'OSD_FLAGS'],
    )
    assert.equal(
      [report.osds[0]?.isUp, report.osds[0]?.flags, report.osds[2]?.node, report.groupFlags],
      [false, ['noout'], 'b', ['noout']],
    )
    assert.equal([report.managers.length, report.metadataServers.length, mayStop('2')], [3, 3, 16])
    ceph.setRecoverySeconds(60)
    run('systemctl', 'start', 'ceph-osd@0')
    assert.is(mayStop('2'), 16)
    writeFileSync(join(lab, 'a/proc/uptime'), '70.00 0\n')
    assert.is(mayStop('2'), 0)
  }))

test.run()
