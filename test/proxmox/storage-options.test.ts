/** Storage options, and the cloud-init keys that Proxmox VE overrides, on one real node. No guest is started. */
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { knownStorageOptions } from '../../renderers/shared/formats/storage-options.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import { bootLab, lanLab, writeLab, type ProxmoxNodes } from './harness/nodes.ts'
import { sequentialSuite } from './harness/sequential-suite.ts'
import { createLabUser, type LabUser } from './harness/user.ts'

const test = sequentialSuite('storage options')
let user: LabUser
let nodes: ProxmoxNodes

const sh = (script: string) => nodes.sh('pve1', script)
const service = (options: string) => ({
  'services/proxmox.yaml': `version: 9\nstorage:\n  hdd: { dir: /srv/hdd, content: [images, backup]${options} }\n`,
})

async function readOptions(): Promise<object> {
  const all = JSON.parse(await sh('pvesh get /storage/hdd --output-format json')) as object
  return Object.fromEntries(Object.entries(all).filter(([key]) => knownStorageOptions.some(({ name }) => name === key)))
}

test('Proxmox VE reads the options, and a second run has nothing to do', async () => {
  user = await createLabUser(null)
  writeLab(user.lab, { ...lanLab(1), ...service('') })
  nodes = await bootLab(user.lab)
  await user.trust(nodes)
  user.commit()
  await user.deploy('--at HEAD')

  const bwlimit = 'restore=4000,clone=5000'
  user.commit(
    service(
      `, options: { preallocation: off, create-subdirs: yes, max-protected-backups: "09", bwlimit: "${bwlimit}" }`,
    ),
  )
  await user.deploy()
  assert.equal(await readOptions(), { preallocation: 'off', 'create-subdirs': 1, 'max-protected-backups': 9, bwlimit })
})

test('there is no drift after Proxmox VE has rewritten storage.cfg', async () => {
  await sh('pvesm set hdd --format qcow2')
  await user.quorate('drift', 0)
  assert.match((await user.quorate('deploy --apply')).output, 'nothing to do')
})

test('a revert removes the options, and keeps the one that was set by hand', async () => {
  user.commit(service(''))
  await user.deploy()
  assert.equal(await readOptions(), { format: 'qcow2' })
})

test('each type has the options that the table gives it', async () => {
  const script = `perl -MJSON -MPVE::Storage -e 'print encode_json(PVE::Storage::Plugin->private()->{options})'`
  const real = JSON.parse(await sh(script)) as Record<string, object>
  for (const { name, types } of knownStorageOptions)
    for (const type of types) assert.ok(Object.hasOwn(real[type] ?? {}, name), `${type} lacks ${name}`)
})

const cloudInit =
  '{ hostname: a, fqdn: a.b, manage_etc_hosts: false, chpasswd: { expire: true }, user: a, disable_root: true, users: [a], ssh_authorized_keys: [a], package_upgrade: false, timezone: UTC }'

test('check warns about exactly the keys of "qm cloudinit dump"', async () => {
  await sh(`ssh-keygen -q -t ed25519 -N '' -f /root/guest-key`)
  const variants = [
    '{}',
    '{ create: { options: { ciuser: ops, ciupgrade: true } } }',
    '{ os: other }',
    '{ os: other, create: { options: { ciuser: root } } }',
  ]

  for (const [index, variant] of variants.entries()) {
    const vm = `{ type: vm, create: { image: local:import/a.qcow2, cloudInit: ${cloudInit} } }`
    const lab = buildSmallLab(`guests/web.yaml: ${vm}`, `guests/web.yaml: ${variant}`)
    const warned = listLabProblems(lab).map(({ message }) => /^"(\w+)/.exec(message)?.[1] ?? message)

    const command = renderLabFiles(lab).guests?.['web']?.commands[0]?.join(' ') ?? ''
    const options = command.replace('{keys}', '/root/guest-key.pub').match(/--(?:name|ciuser|ciupgrade|sshkeys) \S+/g)
    const vmid = 200 + index
    const dump = await sh(`qm create ${vmid} ${options?.join(' ')} >&2; qm cloudinit dump ${vmid} user`)
    assert.equal(warned.toSorted(), Object.keys(parse(dump) as object).toSorted(), variant)
  }
})

test.after(() => nodes.twin.close())
test.run()
