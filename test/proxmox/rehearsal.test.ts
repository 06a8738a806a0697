/** "quorate rehearse --node-image", as a user types it. It creates its own namespaces, so run.ts starts this file without any. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { suiteWithFolder } from '../tools/folders.ts'
import { rehearsalLeftovers, runRehearseCommand } from '../rehearsal/machines/rehearse.ts'
import { lanLab, writeLab } from './harness/nodes.ts'
import { readTestBedSettings } from './harness/settings.ts'
import { webServerService } from './harness/web-server.ts'

const test = suiteWithFolder('a rehearsal on a node image')

test('the real pct creates a container, which starts again after its node is power-cycled', async ({ folder }) => {
  const { image } = readTestBedSettings()
  const lab = join(folder, 'lab')
  writeLab(lab, { ...lanLab(1), 'services/proxmox.yaml': 'version: 9\n', 'services/hosts.yaml': 'network: lan\n' })
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.org', ...words], { cwd: folder })
  git('init', '--quiet')
  git('add', '--all')
  git('commit', '--message', 'base')
  const web = webServerService('wiki', '192.0.2.110')
  const wiki = 'type: lxc\nvmid: 110\nnode: pve1\naddresses: { lan: 192.0.2.110 }\ncreate: {}\n'
  writeLab(lab, { 'guests/wiki.yaml': wiki, 'services/custom.yaml': web.service, ...web.files })
  const { exit, report, log } = await runRehearseCommand(folder, '--node-image', image.folder)
  assert.is(exit, 0, log)
  assert.equal(report.nodeImage, { path: image.folder, version: image.version })
  assert.is(report.hosts['wiki'], 'new')
  assert.match(log, 'powering pve1 on again')
  assert.not.match(report.standIns.join('\n'), /pvecm|pct/)
  assert.equal(rehearsalLeftovers(), [])
})

test.run()
