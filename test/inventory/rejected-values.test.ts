/** A value that the lab rejects is left out alone, and its remark has the true reason and place. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { mapValues } from '../../renderers/shared/collections.ts'
import { valueAtPath } from '../../scripts/lib/definition/value-at-path.ts'
import { loadTestLab } from '../renderers/lab-folder.ts'
import { deployedLabFiles, firstDeploymentChanges, importFromFiles, rootOwnedFile } from './import-from-files.ts'

type Texts = Readonly<Record<string, string>>

const interfaces = '/etc/network/interfaces'

function bridge(...lines: readonly string[]): Texts {
  const options = [...lines, 'bridge-ports eno1', 'bridge-stp off', 'bridge-fd 0'].join('\n\t')
  return { [interfaces]: `auto lo\niface lo inet loopback\n\nauto vmbr0\niface vmbr0 inet static\n\t${options}\n` }
}

const onLan = (last: number) => bridge(`address 10.7.0.${last}/24`, 'gateway 10.7.0.1')

function container(vmid: number, name: string, nic = `ip=10.7.0.${vmid}/24`, node = 'n1'): Texts {
  const text = `hostname: ${name}\nmemory: 256\nnet0: name=eth0,bridge=vmbr0,${nic}\nostype: debian\nrootfs: tank:subvol-${vmid}-disk-0,size=8G\n`
  return { [`/etc/pve/nodes/${node}/lxc/${vmid}.conf`]: text }
}

/** Also checks that the lab is valid, that no file of Proxmox VE would change, and that none is kept as found. */
function importNodes(nodes: Readonly<Record<string, Texts>>, debian = '13.1') {
  const files = mapValues(nodes, (texts) => mapValues(texts, (text) => rootOwnedFile(text)))
  const result = importFromFiles(
    files,
    'proxmox',
    {},
    [],
    {},
    mapValues(nodes, () => ({ debian })),
  )
  assert.equal(result.definition.errors, [])
  const isShared = (path: string) => path.startsWith('/etc/pve/')
  assert.equal(
    result.files.filter(({ path, same }) => isShared(path) && same !== 'bytes' && same !== 'meaning'),
    [],
  )
  assert.equal(
    firstDeploymentChanges(result, files).filter((change) => change.includes('/etc/network/')),
    [],
  )

  const read = (file: string, ...path: string[]) =>
    valueAtPath(parse(result.sources.find((source) => source.path === file)?.text ?? '{}'), path)
  const remarks = result.remarks.map(({ at, message }) => `${at.host}:${at.path}:${at.line} ${message}`)
  return { read, remarks, text: result.sources.map(({ text }) => text).join('') }
}

function importCluster(texts: Texts, debian?: string) {
  const guests = { ...container(101, 'mail'), ...container(102, 'chat') }
  const { read, remarks } = importNodes({ n1: { ...onLan(11), ...guests, ...texts } }, debian)
  const messages = remarks.map((remark) => remark.replace(/^\S+ /, ''))
  return { read: (...path: string[]) => read('services/proxmox.yaml', ...path), messages }
}

test('a node keeps the first address of its own IPv6 prefix, with both gateways', () => {
  const server = (n: number) =>
    bridge(`address 203.0.${n}.9/24`, `address 2001:db8:${n}::/64`, `gateway 203.0.${n}.1`, 'gateway fe80::1')
  const { read, remarks } = importNodes({ n1: server(1), n2: server(2) })
  assert.equal(read('nodes/n2.yaml', 'addresses', 'public'), {
    port: 'eno1',
    address: ['203.0.2.9/24', '2001:db8:2::/64'],
    gateway: ['203.0.2.1', 'fe80::1'],
  })
  assert.equal(remarks, [])
})

