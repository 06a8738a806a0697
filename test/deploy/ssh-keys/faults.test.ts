/** Revocations that meet a fault or a VM's cloud-init settings, on simulated hosts. Each test revokes another key. */
import { writeFileSync } from 'node:fs'
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import { onBench, wrapProgram } from '../operation-reports/check-reports.ts'
import { appendLine, forRoot, listHostsAccepting, readHostFile, renderKeyLab, rootKeyFile } from './key-lab.ts'

const [anna, ben, carl, dora] = [publicKeyOf('anna'), publicKeyOf('ben'), publicKeyOf('carl'), publicKeyOf('dora')]
const hosts = ['pve1', 'pve2', 'shop']
const vmConfig = 'etc/pve/nodes/pve1/qemu-server/120.conf'
const guests = {
  'services/hosts.yaml': null,
  'guests/wiki.yaml': null,
  'guests/shop.yaml':
    'type: vm\nvmid: 120\nnode: pve1\naddresses: { public: 192.0.2.120 }\ncreate: { image: "local:import/debian.qcow2" }\n',
}
const render = (...keys: readonly string[]) => renderKeyLab(forRoot(['nodes'], ...keys), guests)

const test = suite<{ bench: TestBench }>('revocations with obstacles')
test.before(async (context) => {
  const lab = render(anna, ben, carl, dora)
  const bench = await startTestBench(lab, 40, renderers, { proxmox: 'clustered', uncreatedGuests: ['shop'] })
  context.bench = bench
  writeWithFolders(hostFilePath(bench, 'pve1', 'var/lib/vz/import/debian.qcow2'), 'image')
  for (const key of [ben, carl, dora]) appendLine(bench, 'pve1', rootKeyFile, key)
  await expectSuccess(bench.deployOnce(lab, {}))
})
test.after(({ bench }) => bench.close())

test("a key is also removed from the settings from which a VM's cloud-init would add it again", async ({ bench }) => {
  appendLine(bench, 'pve1', vmConfig, `sshkeys: ${encodeURIComponent(`${ben}\n`)}`)
  assert.equal(listHostsAccepting(bench, ben, hosts), hosts)

  await expectSuccess(bench.deploy(render(anna, carl, dora)))
  assert.equal(listHostsAccepting(bench, ben, hosts), [])
  assert.not.match(readHostFile(bench, 'pve1', vmConfig), 'sshkeys')
})

test('a run fails if the key is back in the shared file after its removal', async ({ bench }) => {
  const lab = render(anna, dora)
  const addAgain = `case $* in */priv) echo '${carl}' >>"$1/authorized_keys" ;; esac`
  wrapProgram(onBench(bench, lab), 'sync', addAgain)
  assertFailure((await bench.deploy(lab)).failure, 'task-failed', ['pve1', rootKeyFile])

  wrapProgram(onBench(bench, lab), 'sync', '')
  await expectSuccess(bench.deploy(lab))
  assert.equal(listHostsAccepting(bench, carl, hosts), [])
})

test("a copy stays if it has become a person's last key during the run", async ({ bench }) => {
  const eve = publicKeyOf('eve')
  const report = (event: DeployEvent) => {
    if (event.kind !== 'phase') return
    const text = readHostFile(bench, 'pve1', rootKeyFile)
    writeFileSync(hostFilePath(bench, 'pve1', rootKeyFile), text.replace(`${eve}\n`, ''))
  }
  await expectSuccess(bench.deploy(render(dora)))
  appendLine(bench, 'pve1', rootKeyFile, eve)

  const withoutKeys = renderKeyLab({ hosts: ['nodes'] }, guests)
  assertFailure((await bench.deploy(withoutKeys, { report })).failure, 'ssh-lockout', ['dora'])
  assert.equal(listHostsAccepting(bench, dora, hosts), hosts)

  await expectSuccess(bench.deploy(render(anna)))
  assert.equal(listHostsAccepting(bench, dora, hosts), [])
})

test('a damaged record is not taken for an empty one', async ({ bench }) => {
  for (const text of ['{"format":1,"ke', '{"format":2,"keys":[]}']) {
    writeFileSync(hostFilePath(bench, 'pve1', 'var/lib/quorate/ssh-keys.json'), text)
    const { failure } = await bench.deploy(render(anna), { apply: false })
    assert.match(JSON.stringify(failure), 'ssh-keys.json is corrupt')
  }
})

test.run()
