/** What a cluster of Proxmox VE needs at every start of its nodes, where its services leave the lab. */
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { requireRendering } from '../../../scripts/lib/bundle/lab-rendering.ts'
import { loadRenderers } from '../../../scripts/lib/definition/registry.ts'
import { packageRoot } from '../../../scripts/lib/roots.ts'
import { startBench } from '../bench.ts'

const proxmox = `version: 9
storage: { local: { dir: /var/lib/vz, content: [iso, backup] } }
`

test('what nodes of Proxmox VE share stays when its service leaves the lab, and corosync does not leave it without them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-cluster-'))
  const lab = join(folder, 'lab')
  const renderers = await loadRenderers(packageRoot)
  cpSync(join(packageRoot, 'scripts/demo/lab'), lab, { recursive: true })
  for (const name of ['custom', 'dnsmasq', 'keepalived']) rmSync(join(lab, `services/${name}.yaml`))
  for (const name of ['files', 'guests']) rmSync(join(lab, name), { recursive: true })
  writeFileSync(join(lab, 'services/proxmox.yaml'), proxmox)
  const rendered = () => requireRendering(lab, folder, renderers, { note: () => {}, colour: false, warnings: false })
  const whole = await rendered()
  const bench = await startBench(whole, 20, renderers, { configured: true })
  const read = (path: string) => readFileSync(join(bench.lab.folder('pve1'), path), 'utf8')
  try {
    const first = await bench.deploy(whole, { adopt: true })
    assert.is(first.exit, 0, JSON.stringify(first.failure))
    const before = read('etc/pve/corosync.conf')
    const links = readFileSync(join(lab, 'services/corosync.yaml'))
    rmSync(join(lab, 'services/corosync.yaml'))
    const refused = await bench.deploy(await rendered())
    assert.is(refused.exit, 4)
    assert.match(refused.failure?.what ?? '', 'corosync leaves the lab')
    assert.match(refused.failure?.next ?? '', 'quorate release pve1 pve2 pve3')
    writeFileSync(join(lab, 'services/corosync.yaml'), links)
    rmSync(join(lab, 'services/proxmox.yaml'))
    const { exit, failure, left = [] } = await bench.deploy(await rendered())
    assert.is(exit, 0, JSON.stringify(failure))
    assert.ok(left.some(({ path }) => path === '/etc/pve/storage.cfg'))
    const node = bench.lab.node('pve1')
    await node.kill()
    await node.boot()
    assert.is(read('etc/pve/corosync.conf'), before)
    assert.match(read('etc/pve/storage.cfg'), 'dir: local')
    assert.match(read('run/sim/units/corosync.service'), 'ActiveState=active')
    assert.ok(existsSync(join(bench.lab.folder('pve1'), 'etc/systemd/system/corosync.service.d/quorate.conf')))
  } finally {
    await bench.close()
    rmSync(folder, { recursive: true, force: true })
  }
})

test.run()
