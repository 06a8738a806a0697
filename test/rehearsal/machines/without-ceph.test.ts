/** A lab with Ceph can be rehearsed and shown in the demo, although the hosts of both have no Ceph. */
import { spawnSync } from 'node:child_process'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { realCephLab, realCephServiceEdit } from './ceph/lab-edits.ts'
import { launcher, runRehearseCommand, twinTest, withLabRepository } from './rehearse.ts'

const base: readonly LabEdit[] = [
  realCephServiceEdit,
  [
    'services/proxmox.yaml',
    null,
    `version: 9
watch: true
storage:
  vms: { rbd: { pool: vms }, content: [images, rootdir] }
  files: { cephfs: {}, content: [iso, vztmpl] }
  far: { rbd: { pool: far, monitors: [203.0.113.5], username: lab }, content: [images] }
`,
  ],
]
const change: readonly LabEdit[] = [
  ['networks.yaml', 'mtu: 1400', 'mtu: 1380'],
  ['services/proxmox.yaml', 'storage:\n', 'storage:\n  more: { rbd: { pool: more }, content: [images] }\n'],
]

twinTest('a rehearsal runs without Ceph, and says so', () =>
  withLabRepository(
    realCephLab,
    change,
    async (folder) => {
      const { exit, report, log } = await runRehearseCommand(folder)
      assert.is(exit, 0, log.slice(-3000))
      assert.match(JSON.stringify(report), 'Ceph: the rehearsal hosts do not run it')
      assert.equal(
        report.groups.map(({ id }) => id).filter((id) => id.startsWith('ceph')),
        [],
      )
      assert.not.match(log, 'no inspected node runs Ceph')
    },
    base,
  ),
)

twinTest("the demo plans with Ceph's groups, and says that it does not simulate Ceph", () =>
  withLabRepository(
    realCephLab,
    change,
    (folder) => {
      const argv = [launcher, 'demo', '--lab', 'lab', '--verbose']
      const { status, stdout, stderr } = spawnSync(process.execPath, argv, { cwd: folder, encoding: 'utf8' })
      assert.is(status, 0, (stdout + stderr).slice(-3000))
      assert.match(stdout, /not simulated, so their checks are skipped: ceph[^]*ceph data 3 → 2 of 3/)
      return Promise.resolve()
    },
    base,
  ),
)

twinTest.run()
