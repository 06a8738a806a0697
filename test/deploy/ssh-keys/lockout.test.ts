/** The SSH keys that a deployment refuses to revoke, on two simulated nodes. */
import { suite } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { writeWithFolders } from '../../../scripts/lib/simulator/host-folder.ts'
import { hostFilePath, startTestBench, type TestBench } from '../../deployment/bench.ts'
import { assertFailure } from '../../tools/assert-refused.ts'
import { publicKeyOf } from '../../tools/ssh-keys.ts'
import { expectSuccess } from '../../tools/succeeded.ts'
import {
  appendLine,
  forRoot,
  keyLabYaml,
  listHostsAccepting,
  readDeployerKey,
  renderKeyLab,
  rootKeyFile,
} from './key-lab.ts'

const [anna, nodeKey] = [publicKeyOf('anna'), publicKeyOf('node')]
const nodes = ['pve1', 'pve2']
const acceptance = 'acceptWarnings: [{ rule: last-ssh-key, subject: sshd, reason: the key is mine }]\n'

function render(keys: readonly string[], settings = ''): LabRendering {
  const withoutGuests = { 'guests/wiki.yaml': null, 'guests/shop.yaml': null, 'services/hosts.yaml': null }
  return renderKeyLab(forRoot(['pve1'], ...keys), { ...withoutGuests, 'lab.yaml': keyLabYaml + settings })
}

const test = suite<{ bench: TestBench; own: string }>('SSH keys that are needed')
test.before(async (context) => {
  const bench = await startTestBench(render([anna]), 40, renderers, { proxmox: 'clustered' })
  Object.assign(context, { bench, own: readDeployerKey(bench) })
  writeWithFolders(hostFilePath(bench, 'pve2', 'root/.ssh/id_rsa.pub'), `${nodeKey}\n`)
  appendLine(bench, 'pve1', rootKeyFile, anna)
  await expectSuccess(bench.deploy(render([context.own, nodeKey, anna])))
})
test.after(({ bench }) => bench.close())

async function assertLockout(bench: TestBench, lab: LabRendering, data: readonly string[]): Promise<void> {
  for (const apply of [false, true]) assertFailure((await bench.deploy(lab, { apply })).failure, 'ssh-lockout', data)
}

test("the deployer's key cannot be revoked, although another file has it", ({ bench }) =>
  assertLockout(bench, render([nodeKey, anna], acceptance), ['pve1, pve2', 'deployer']))

test("a node's own key cannot be revoked", ({ bench, own }) =>
  assertLockout(bench, render([own, anna], acceptance), ['pve1', 'key node']))

test("a person's last key is revoked only if the lab accepts that", async ({ bench, own }) => {
  await assertLockout(bench, render([own, nodeKey]), ['pve1, pve2', 'anna'])
  assert.equal(listHostsAccepting(bench, anna, nodes), nodes)

  await expectSuccess(bench.deploy(render([own, nodeKey], acceptance)))
  assert.equal(listHostsAccepting(bench, anna, nodes), [])
})

test.run()