test('a rejected IPv6 address takes only its own gateway with it', () => {
  const node = (last: number, ipv6: string) =>
    bridge(`address 10.7.0.${last}/24`, `address ${ipv6}/64`, 'gateway 10.7.0.1', 'gateway fe80::1')
  const { read, remarks } = importNodes({ n1: node(11, 'fd07::11'), n2: node(12, 'fd07::') })
  assert.equal(read('nodes/n2.yaml', 'addresses', 'public'), {
    port: 'eno1',
    address: '10.7.0.12',
    gateway: '10.7.0.1',
  })
  assert.equal(read('services/interfaces.yaml', 'hosts'), ['nodes'])
  assert.is(remarks.length, 2, remarks.join('\n'))
  assert.match(
    remarks[0]!,
    `n2:${interfaces}:7 the address fd07:: of n2 was not imported: fd07:: is the network address`,
  )
  assert.match(remarks[1]!, `n2:${interfaces}:9 the gateway fe80::1 of n2 was not imported`)
})

test('an address that two nodes have costs the lab no service or network', async () => {
  const files = deployedLabFiles(await loadTestLab('example'))
  const whole = importFromFiles(files).definition.lab!
  for (const node of ['pve1', 'pve2']) {
    const { text } = files[node]![interfaces]!
    files[node]![interfaces] = rootOwnedFile(text.replace(/^\s*gateway .*/m, '$&\n\taddress 2001:db8:77::5/64'))
  }
  const { definition, remarks } = importFromFiles(files)
  const listParts = ({ services, networks }: typeof whole) => [
    Object.keys(services),
    Object.keys(networks),
    services['tinc'],
  ]
  assert.equal(listParts(definition.lab!), listParts(whole))
  const rejected = remarks.filter(({ message }) => message.includes('was not imported:'))
  assert.match(rejected.map(({ message }) => message).join('\n'), /^the address 2001:db8:77::5 of pve2 [^\n]*$/)
})

test('each unusable gateway has its own reason', () => {
  const { read, remarks } = importNodes({
    n1: bridge('address 10.7.0.11/24', 'gateway 10.7.0.11', 'gateway fd07::1', 'gateway 10.8.0.1', 'gateway 10.7.0.1'),
  })
  assert.is(read('nodes/n1.yaml', 'addresses', 'public', 'gateway'), '10.7.0.1')
  assert.match(
    remarks.join('\n'),
    /10\.7\.0\.11 .* own address.*\n.*fd07::1 .* needs an IPv6 address.*\n.*10\.8\.0\.1 .* outside/,
  )
})

test('a guest whose name is a number, or "localhost", is imported under another name', () => {
  const { read } = importNodes({ n1: { ...onLan(11), ...container(103, '2048'), ...container(104, 'localhost') } })
  assert.equal([read('guests/2048-103.yaml', 'vmid'), read('guests/localhost-104.yaml', 'vmid')], [103, 104])
})

test('a line with a secret does not take the other options of its file with it', () => {
  const vrrp =
    'vrrp_instance web {\n interface vmbr0\n virtual_router_id 9\n priority 100\n notify "/bin/tell --token=hunter22hunter22"\n garp_master_delay 7\n virtual_ipaddress {\n  10.7.0.5/24\n }\n}\n'
  const { read, remarks, text } = importNodes({
    n1: {
      ...bridge('address 10.7.0.11/24', 'wpa-psk hunter22hunter22', 'bridge-ageing 90'),
      '/etc/keepalived/keepalived.conf': vrrp,
    },
  })
  assert.not.match(text + remarks.join(), 'hunter22')
  assert.equal(read('services/interfaces.yaml', 'options', 'n1', 'vmbr0'), ['bridge-ageing 90'])
  assert.equal(read('services/keepalived.yaml', 'routers', 'web', 'options', 'n1'), ['garp_master_delay 7'])
  assert.is(remarks.filter((remark) => remark.includes('because it may contain a secret')).length, 2)
})

test('a DHCP server stays in the lab without its rejected range', () => {
  const conf = (range: string) => ({ '/etc/dnsmasq.conf': `interface=vmbr0\ndhcp-range=${range},12h\n` })
  const { read, remarks } = importNodes({
    n1: { ...onLan(11), ...conf('10.7.0.200,10.7.0.220') },
    n2: { ...onLan(12), ...conf('10.9.0.200,10.9.0.220') },
  })
  assert.equal(read('services/dnsmasq.yaml', 'servers'), { n1: { ranges: ['10.7.0.200-10.7.0.220'] }, n2: {} })
  assert.match(remarks.join('\n'), /^n2:\/etc\/dnsmasq\.conf:2 an item of servers\.n2\.ranges [^\n]*$/)
})

