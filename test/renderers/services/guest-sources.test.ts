/** What a guest's source makes of its creation plan, and which cloud-init data and URLs `check` accepts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'
import { substituteGuestSources } from '../../../scripts/lib/rehearsal/adapt-rendering.ts'
import { guestLabYaml, renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const image = 'local:import/debian.qcow2'
const download = (url: string) => ({ url, sha256: 'A'.repeat(64) })
const guestFile = (create: object, keys: object = {}) =>
  JSON.stringify({ type: 'vm', vmid: 110, node: 'pve1', addresses: { public: '192.0.2.110' }, ...keys, create })
const render = (create: object, keys: object = {}) => renderGuestLab({ 'guests/wiki.yaml': guestFile(create, keys) })
const command = (create: object, keys: object = {}) =>
  render(create, keys).guests?.['wiki']?.commands[0]?.join(' ') ?? ''

/** Returns the rules that report something about the guest's source or about lab/files/. */
function listRules(create: object, files: Readonly<Record<string, string>> = {}): readonly string[] {
  const sources = Object.entries({
    'lab.yaml': guestLabYaml,
    'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
    'nodes/pve1.yaml': 'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
    'services/proxmox.yaml': 'version: 9\n',
    'guests/wiki.yaml': guestFile(create),
    ...files,
  }).map(([path, text]) => ({ path, text }))
  const rules = parseAndValidateLab(sources, 'lab', renderers).problems.map(({ rule }) => rule)
  return rules.filter((rule) => /^(?:cloud-init|download|source)/.test(rule))
}

test('an "os: other" guest gets no SSH keys, and a cloud-init drive only if its system may read one', () => {
  const other = { os: 'other' }
  assert.match(command({ image }, other), '--ide2 local-lvm:cloudinit')
  assert.not.match(command({ image }, other), /sshkeys|ciuser|--agent|--vga/)
  assert.not.match(command({ iso: 'local:iso/windows.iso' }, other), /cloudinit|serial0/)
  const talos = command({ iso: download('https://images.example.com/v1.9/nocloud-amd64.iso') }, other)
  assert.match(talos, '--ide2 {download},media=cdrom --ide0 local-lvm:cloudinit')
  assert.not.match(command({ template: 'alpine-3.22-default' }, { ...other, type: 'lxc' }), '{keys}')
})

test('the ISO and the cloud-init drive avoid the slots of disks, and UEFI gets the drive on SCSI', () => {
  assert.match(command({ iso: 'local:iso/a.iso', bootDisk: 'ide2' }), 'order=ide2;ide0 --ide0 local:iso/a.iso,')
  assert.match(command({ image, firmware: 'uefi' }), '--scsi30 local-lvm:cloudinit')
})

test('an Ubuntu container is created from the Ubuntu template', () => {
  assert.is(render({}, { type: 'lxc', os: 'ubuntu' }).guests?.['wiki']?.template?.name, 'ubuntu-24.04-standard')
})

test('the demo and rehearsals get a plan that needs no download, template or vendor file', () => {
  const url = download('https://images.example.com/a.img')
  for (const create of [
    { image: url },
    { iso: url },
    { clone: 900 },
    { existing: true },
    { image, cloudInit: { a: 1 } },
  ]) {
    const { title: _, ...plan } = substituteGuestSources(render(create)).guests!['wiki']!
    assert.match(plan.commands[0]?.join(' ') ?? '', /^qm create 110 /)
    assert.not.match(JSON.stringify(plan), /download|example\.com|clone|existing|installer|vendor/)
  }
})

test('the demo and rehearsals create every container from a template that they have', () => {
  for (const template of ['local:vztmpl/own.tar.zst', 'ubuntu-22.04-standard'])
    assert.is(
      substituteGuestSources(render({ template }, { type: 'lxc' })).guests?.['wiki']?.template?.name,
      'debian-13-standard',
    )
})

test('cloud-init data with a secret is refused', () => {
  const secrets = [
    { password: 'hunter2' },
    { users: [{ name: 'anna', plain_text_passwd: 'hunter2' }] },
    { users: [{ name: 'anna', hashed_passwd: '$6$salt$hash' }] },
    { chpasswd: { expire: false, list: 'root:hunter2' } },
    { ssh_keys: { ed25519_private: ['-----BEGIN OPENSSH', 'PRIVATE KEY-----'].join(' ') } },
    { write_files: [{ content: { secret: 'wiki' } }] },
    { runcmd: ['echo {{ secrets.wiki }}'] },
    { runcmd: ['K3S_TOKEN="abc" sh install.sh'] },
    { runcmd: [['tailscale', 'up', '--authkey', 'abc']] },
    { runcmd: ['echo root:hunter2 | chpasswd'] },
  ]
  for (const cloudInit of secrets)
    assert.equal(listRules({ image, cloudInit }), ['cloud-init-secret'], JSON.stringify(cloudInit))
})

test('a file with ordinary cloud-init data is accepted, and counts as used', () => {
  const text = `#cloud-config
ssh_pwauth: false
chpasswd: { expire: false }
users:
  - { name: anna, lock_passwd: true, sudo: 'ALL=(ALL) NOPASSWD:ALL', ssh_authorized_keys: [ssh-ed25519 AAAA] }
runcmd:
  - echo 'PasswordAuthentication no' >/etc/ssh/sshd_config.d/lab.conf
  - join --token-file /etc/token --token "$TOKEN"
`
  assert.equal(listRules({ image, cloudInit: 'base.yaml' }, { 'files/base.yaml': text }), [])
  assert.equal(listRules({ image }, { 'files/base.yaml': text }), ['source-unused'])
})

test('a URL with credentials is refused', () => {
  const rules = (url: string) => listRules({ image: download(`https://${url}`) })
  for (const url of ['anna:pw@example.com/a.img', 'example.com/a.img?token=1', 'example.com/a?v=1&X-Amz-Signature=1'])
    assert.equal(rules(url), ['download-credentials'], url)
  assert.equal(rules('example.com/@team/a.img?download=1'), [])
})

test.run()
