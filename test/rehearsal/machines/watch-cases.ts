/** Edits to the demo's lab: every service whose watch a reload check can shorten, and guests that change in a batch. */
import type { LabEdit } from '../edited-lab.ts'

export const webGuests = ['web1', 'web2', 'web3']
export const webPages = ['a', 'b', 'c'].map((name) => `/etc/web/${name}.html`)

const file = (path: string, value: object): LabEdit => [path, null, JSON.stringify(value)]
const webUnit = `[Service]
ExecStart=/usr/bin/socat -U tcp-listen:8080,fork,reuseaddr 'exec:cat ${webPages.join(' ')}'
[Install]
WantedBy=multi-user.target
`
const webItem = {
  title: 'A server',
  hosts: ['web'],
  layer: 'monitoring',
  minimum: 0,
  packages: { socat: '/usr/bin/socat' },
  files: [...webPages, '/etc/systemd/system/web.service'],
  onChange: [{ run: ['systemctl', 'daemon-reload'] }, { unit: 'web.service', do: 'restart' }],
  probe: [{ title: 'it answers', run: ['socat', '-u', 'tcp:127.0.0.1:8080', '-'] }],
}
const hosts = ['pve1', 'pve2']

export const watchedServices: readonly LabEdit[] = [
  ...webGuests.map((name, index) =>
    file(`guests/${name}.yaml`, {
      type: 'lxc',
      vmid: 161 + index,
      node: `pve${index + 1}`,
      tags: ['web'],
      addresses: { services: `10.0.1.6${index + 1}` },
    }),
  ),
  ...webPages.map((path): LabEdit => [`files/web${path}`, null, `old ${path}\n`]),
  ['files/web/etc/systemd/system/web.service', null, webUnit],
  ['services/custom.yaml', 'masquerade:', `web: ${JSON.stringify(webItem)}\nmasquerade:`],
  file('services/prometheus.yaml', { network: 'services', servers: hosts, exporters: ['pve1'], interval: 30 }),
  file('services/haproxy.yaml', {
    hosts,
    frontends: { ssh: { mode: 'tcp', listen: [{ network: 'services', port: 2201 }], backend: 'ssh' } },
    backends: { ssh: { mode: 'tcp', network: 'services', port: 22, servers: { pve3: {} } } },
  }),
]

export const zerotierId = '8056c2e21c84a027'
export const zerotier = file('services/zerotier.yaml', {
  id: zerotierId,
  subnets: ['10.147.17.0/24'],
  hosts,
  users: { anna: ['87c29dbef6'] },
  access: { web: { users: ['anna'], network: 'services', hosts: ['web1'], tcp: [8080] } },
})

type Reload = readonly [unit: string, host: string, edit: LabEdit]

/** Each edit changes only records, and reloads the unit on `host` first. */
export const recordChanges: readonly Reload[] = [
  ['zerotier-one', 'pve1', ['services/zerotier.yaml', '"web1"', '"web1","web2"']],
  [
    'dnsmasq',
    'dns1',
    ['guests/other.yaml', null, 'type: vm\nvmid: 170\nnode: pve1\nos: other\naddresses: { services: 10.0.1.70 }\n'],
  ],
  ['dnsmasq', 'dns1', ['services/dnsmasq.yaml', '00:00:15', '00:00:16']],
  ['prometheus', 'pve1', ['services/prometheus.yaml', '{', '{"targets":{"web":{"hosts":["web1"],"port":8080}},']],
]

/** Each edit changes a setting, and reloads the unit on a canary, and then on `host`. */
export const reloads: readonly Reload[] = [
  ['prometheus', 'pve2', ['services/prometheus.yaml', ':30', ':40']],
  ['haproxy', 'pve2', ['services/haproxy.yaml', '"pve3":{}', '"pve3":{},"web1":{}']],
]

/** dnsmasq runs the script when it reads its configuration. The commit also changes a record. */
export const deadlySetting: readonly LabEdit[] = [
  ['services/dnsmasq.yaml', 'lease:', 'options: [conf-script=/usr/local/bin/kill-later]\nlease:'],
  ['services/dnsmasq.yaml', 'vdi1:', 'vdi2:'],
]

export const newPages = webPages.map((path): LabEdit => [`files/web${path}`, 'old', 'new'])
