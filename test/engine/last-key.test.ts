/** Removing the deployer's own SSH key from the lab is refused unless the deployer has another way to log in. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import ssh2 from 'ssh2'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import { startTestBench, type TestBench } from '../deployment/bench.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { assertFailure } from '../tools/assert-refused.ts'
import { customItemFiles } from '../deployment/labs/custom-items.ts'
import { renderDebianLab } from '../definition/base-labs.ts'

const annasKey = `ssh-ed25519 ${Buffer.from(`\0\0\0\x0bssh-ed25519\0\0\0 ${'x'.repeat(32)}`).toString('base64')} anna`

const keyFile = '/root/.ssh/authorized_keys2'

/** Renders two hosts with an own file that has these keys. deploy/ssh-keys/ tests the keys of sshd.yaml. */
function withKeys(keys: readonly string[], platform = 'debian'): LabRendering {
  const withGateway = { addresses: { public: { gateway: '192.0.2.1' } } }
  return renderDebianLab(2, {
    'lab.yaml': { name: 'keys', platform },
    'nodes/n1.yaml': withGateway,
    'nodes/n2.yaml': withGateway,
    ...customItemFiles({ keys: { hosts: ['nodes'], files: { [keyFile]: `${keys.join('\n')}\n` } } }),
  })
}

function keyOf({ lab }: TestBench): string {
  const key = ssh2.utils.parseKey(lab.privateKey)
  if (key instanceof Error) throw key
  return `${key.type} ${key.getPublicSSH().toString('base64')}`
}

test("the deployer's SSH key can be removed only if another authorized_keys file has it", () =>
  useAndClose(startTestBench(withKeys([annasKey]), 20, renderers), async (bench) => {
    const own = keyOf(bench)
    await expectSuccess(bench.deploy(withKeys([own, annasKey])))
    for (const apply of [false, true]) {
      const refused = await bench.deploy(withKeys([annasKey]), { apply })
      assert.is(refused.exit, 4)
      assertFailure(refused.failure, 'ssh-lockout', ['n1, n2', keyFile])
    }
    for (const host of ['n1', 'n2']) {
      mkdirSync(join(bench.lab.folder(host), 'root/.ssh'), { recursive: true })
      writeFileSync(join(bench.lab.folder(host), 'root/.ssh/authorized_keys'), `# mine\n${own} me\n`)
    }
    await expectSuccess(bench.deploy(withKeys([annasKey])))
  }))

test("on Proxmox VE, the cluster's authorized_keys file also counts as SSH access for the deployer", async () => {
  const proxmox = (keys: readonly string[]) => withKeys(keys, 'proxmox')
  await useAndClose(startTestBench(proxmox([annasKey]), 20, renderers), async (bench) => {
    const own = keyOf(bench)
    const deploy = async (keys: readonly string[]) => (await bench.deploy(proxmox(keys))).exit
    assert.is(await deploy([own, annasKey]), 0)
    assert.is(await deploy([annasKey]), 0, "the cluster's file has the key")
    assert.is(await deploy([own, annasKey]), 0)
    for (const host of ['n1', 'n2']) {
      const file = join(bench.lab.folder(host), 'etc/pve/priv/authorized_keys')
      writeFileSync(file, readFileSync(file, 'utf8').replace(own, annasKey))
    }
    assert.is(await deploy([annasKey]), 4, 'no other file has the key')
  })
})

test.run()
