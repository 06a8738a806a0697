/** Cluster-wide Proxmox VE configuration is imported if the lab can express it equivalently. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { loadTestLab } from '../renderers/lab-folder.ts'
import { deployedLabFiles, importFromFiles, rootOwnedFile } from './import-from-files.ts'

const example = await loadTestLab('example')

function withFiles(texts: Readonly<Record<string, string>>) {
  const files = deployedLabFiles(example)
  for (const host of ['pve1', 'pve2', 'pve3'])
    for (const [name, text] of Object.entries(texts)) files[host]![`/etc/pve/${name}`] = rootOwnedFile(text, '0640')
  const { sources, remarks, definition, files: compared } = importFromFiles(files)
  assert.equal(
    definition.problems.filter(({ severity }) => severity === 'error'),
    [],
  )
  const shared = compared.filter(({ service, host }) => service === 'proxmox' && host === 'pve1')
  return {
    service: sources.find(({ path }) => path === 'services/proxmox.yaml')?.text ?? '',
    remarks: remarks
      .filter(({ at }) => !at.path.includes('/lxc/'))
      .map(({ at, message }) => `${at.path}:${at.line} ${message}`),
    same: Object.fromEntries(shared.map(({ path, same }) => [path.replace('/etc/pve/', ''), same])),
  }
}

test('storages are imported with their types and options', () => {
  const { service, remarks, same } = withFiles({
    'storage.cfg': `# by hand
dir: local
	path /var/lib/vz
	content vztmpl,iso,backup

zfspool: tank
	pool tank/vms
	content images,rootdir
	nodes pve1,pve2
	sparse

nfs: share
	export /srv/vz
	path /mnt/pve/share
	server 10.0.1.60
	content backup
`,
  })
  assert.match(service, `storage:\n  local:\n    dir: /var/lib/vz\n    content: [vztmpl, iso, backup]\n`)
  assert.match(
    service,
    'nfs:\n        network: services\n        server: 10.0.1.60\n        export: /srv/vz'.replaceAll(
      '        ',
      '      ',
    ),
  )
  assert.match(service, /tank:\n +zfspool: tank\/vms\n +sparse: true/)
  assert.equal(remarks, [])
  assert.equal(same, { 'storage.cfg': 'bytes' })
})

test('groups, roles, pools and ACLs are imported in any order, and an unsupported ACL is reported', () => {
  const { service, remarks, same } = withFiles({
    'user.cfg': `user:root@pam:1:0:::me@example.com:::
user:anna@pve:1:0::::::
acl:1:/vms/101:anna@pve,@helpers:Operator:
acl:0:/:bob@corp:PVEAuditor:
group:helpers:anna@pve::
role:Operator:VM.Audit,VM.Console:
pool:names:DNS:101,102:local:
pool:gone::999::
`,
  })
  assert.match(service, 'helpers:')
  assert.match(service, 'Operator: [VM.Audit, VM.Console]')
  assert.match(service, 'guests: [dns1, dns2]')
  assert.match(service, 'path: /vms/101')
  assert.match(service, 'gone: {}')
  assert.not.match(service, 'corp')
  assert.equal(remarks, [
    '/etc/pve/user.cfg:4 the permission entry for "/" is left unmanaged, because the realm of "bob@corp" is not in the lab',
  ])
  assert.equal(same, { 'user.cfg': 'bytes' })
})

test('a group or pool on several lines is imported with all its members and its comment', () => {
  const { service, remarks, same } = withFiles({
    'user.cfg': `user:anna@pve:1:0::::::
group:helpers:root@pam:On call:
group:helpers:anna@pve::
pool:names:DNS:102::
pool:names::101:local:
pool:names::999::
`,
  })
  assert.match(service, /helpers:\s+comment: On call\s+members: \[root@pam, anna@pve\]/)
  assert.match(service, /names:\s+comment: DNS\s+guests: \[dns2, dns1\]\s+storage: \[local\]/)
  assert.equal(remarks, [])
  assert.equal(same, { 'user.cfg': 'bytes' })
})

test('a user on two lines is imported with the fields of the last one', () => {
  const lines = 'user:ann@pve:1:0:Ann::old@example.com:::\nuser:ann@pve:0:0:::new@example.com:::\n'
  const { service } = withFiles({ 'user.cfg': lines })
  assert.match(service, 'enabled: false')
  assert.match(service, 'new@example.com')
  assert.not.match(service, /old@|Ann/)
})

test('a role on several lines is imported with all its privileges', () => {
  const { service, remarks, same } = withFiles({ 'user.cfg': 'role:Desk:VM.Audit:\nrole:Desk:VM.Console:\n' })
  assert.match(service, /Desk: \[VM\.Audit, VM\.Console\]/)
  assert.equal(remarks, [])
  assert.equal(same, { 'user.cfg': 'bytes' })
})

test('of two comments on a pool the last is imported, and the file is kept as it was found', () => {
  const { service, same } = withFiles({ 'user.cfg': 'pool:names:Old:102::\npool:names:DNS:101,102::\n' })
  assert.match(service, /names:\s+comment: DNS\s+guests: \[dns2, dns1\]/)
  assert.equal(same, { 'user.cfg': 'found' })
})

test('realms are imported without their bind DN, whose password is not read', () => {
  const ldap = (name: string, more = '') =>
    `ldap: ${name}\n\tbase_dn dc=example,dc=lab\n\tserver1 10.0.1.55\n\tuser_attr uid\n\tmode ldaps\n\tverify 1\n${more}\n`
  const { service, remarks, same } = withFiles({
    'domains.cfg': `pam: pam\n\tcomment Linux PAM standard authentication\n\n${ldap('open')}${ldap('closed', '\tbind_dn cn=x,dc=lab\n')}`,
  })
  assert.match(service, /realms:\n  open:[^]*closed:/)
  assert.not.match(service, 'bindDn')
  assert.equal(remarks, [
    '/etc/pve/domains.cfg:11 the realm "closed" keeps these settings, which are not in the lab: bind_dn',
  ])
  assert.equal(same, { 'domains.cfg': 'bytes' })
})

test('HA resources are imported with their groups, and unsupported settings are reported', () => {
  const { service, remarks, same } = withFiles({
    'ha/resources.cfg': 'ct: 101\n\tgroup south\n\tmax_restart 2\n\tstate started\n',
    'ha/groups.cfg': 'group: south\n\tnodes pve1:2,pve2:1\n\trestricted 1\n',
    'datacenter.cfg': 'keyboard: de\nmigration: insecure,network=10.0.1.0/24\nbwlimit: default=1000\n',
  })
  assert.match(service, 'version: 8')
  assert.match(service, 'restarts: 2')
  assert.match(service, 'only: true')
  assert.match(service, 'encrypted: false')
  assert.equal(remarks, [
    '/etc/pve/datacenter.cfg:3 the datacenter option "bwlimit" is left unmanaged, because the lab has a key only for a default limit in whole MiB/s',
    '/etc/pve/ha/resources.cfg:1 the HA resource "101" keeps these settings, which are not in the lab: state',
  ])
  assert.equal(same, { 'datacenter.cfg': 'bytes', 'ha/groups.cfg': 'bytes', 'ha/resources.cfg': 'bytes' })
})

test('differences between the storage.cfg files of unclustered nodes are reported', () => {
  const files = deployedLabFiles(example)
  for (const [index, host] of ['pve1', 'pve2', 'pve3'].entries())
    files[host]!['/etc/pve/storage.cfg'] = rootOwnedFile(
      `dir: local\n\tpath /var/lib/vz\n\tcontent ${index === 1 ? 'iso' : 'backup'}\n`,
    )
  const { disagreements, sources } = importFromFiles(files)
  assert.equal(
    disagreements.map(({ what, places }) => [what, ...places.map(({ at, says }) => `${at.host} ${says}`)]),
    [['storage.cfg', 'pve1 one version', 'pve2 a different version']],
  )
  assert.match(sources.find(({ path }) => path === 'services/proxmox.yaml')?.text ?? '', 'content: [backup]')
})

test('an HA resource with an unknown guest is left unmanaged', () => {
  const { service, remarks } = withFiles({ 'ha/resources.cfg': 'vm: 999\n\tstate started\n' })
  assert.is(service, '')
  assert.equal(remarks, [
    '/etc/pve/ha/resources.cfg:1 the HA resource "999" is left unmanaged, because its guest is not in the lab',
  ])
})

test.run()
