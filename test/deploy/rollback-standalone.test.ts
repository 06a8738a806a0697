/** A rollback is planned with what the run has observed on the hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { readHostFile, startTestBench } from '../deployment/bench.ts'
import { renderGuestLab } from '../deployment/labs/guest-lab.ts'
import { withFailingProbe } from '../deployment/labs/small-lab.ts'

const render = (content: string) =>
  renderGuestLab({
    'guests/wiki.yaml': null,
    'services/hosts.yaml': null,
    'services/proxmox.yaml': `version: 9\nwatch: false\nstorage: { isos: { dir: /srv/isos, content: [${content}] } }\n`,
    'services/custom.yaml': 'late: { title: A late step, hosts: [pve1], layer: access, files: [/etc/late] }\n',
    'files/nodes/etc/late': `${content}\n`,
  })

test('without a cluster, a rollback restores /etc/pve on every node', () =>
  useAndClose(startTestBench(render('iso'), 20, renderers, { proxmox: 'as-installed' }), async (bench) => {
    const read = () => ['pve1', 'pve2'].map((node) => readHostFile(bench, node, 'etc/pve/storage.cfg'))
    await expectSuccess(bench.deploy(render('iso'), { adopt: true }))
    const before = read()
    const { exit, failure, hosts } = await bench.deploy(withFailingProbe(render('iso, snippets'), 'custom'))
    assert.equal([exit, hosts['pve2']?.outcome, ...read()], [3, 'reverted', ...before], JSON.stringify(failure))
  }))

test.run()
