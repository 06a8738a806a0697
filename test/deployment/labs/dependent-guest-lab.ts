/** Changes to the guest lab that make its guests depend on a DHCP reservation, or give them a file. */

export const formatDhcpGuest = (vmid: number, end: number, create = '') => `type: lxc
vmid: ${vmid}
node: pve1
addresses: { public: { dhcp: true, address: 192.0.2.${end}, mac: 'BC:24:11:00:01:${vmid - 100}' } }
create: { ${create} }
`

/** pve2 reserves 192.0.2.`end` for wiki. */
export const dhcpFiles = (end: number) => ({
  'guests/wiki.yaml': formatDhcpGuest(110, end),
  'services/hosts.yaml': null,
  'services/dnsmasq.yaml':
    'network: public\nupstream: [192.0.2.1]\nservers: { pve2: { ranges: [192.0.2.200-192.0.2.220] } }\n',
})

/** A custom item with one file, by default on wiki. */
export const appFiles = (path: string, line: string, item: object = {}) => ({
  [`files/all${path}`]: `${line}\n`,
  'services/custom.yaml': JSON.stringify({
    app: { title: 'An application', hosts: ['wiki'], layer: 'monitoring', files: [path], ...item },
  }),
})
