/** The previews on the workstation run nothing that the lab's author wrote. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { startUserLabCluster } from '../../scripts/cli/demo/user-lab-cluster.ts'
import { listLabAuthoredServices } from '../../scripts/lib/bundle/lab-authored-services.ts'
import { writeWithFolders } from '../../scripts/lib/simulator/host-folder.ts'
import { buildGitLabFiles } from '../deployment/labs/git-lab.ts'
import { createTracedService } from '../deployment/labs/traced-service.ts'
import { quorate } from '../docs/typing.ts'
import { useAndClose } from '../tools/closing.ts'
import { withTempFolder } from '../tools/folders.ts'
import { expectSuccess } from '../tools/succeeded.ts'

const test = suite("the lab's own commands on the workstation")

/** Each command would create a file "ran-…" in `folder`. */
function writeLab(folder: string, more: Readonly<Record<string, string>> = {}): string {
  const touch = (name: string) => ['/usr/bin/touch', join(folder, `ran-${name}`)]
  const script = (name: string) => `#!/bin/sh\n${touch(name).join(' ')}\n`
  const index = {
    title: 'A search index',
    hosts: ['n1'],
    layer: 'monitoring',
    files: ['/etc/systemd/system/index.service', { path: '/usr/local/bin/index', mode: '0755' }],
    check: [{ title: 'it is valid', run: touch('check') }],
    onChange: [{ run: touch('action') }, { run: ['no-such-program'] }, { unit: 'index.service', do: 'start' }],
    probe: [{ title: 'it answers', run: touch('probe'), stdout: 'ready' }],
  }
  const files = buildGitLabFiles(['n1'], JSON.stringify({ index }), {
    'n1/etc/systemd/system/index.service': '[Service]\nType=oneshot\nExecStart=/usr/local/bin/index\n',
    'n1/usr/local/bin/index': script('unit'),
  })

  for (const [path, text] of Object.entries({ ...files, ...more })) writeWithFolders(join(folder, 'lab', path), text)
  return join(folder, 'lab')
}

const listTraces = (folder: string) => readdirSync(folder).filter((name) => name.startsWith('ran-'))

const formatVpnNode = (id: number) =>
  `id: ${id}\naddresses: { public: { port: nic0, address: 192.0.2.1${id} }, mesh: 10.7.0.${id} }\n`

test('the demo deploys the files, skips commands, units and as-found scripts, and says so', () =>
  withTempFolder(async (folder) => {
    const lab = writeLab(folder, {
      'networks.yaml':
        'public: { carrier: physical, subnets: [192.0.2.0/24] }\nmesh: { carrier: tinc, subnets: [10.7.0.0/24] }\n',
      'nodes/n1.yaml': formatVpnNode(1),
      'nodes/n2.yaml': formatVpnNode(2),
      'services/tinc.yaml': 'over: public\nnetworks: { mesh: { port: 655 } }\n',
      'as-found/n1/etc/tinc/mesh/tinc-up': `#!/bin/sh\nip addr add 10.7.0.1/24 dev $INTERFACE\ntouch ${folder}/ran-hook\n`,
    })
    const { exit, said } = await quorate(['demo', '--lab', lab, '--folder', join(folder, 'demo')])

    assert.equal([exit, listTraces(folder)], [0, []], said)
    assert.match(said, /commands and scripts are skipped.*custom\.index/)
    assert.match(readFileSync(join(folder, 'demo/hosts/n1/usr/local/bin/index'), 'utf8'), 'ran-unit')
  }))

test("the demo skips every kind of command of a repository's own renderer", () =>
  withTempFolder(async (folder) => {
    const { renderer, render } = createTracedService()
    const services = await listLabAuthoredServices(render('1'))
    await useAndClose(startUserLabCluster(render('1'), [renderer], folder, services), async (cluster) => {
      for (const release of ['1', '2']) await expectSuccess(cluster.deploy(render(release), () => {}))
    })

    assert.equal([existsSync(join(folder, 'n1/etc/mill')), existsSync(join(folder, 'n1/trace'))], [true, false])
  }))

test("check skips an item's own check with a warning, even if it requires the checkers", () =>
  withTempFolder(async (folder) => {
    const { exit, said } = await quorate(['check', '--require-checkers', '--lab', writeLab(folder)])

    assert.equal([exit, listTraces(folder)], [0, []], said)
    assert.match(said, 'a check of custom.index was skipped')
  }))

test.run()
