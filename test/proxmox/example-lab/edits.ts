/** The edits that fit lab/ onto two cores, and that add a web site to it. */
import type { LabEdit } from '../../rehearsal/edited-lab.ts'
import { tinyVm } from '../harness/tiny-vm.ts'
import { webServerService } from '../harness/web-server.ts'

export const baseDn = 'dc=example,dc=lab'
export const siteAddress = '10.0.1.60'
const siteMac = 'bc:24:11:00:00:60'

export const guests = {
  dns1: { node: 'pve1', vmid: 101 },
  dns2: { node: 'pve2', vmid: 102 },
  front1: { node: 'pve1', vmid: 103 },
  front2: { node: 'pve3', vmid: 104 },
  monitor1: { node: 'pve2', vmid: 105 },
  ldap1: { node: 'pve2', vmid: 107 },
  site: { node: 'pve3', vmid: 130 },
} as const

export const desktops = [
  { name: 'vdi1', node: 'pve2', vmid: 121, address: '10.0.1.21', owner: 'anna' },
  { name: 'vdi2', node: 'pve3', vmid: 122, address: '10.0.1.22', owner: 'ben' },
] as const

const create = 'create: { storage: local-zfs, disk: 2GiB }'

const remove = (folder: string, names: readonly string[]) =>
  names.map((name): LabEdit => [`${folder}/${name}.yaml`, null, null])

const access = desktops.map(({ vmid, owner }) => ({
  path: `/vms/${vmid}`,
  users: [`${owner}@people`],
  roles: ['PVEVMUser'],
}))

export const cutDown: readonly LabEdit[] = [
  // Ten hosts share the two cores, and most of them change at the same time.
  ['lab.yaml', 'format: 1\n', 'timeoutFactor: 2\nformat: 1\n'],
  ...remove('services', ['etcd', 'k3s', 'zerotier']),
  ...remove('guests', ['kube1', 'kube2', 'kube3', 'ldap2', 'monitor2', 'vdi1', 'vdi2']),
  // Without the second LDAP server, the lab no longer meets them.
  ...remove('.', ['requirements', 'guest-defaults']),
  // The lab expects that its containers exist.
  ...Object.keys(guests)
    .filter((name) => name !== 'site')
    .map((name): LabEdit => [`guests/${name}.yaml`, 'type: lxc\n', `type: lxc\n${create}\n`]),
  ...desktops.map(({ name, node, vmid, address }): LabEdit => {
    const keys = { node, work: 'desktop', tags: ['desktops'], addresses: { services: address } }
    return [`guests/${name}.yaml`, null, tinyVm(vmid, { storage: 'local' }, keys)]
  }),
  ['services/proxmox.yaml', 'content: [iso,', 'content: [images, iso,'],
  ['services/proxmox.yaml', '10.0.1.55, 10.0.1.56', '10.0.1.55'],
  ['services/proxmox.yaml', '\nguests:', `\naccess: ${JSON.stringify(access)}\nguests:`],
  ['services/slapd.yaml', 'ldap1, ldap2', 'ldap1'],
  ['services/prometheus.yaml', '  etcd: { hosts: [kubernetes], port: 2381 }\n', ''],
  ['services/haproxy.yaml', ', monitor2: {}', ''],
  [
    'services/haproxy.yaml',
    '  kubernetes:\n    mode: tcp\n    listen: [{ network: services, address: ingress, port: 6443 }]\n    backend: kubernetes\n',
    '',
  ],
  [
    'services/haproxy.yaml',
    '  kubernetes:\n    mode: tcp\n    network: services\n    port: 6443\n    servers: { kube1: {}, kube2: {}, kube3: {} }\n',
    '',
  ],
]

const web = webServerService('site', siteAddress)
const site = `type: lxc
vmid: ${guests.site.vmid}
node: ${guests.site.node}
${create}
addresses:
  services: { dhcp: true, address: ${siteAddress}, mac: '${siteMac}' }
`

export const addSite: readonly LabEdit[] = [
  ['guests/site.yaml', null, site],
  [
    'services/dnsmasq.yaml',
    'reservations:\n',
    `reservations:\n  site: { mac: '${siteMac}', address: ${siteAddress} }\n`,
  ],
  ...Object.entries(web.files).map(([path, text]): LabEdit => [path, null, text]),
  ['services/custom.yaml', 'masquerade:\n', `${web.service}masquerade:\n`],
  ['services/haproxy.yaml', 'routes:\n', 'routes:\n      site.example.lab: site\n'],
  [
    'services/haproxy.yaml',
    'backends:\n',
    'backends:\n  site: { network: services, port: 3000, servers: { site: {} } }\n',
  ],
]
