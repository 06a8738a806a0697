/** Changes the address of guests on simulated hosts, which respond only at the address that they are running with. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { queryLabDriftStatus } from '../../../scripts/lib/procedures/status/drift.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { startTestBench, type TestBench } from '../../deployment/bench.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const labWith = (guest: string) => (end: number) =>
  renderGuestLab({
    'guests/wiki.yaml': `${guest}\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.${end} }\n`,
    'services/hosts.yaml': 'network: public\nhosts: [guests]\n',
  })
const container = labWith('type: lxc\ncreate: {}')
const vm = labWith("type: vm\ncreate: { image: 'local:import/debian.qcow2' }")

const from = ({ hosts }: LabRendering) => ({ previousRoutes: { wiki: hosts['wiki']!.way } })
const fileOn = ({ lab }: TestBench, host: string, path: string) => join(lab.folder(host), path)
const read = (bench: TestBench, host: string, path: string) => readFileSync(fileOn(bench, host, path), 'utf8')
const withGuest = (first: LabRendering, does: (bench: TestBench) => Promise<void>) =>
  useAndClose(startTestBench(first, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }), does)

test('a container gets its files at its new address, and is also found at an address that the previous commit lacks', () =>
  withGuest(container(110), async (bench) => {
    await expectSuccess(bench.deploy(container(110)))
    await expectSuccess(bench.deploy(container(120), from(container(110))))
    assert.match(read(bench, 'wiki', 'etc/hosts'), /^192\.0\.2\.120 wiki/m)
    await expectSuccess(bench.deploy(container(130), from(container(110))))
  }))

test("a container's address change is rolled back if its service fails at the new address", () => {
  const lab = (end: number, listens = end) =>
    renderGuestLab({
      'guests/wiki.yaml': `type: lxc\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.${end} }\ncreate: {}\n`,
      'services/hosts.yaml': null,
      'files/wiki/etc/web.conf': `listen 192.0.2.${listens}\n`,
      // Like a real probe, this one passes only if both the NIC and the service have the address.
      'services/custom.yaml': `web:
  title: Web
  hosts: [wiki]
  layer: monitoring
  minimum: 0
  soak: 0
  files: [/etc/web.conf]
  onChange: [{ unit: web.service, do: restart }]
  probe:
    - title: it serves
      run: [sh, -c, 'cd "$QUORATE_ROOT" && grep -q 2.${end} etc/web.conf && grep -q 2.${end}/ ../pve1/etc/pve/nodes/pve1/lxc/110.conf']
`,
    })
  return withGuest(lab(110), async (bench) => {
    // The service starts only if it can bind its address.
    writeFileSync(
      fileOn(bench, 'wiki', '../.lab/bin/units/web.service'),
      'cd "$QUORATE_ROOT" && read -r _ ip <etc/web.conf && grep -q "$ip/" ../pve1/etc/pve/nodes/pve1/lxc/110.conf\n',
    )
    await expectSuccess(bench.deploy(lab(110)))
    const { exit, failure } = await bench.deploy(lab(120, 121), from(lab(110)))
    assert.is(exit, 3, JSON.stringify(failure))
    assert.match(failure?.now ?? '', /^wiki: rolled back .*step 1 was rolled back/)
    assert.match(failure?.where ?? '', 'custom.web on wiki')
    assert.match(read(bench, 'pve1', 'etc/pve/nodes/pve1/lxc/110.conf'), 'ip=192.0.2.110/24')
  })
})

test("a VM's address change keeps its host keys, and needs a restart that can be rolled back or postponed", () =>
  withGuest(vm(110), async (bench) => {
    const conf = () => read(bench, 'pve1', 'etc/pve/nodes/pve1/qemu-server/110.conf')
    const boot = () => read(bench, 'pve1', 'run/guests/110')
    const keeps = 'etc/cloud/cloud.cfg.d/99-quorate-host-keys.cfg'
    mkdirSync(fileOn(bench, 'wiki', 'etc/cloud/cloud.cfg.d'), { recursive: true })
    await expectSuccess(bench.deploy(vm(110)))
    assert.match(read(bench, 'wiki', keeps), /^ssh_deletekeys: false$/m)

    rmSync(fileOn(bench, 'wiki', keeps))
    writeFileSync(fileOn(bench, 'pve1', 'run/sim/fails-to-start'), '192.0.2.130\n')
    assert.is((await bench.deploy(vm(130), from(vm(110)))).exit, 3)
    assert.match(conf(), /^ipconfig0: ip=192\.0\.2\.110\/24$/m)
    assert.match(read(bench, 'wiki', keeps), /^ssh_deletekeys: false$/m, 'it is written before every such change')
    await bench.lab.clock.sleep(10_000)

    const first = boot()
    const keys = 'etc/pve/quorate/guests/110.keys'
    rmSync(fileOn(bench, 'pve1', keys))
    // The guest takes a while to boot.
    const report = (event: DeployEvent) => {
      if (event.kind !== 'phase' || event.phase !== 'armed' || event.step !== 1) return
      bench.lab.node('wiki').refuse()
      void bench.lab.clock.sleep(60_000).then(() => bench.lab.node('wiki').accept())
    }
    await expectSuccess(bench.deploy(vm(120), { ...from(vm(110)), report }))
    assert.match(read(bench, 'pve1', keys), /^ssh-ed25519 \S+$/m)
    assert.is.not(boot(), first)
    assert.not.match(conf(), 'special:cloudinit')
    assert.is(read(bench, 'wiki', 'etc/cloud/templates/hosts.debian.tmpl'), read(bench, 'wiki', 'etc/hosts'))

    const second = boot()
    await expectSuccess(bench.deploy(vm(125), { ...from(vm(120)), postponeRestarts: true }))
    const { hosts } = await queryLabDriftStatus(vm(125), [], bench.connect)
    assert.equal(
      [boot(), hosts['wiki']?.reachable, hosts['pve1']?.pending],
      [second, true, ['VM 110 is running, so changes to ipconfig0 take effect at its next start: qm reboot 110']],
    )
  }))

test('a stopped VM gets its new address without being started, and the outcome warns about its host keys', async () => {
  const bare = (end: number) =>
    renderGuestLab({
      'guests/wiki.yaml': `type: vm\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.${end} }\ncreate: { image: 'local:import/debian.qcow2' }\n`,
      'services/hosts.yaml': null,
    })
  await withGuest(bare(110), async (bench) => {
    await expectSuccess(bench.deploy(bare(110)))
    rmSync(fileOn(bench, 'pve1', 'run/guests/110'))
    const { warnings = [] } = await expectSuccess(bench.deploy(bare(120), from(bare(110))))
    assert.match(warnings.join('\n'), 'wiki does not answer, so cloud-init may replace its SSH host keys')
    assert.match(read(bench, 'pve1', 'etc/pve/nodes/pve1/qemu-server/110.conf'), /^ipconfig0: ip=192\.0\.2\.120\/24$/m)
  })
})

test.run()