test('a user, group and permission keep all but their rejected values', () => {
  const { read, messages } = importCluster({
    '/etc/pve/user.cfg': `user:ida@pve:1:0:Ida:N%41:not an address:On call::
group:ops:ida@pve,sam@corp:Operators:
role:Old:VM.Audit,VM.Monitor:
acl:1:/vms:@ops,sam@corp:Old,PVEAuditor:
`,
  })
  assert.equal(read('users'), { 'ida@pve': { existing: true, firstName: 'Ida', comment: 'On call' } })
  assert.equal(read('groups'), { ops: { comment: 'Operators', members: ['ida@pve'] } })
  assert.equal(read('access'), [{ path: '/vms', groups: ['ops'], roles: ['PVEAuditor'] }])
  const reasons = [
    /"ida@pve" was imported in part, because .*"lastName"/,
    /"ida@pve" was imported in part, because .*"email"/,
    /"ops" was imported in part, because the realm of "sam@corp" is not in the lab$/,
    /"Old" is left unmanaged, because .*Proxmox VE 9 has no privilege "VM.Monitor"/,
    /"\/vms" was imported in part, because the role "Old" is not in the lab$/,
    /"\/vms" was imported in part, because the realm of "sam@corp" is not in the lab$/,
  ]
  assert.is(messages.length, reasons.length, messages.join('\n'))
  for (const [index, reason] of reasons.entries()) assert.match(messages[index]!, reason)
})

test('a storage that other nodes have too stays usable, and is never widened to all nodes', () => {
  const pool = (id: string, nodes: string) => `zfspool: ${id}\n\tpool ${id}\n\tcontent rootdir\n\tnodes ${nodes}\n\n`
  const { read, messages } = importCluster({ '/etc/pve/storage.cfg': pool('tank', 'n1,gone') + pool('far', 'gone') })
  assert.equal(read('storage'), { tank: { existing: 'zfspool', content: ['rootdir'], nodes: ['n1'] } })
  assert.equal(messages, [
    'the storage "tank" is left unmanaged and listed as "existing", because the node "gone" is not in the lab',
    'the storage "far" is left unmanaged, because the node "gone" is not in the lab',
  ])
})

test('HA keeps its other resources and rules if one guest or node is not in the lab', () => {
  const { read, messages } = importCluster({
    '/etc/pve/ha/resources.cfg': 'ct: 101\n\tmax_restart 2\n\nvm: 777\n\nct: 102\n',
    '/etc/pve/ha/rules.cfg':
      'node-affinity: here\n\tnodes n1\n\tresources ct:101,vm:777\n\nnode-affinity: there\n\tnodes gone\n\tresources ct:102\n',
  })
  assert.equal(read('ha'), {
    resources: { mail: { restarts: 2 }, chat: {} },
    placement: { here: { guests: ['mail'], nodes: { n1: 0 } } },
  })
  assert.equal(messages, [
    'the HA resource "777" is left unmanaged, because its guest is not in the lab',
    'the HA rule "there" is left unmanaged, because the node "gone" is not in the lab',
  ])
})

test('a backup job is imported without a retention that the lab rejects, and a bandwidth limit is taken', () => {
  const { read, messages } = importCluster({
    '/etc/pve/datacenter.cfg': 'bwlimit: default=51200,restore=10240\n',
    '/etc/pve/storage.cfg': 'dir: safe\n\tpath /safe\n\tcontent backup\n',
    '/etc/pve/jobs.cfg':
      'vzdump: night\n\tschedule 1:00\n\tstorage safe\n\tvmid 101\n\tprune-backups keep-daily=99999\n',
  })
  assert.equal(read('backups'), { storage: 'safe', at: '1:00', jobs: { daily: 'night' } })
  assert.equal(read('datacenter'), { bandwidth: 50 })
  assert.equal(messages, ['the backup job "night" keeps these settings, which are not in the lab: prune-backups'])
})

test.run()
