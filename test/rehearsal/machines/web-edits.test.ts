import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'
import type { WebEditsResult } from './inside/web-edits.ts'

const service = `version: 9
datacenter: { keyboard: de }
storage:
  local: { dir: /var/lib/vz, content: [iso, backup] }
groups:
  admins: { comment: They mend it }
guests:
  desk1: { display: spice }
`
const proxmox: readonly LabEdit[] = [
  ['services/proxmox.yaml', null, service],
  [
    'guests/desk1.yaml',
    null,
    'title: A desktop\ntype: vm\nvmid: 201\nnode: pve1\naddresses: { services: 10.0.1.60 }\n',
  ],
]

twinTest(
  'edits in the web interface survive a rollout, and an edit to a managed entry stops it and is shown',
  async () => {
    const { exits, shown, files } = JSON.parse(
      await runTwinProgram('docs/examples/demo', 'web-edits.ts', proxmox),
    ) as WebEditsResult
    assert.equal(exits, [0, 4, 0], JSON.stringify(shown))
    const [survived = {}, untouched = {}, resumed = {}] = files
    const holds = (all: Readonly<Record<string, string>>, path: string, ...lines: readonly string[]) => {
      const text = `\n${all[`/etc/pve/${path}`]}`
      for (const line of lines) assert.ok(text.includes(`\n${line}\n`), `${path} holds "${line}":${text}`)
    }
    holds(survived, 'storage.cfg', 'nfs: byhand', '\tserver 10.7.0.99', '\tcontent iso,backup,vztmpl')
    holds(survived, 'user.cfg', 'user:eva@pve:1:0:Eva::eva@example.com:::', 'group:admins::They mend it all:')
    holds(survived, 'datacenter.cfg', 'keyboard: fr')
    const disk = 'scsi0: local:201/vm-201-disk-0.qcow2,size=32G'
    holds(
      survived,
      'nodes/pve1/qemu-server/201.conf',
      disk,
      'cores: 2',
      'vga: qxl',
      'audio0: device=ich9-intel-hda,driver=spice',
    )
    assert.equal([...new Set(shown.map(({ path }) => path))], ['/etc/pve/storage.cfg'])
    assert.match(shown[0]?.hunks ?? '', '-\tpath /var/lib/vz\n+\tpath /srv/vz\n')
    holds(untouched, 'storage.cfg', '\tpath /srv/vz', '\tcontent iso,backup,vztmpl', 'nfs: byhand')
    holds(resumed, 'storage.cfg', '\tpath /var/lib/vz', '\tcontent iso', 'nfs: byhand')
    assert.equal(rehearsalLeftovers(), [])
  },
)

test.run()
