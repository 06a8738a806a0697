/** What the review says about the SSH keys in a VM's `cloudInit`. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listCloudConfigKeys } from '../../scripts/lib/definition/cloud-config-keys.ts'
import { guestLabFiles } from '../deployment/labs/guest-lab.ts'
import { planEdit } from '../review/everyday-lab.ts'
import type { LabValues } from '../settings/lab-files.ts'
import { publicKeyOf } from '../tools/ssh-keys.ts'

const [anna, sam] = [publicKeyOf('anna'), publicKeyOf('sam')]
const forOps = (...keys: readonly string[]) => ({ users: [{ name: 'ops', ssh_authorized_keys: keys }] })

function withVm(cloudInit: object | undefined, more: object = {}, name = 'shop'): LabValues {
  const create = { image: 'local:import/debian.qcow2', cloudInit }
  const vm = { type: 'vm', vmid: 120, node: 'pve1', addresses: { public: '192.0.2.120' }, create, ...more }
  return {
    ...guestLabFiles,
    'services/hosts.yaml': 'network: public\nhosts: [nodes]\n',
    [`guests/${name}.yaml`]: JSON.stringify(vm),
  }
}

const review = (before: LabValues, after: LabValues) =>
  planEdit(before, after)
    .effects.filter(({ noun }) => noun === 'account')
    .map(({ severity, detail }) => `${severity}: ${detail.split('. ')[0]}`)

const stillWorks = (account: string, vm = 'shop') =>
  `notice: The key sam is not revoked on the VM ${vm}: it leaves "cloudInit", but still logs in to ${account} if the VM was created with it`

test('a key that is taken out is said to work still, also after a rename or with the whole cloudInit', () => {
  assert.equal(review(withVm(forOps(anna, sam)), withVm(forOps(anna))), [stillWorks('ops')])
  assert.equal(review(withVm(forOps(sam)), withVm(undefined, {}, 'store')), [stillWorks('ops', 'store')])
  assert.equal(review(withVm(forOps(sam)), withVm(forOps(publicKeyOf('sam', 'laptop')))), [])
})

test('the keys of the default account count only on a VM that gets none from quorate', () => {
  const [keys, other] = [{ ssh_authorized_keys: [sam] }, { os: 'other' }]
  assert.equal(review(withVm(keys, other), withVm(undefined, other)), [stillWorks('the default account')])
  assert.equal(review(withVm(keys), withVm(undefined)), [])
})

test('an added key is named, and is said to work only on a new VM', () => {
  assert.equal(review(guestLabFiles, withVm(forOps(sam))), [
    'info: "cloudInit" lets the key sam log in to ops on the VM shop',
  ])
  assert.equal(review(withVm(forOps(anna)), withVm(forOps(anna, sam))), [
    'notice: The key sam enters "cloudInit" for ops on the VM shop, but only works if the VM is created with it',
  ])
})

test('keys are found in a file as people write it, but not in a comment or as a host key', () => {
  const lines = ['#cloud-config', `# ${anna}`, `ssh_keys: { ed25519_public: ${anna} }`, 'users:', '- default']
  const text = [...lines, `- ssh-authorized-keys: ${sam}`, '  name: ops', ''].join('\r\n')
  for (const start of ['', '\uFEFF']) assert.equal(listCloudConfigKeys(start + text), [{ user: 'ops', key: sam }])

  const template = `## template: jinja\n#cloud-config\n{% if v1.distro %}\n# ${anna}\nssh_authorized_keys: ["${sam}"]\n{% endif %}\n`
  for (const other of [template, `#!/bin/sh\necho '${sam}' >>/root/.ssh/authorized_keys\n`])
    assert.equal(listCloudConfigKeys(other), [{ user: '', key: sam }])
})

test.run()
