/** A guest remains in the lab while its last managed file is removed. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { buildGitLabFiles, startGitLab } from '../../deployment/labs/git-lab.ts'
import { useAndClose } from '../../tools/closing.ts'

const banner = (hosts: string) => `banner:
  title: What a person reads after logging in
  hosts: [${hosts}]
  layer: monitoring
  files: [/etc/motd.d/banner]
`
const guest = (id: number) => `type: lxc\nvmid: ${id}\nnode: n1\naddresses: { public: 192.0.2.${id} }\n`
const labWith = (hosts: string) => ({
  ...buildGitLabFiles(['n1'], banner(hosts), {
    'nodes/etc/motd.d/banner': 'one\n',
    'guests/etc/motd.d/banner': 'one\n',
  }),
  'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'guests/g1.yaml': guest(101),
  'guests/desk.yaml': guest(102),
})

test("a guest's last managed file is removed, and guests without managed files need not be reachable", () =>
  useAndClose(startGitLab(labWith('n1, g1')), async (lab) => {
    await lab.hosts.node('desk').kill()
    await lab.commit(labWith('n1, g1'))
    const first = await lab.deploy()
    assert.is(first.exit, 0, first.note)
    assert.is(lab.read('g1', 'etc/motd.d/banner'), 'one\n')
    await lab.commit(labWith('n1'))
    const second = await lab.deploy()
    assert.is(second.exit, 0, second.note)
    assert.is(lab.read('g1', 'etc/motd.d/banner'), null)
    await lab.hosts.node('g1').kill()
    await lab.commit({ ...labWith('n1'), 'files/nodes/etc/motd.d/banner': 'two\n' })
    const third = await lab.deploy()
    assert.is(third.exit, 0, third.note)
  }))

test.run()
