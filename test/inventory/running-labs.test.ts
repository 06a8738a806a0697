import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { RunningHostFile } from '../../renderers/renderer.ts'
import { importFromFiles, rootOwnedFile, firstDeploymentChanges, type FilesByHost } from './import-from-files.ts'

const bridge = (ip: string, ports = 'eno1', more = '') =>
  rootOwnedFile(
    `auto lo\niface lo inet loopback\n\niface eno1 inet manual\n\nauto vmbr0\niface vmbr0 inet static\n\taddress ${ip}/24\n\tgateway 10.4.0.1\n\tbridge-ports ${ports}\n\tbridge-stp off\n\tbridge-fd 0\n${more}`,
  )
const nicConfig = (ip: string, more = '') =>
  rootOwnedFile(`auto eth0\niface eth0 inet static\n    address ${ip}/24\n    gateway 10.4.0.1\n${more}`)
const interfaces = '/etc/network/interfaces'
const keepalived = '/etc/keepalived/keepalived.conf'
const pair = (path: string, one: RunningHostFile, other: RunningHostFile): FilesByHost => ({
  a1: { [interfaces]: nicConfig('10.4.0.11'), [path]: one },
  a2: { [interfaces]: nicConfig('10.4.0.12'), [path]: other },
})
const vrrp = (name: string, id: number, priority: number, ip: string) =>
  `vrrp_instance ${name} {\n  state BACKUP\n  interface eth0\n  virtual_router_id ${id}\n  priority ${priority}\n  virtual_ipaddress {\n    ${ip}/24\n  }\n}\n`
const member = (name: string, id: number, address: string) =>
  `  node {\n    name: ${name}\n    nodeid: ${id}\n    quorum_votes: 1\n    ring0_addr: ${address}\n  }\n`
const cluster = (nodes: string, more = '  cluster_name: home\n') =>
  rootOwnedFile(
    `totem {\n${more}  config_version: 2\n  version: 2\n  secauth: on\n}\nnodelist {\n${nodes}}\nquorum {\n  provider: corosync_votequorum\n}\n`,
  )
const corosync = '/etc/pve/corosync.conf'
const vpn = (name: string, peer: string, ip: string, conf: string) => ({
  '/etc/tinc/home/tinc.conf': rootOwnedFile(`Name = ${name}\n${conf}ConnectTo = ${peer}\n`),
  '/etc/tinc/home/tinc-up': rootOwnedFile(`#!/bin/sh\nip addr add ${ip}/24 dev $INTERFACE\n`, '0755'),
})

interface Case {
  readonly title: string
  readonly files: FilesByHost
  readonly reached?: Readonly<Record<string, string>>
  readonly standing?: Parameters<typeof importFromFiles>[4]
  /** The expected contents of the lab's files, by path. */
  readonly says?: Readonly<Record<string, readonly (string | RegExp)[]>>
  readonly remarks?: readonly RegExp[]
}

const vlanAware = '\tbridge-vlan-aware yes\n\tbridge-vids 2-4094\n'
const trunk = (ip: string) =>
  rootOwnedFile(
    `auto lo\niface lo inet loopback\n\niface eno1 inet manual\n\nauto vmbr0\niface vmbr0 inet manual\n\tbridge-ports eno1\n${vlanAware}\nauto vmbr0.4\niface vmbr0.4 inet static\n\taddress ${ip}/24\n\tgateway 10.4.0.1\n`,
  )

const cases: readonly Case[] = [
  {
    title: 'a bridge that is VLAN-aware on every node becomes "vlanAware", and keeps its other lines',
    files: {
      a1: { [interfaces]: bridge('10.4.0.11', 'eno1', vlanAware) },
      a2: { [interfaces]: bridge('10.4.0.12', 'eno1', `${vlanAware}\tbridge-mcsnoop 0\n`) },
    },
    says: { 'services/interfaces.yaml': ['vlanAware: [vmbr0]', 'vmbr0: [bridge-mcsnoop 0]', /^(?![^]*(?:a1|vids))/] },
  },
  {
    title: 'a VLAN-aware bridge without an address becomes "vlanAware", with its port under "options"',
    files: { a1: { [interfaces]: trunk('10.4.0.11') }, a2: { [interfaces]: trunk('10.4.0.12') } },
    says: {
      'services/interfaces.yaml': ['vlanAware: [vmbr0]', 'vmbr0: [bridge-ports eno1]'],
      'nodes/a1.yaml': ['port: vmbr0.4'],
    },
  },
  {
    title: 'a bridge that is VLAN-aware on only one node keeps its lines there',
    files: { a1: { [interfaces]: bridge('10.4.0.11', 'eno1', vlanAware) }, a2: { [interfaces]: bridge('10.4.0.12') } },
    says: { 'services/interfaces.yaml': ['bridge-vlan-aware yes', /^(?![^]*vlanAware)/] },
  },
  {
    title: 'one subnet on differently named NICs becomes one network',
    files: {
      a1: { [interfaces]: bridge('10.4.0.11', 'eno1', 'auto eno2\niface eno2 inet static\n\taddress 10.4.9.11/24\n') },
      a2: { [interfaces]: bridge('10.4.0.12', 'eno1', 'auto ens5\niface ens5 inet static\n\taddress 10.4.9.12/24\n') },
    },
    says: { 'networks.yaml': ['subnets: [10.4.0.0/24]', 'subnets: [10.4.9.0/24]'], 'nodes/a2.yaml': ['port: ens5'] },
  },
  {
    title: 'a /32 address with a gateway outside its subnet, as on rented servers',
    files: {
      a1: {
        [interfaces]: rootOwnedFile(
          'auto eth0\niface eth0 inet static\n address 10.4.0.11\n netmask 255.255.255.255\n gateway 10.4.0.1\n',
        ),
      },
    },
    says: { 'nodes/a1.yaml': ['address: 10.4.0.11/32', 'gateway: 10.4.0.1'] },
  },
  {
    title: 'a DHCP interface gets the address at which the host was reached',
    files: { a1: { [interfaces]: rootOwnedFile('auto eth0\niface eth0 inet dhcp\n') } },
    reached: { a1: '10.4.0.11' },
    says: {
      'nodes/a1.yaml': ['address: 10.4.0.11/32', 'dhcp: true'],
      'as-found/a1/etc/network/interfaces': [/^no /],
    },
    remarks: [/was reached at 10\.4\.0\.11/],
  },
  {
    title: 'files included with "source" are read',
    files: {
      a1: {
        [interfaces]: rootOwnedFile('source interfaces.d/*\n'),
        '/etc/network/interfaces.d/50-cloud-init': nicConfig('10.4.0.11'),
      },
    },
    says: { 'nodes/a1.yaml': ['address: 10.4.0.11', 'gateway: 10.4.0.1'] },
  },
  {
    title: 'an alias becomes a second address, and a second gateway becomes an interface option',
    files: {
      a1: {
        [interfaces]: nicConfig(
          '10.4.0.11',
          'auto eth0:1\niface eth0:1 inet static\n address 10.4.0.21/24\nauto eth1\niface eth1 inet static\n address 10.4.9.11/24\n gateway 10.4.9.1\n',
        ),
      },
    },
    says: {
      'nodes/a1.yaml': ['address: [10.4.0.11, 10.4.0.21]'],
      'services/interfaces.yaml': ['eth1: [gateway 10.4.9.1]'],
    },
  },
  {
    title: 'a bridge with two ports keeps its address',
    files: { a1: { [interfaces]: bridge('10.4.0.11', 'eno1 eno2') } },
    says: {
      'nodes/a1.yaml': ['address: 10.4.0.11'],
      'services/interfaces.yaml': ['vmbr0: [bridge-ports eno1 eno2]'],
    },
  },
  {
    title: 'bonds, VLAN awareness and NAT rules become interface options',
    files: {
      a1: {
        [interfaces]: rootOwnedFile(
          [
            'allow-hotplug eno1 eno2',
            'auto bond0',
            'iface bond0 inet manual',
            '  slaves eno1 eno2',
            '  bond_mode 802.3ad',
            'auto vmbr0',
            'iface vmbr0 inet static',
            '  address 10.4.0.11 # mine',
            '  netmask 255.255.255.0',
            '  broadcast 10.4.0.255',
            '  gateway 10.4.0.1',
            '  bridge_ports bond0',
            '  bridge_stp off',
            '  bridge-vlan-aware yes',
            'auto vmbr9',
            'iface vmbr9 inet static',
            '  address 10.9.0.1/24',
            '  bridge-ports none',
            '  up iptables -t nat -A POSTROUTING -s 10.9.0.0/24 -o vmbr0 -j MASQUERADE',
            '',
          ].join('\n'),
        ),
      },
    },
    says: {
      'services/interfaces.yaml': [
        'bond0: [bond-mode 802.3ad, bond-slaves eno1 eno2]',
        'vmbr0: [bridge-vlan-aware yes]',
        /vmbr9:[^]*post-up iptables/,
      ],
      'as-found/a1/etc/network/interfaces': [/^no /],
    },
  },
  {
    title: 'guests behind NAT are on a bridge without a port',
    files: {
      a1: {
        [interfaces]: bridge(
          '10.4.0.11',
          'eno1',
          'auto vmbr9\niface vmbr9 inet static\n\taddress 10.9.0.1/24\n\tbridge-ports none\n\tbridge-stp off\n\tbridge-fd 0\n',
        ),
        '/etc/pve/nodes/a1/lxc/101.conf': rootOwnedFile(
          'hostname: web\nnet0: name=eth0,bridge=vmbr9,ip=10.9.0.7/24,gw=10.9.0.1\n',
        ),
      },
    },
    remarks: [/"web" \(101\) .*without "create".* root disk/],
    says: {
      'networks.yaml': ['bridge: vmbr9'],
      'nodes/a1.yaml': ['port: vmbr9'],
      'guests/web.yaml': ['address: 10.9.0.7'],
      'services/interfaces.yaml': [/^(?![^]*options)/],
    },
  },
  {
    title: 'a line that may contain a secret is not imported',
    files: { a1: { [interfaces]: nicConfig('10.4.0.11', '    wpa-psk hunter22hunter22\n') } },
    remarks: [/^an option of eth0 .* may contain a secret; the file is left unmanaged$/],
    says: { 'services/interfaces.yaml': [/^(?![^]*hunter22)/], 'as-found/a1/etc/network/interfaces': [/^$/] },
  },
  {
    title: 'virtual IPs are named after their VRRP instances',
    files: pair(
      keepalived,
      rootOwnedFile(vrrp('VI_1', 51, 101, '10.4.0.53') + vrrp('VI_2', 52, 101, '10.4.0.80')),
      rootOwnedFile(vrrp('VI_1', 51, 102, '10.4.0.53') + vrrp('VI_2', 52, 102, '10.4.0.80')),
    ),
    says: { 'networks.yaml': ['vi-1: 10.4.0.53', 'vi-2: 10.4.0.80'], 'services/keepalived.yaml': ['a2: 102'] },
  },
  {
    title: 'equal VRRP priorities are imported unchanged',
    files: pair(
      keepalived,
      rootOwnedFile(vrrp('dns', 51, 100, '10.4.0.53')),
      rootOwnedFile(vrrp('dns', 51, 100, '10.4.0.53')),
    ),
    says: { 'services/keepalived.yaml': ['a1: 100', 'a2: 100'] },
  },
  {
    title: 'a hand-written keepalived.conf becomes managed, and keeps its mode',
    files: pair(
      keepalived,
      rootOwnedFile(
        `global_defs {\n  script_user root\n  enable_script_security\n}\nvrrp_script web {\n  script "/usr/bin/pgrep nginx"\n}\n${vrrp('VI_1', 51, 101, '10.4.0.53').replace('BACKUP', 'MASTER # first').replace('  virtual_ip', '  track_script {\n    web\n  }\n  authentication {\n    auth_type PASS\n    auth_pass hunter22\n  }\n  virtual_ip')}`,
      ),
      rootOwnedFile(
        vrrp('VI_1', 51, 100, '10.4.0.53').replace(
          '  virtual_ip',
          '  authentication {\n    auth_type PASS\n    auth_pass hunter22\n  }\n  virtual_ip',
        ),
      ),
    ),
    says: {
      'services/keepalived.yaml': [
        /^additions: false\noptions:\n {2}a1: \[.*vrrp_script web/m,
        'instance: VI_1',
        /password: true[^]*a1: \[state MASTER, 'track_script \{', web, '\}'\]/,
      ],
      'as-found/a1/etc/keepalived/keepalived.conf': [/^no /],
      'as-found/access.txt': [/^0644 root:root a1\/etc\/keepalived\/keepalived\.conf$/m],
    },
  },
  {
    title: 'a /32 virtual IP, excluded virtual IPs, and a NIC that another program configured',
    files: {
      a1: {
        [keepalived]: rootOwnedFile(
          vrrp('web', 51, 100, '10.4.7.53/32 dev eth1')
            .replace('eth0', 'eth1')
            .replace('eth1/24', 'eth1')
            .replace(
              'virtual_ipaddress',
              'unicast_src_ip 10.4.7.11\n  virtual_ipaddress_excluded {\n    10.4.7.54/32\n  }\n  virtual_ipaddress',
            ),
        ),
      },
    },
    reached: { a1: '10.4.0.11' },
    standing: {
      a1: [
        { interface: 'eth0', address: '10.4.0.11/24' },
        { interface: 'eth1', address: '10.4.7.11/24' },
      ],
    },
    says: {
      'services/keepalived.yaml': ['prefix: 32', "'virtual_ipaddress_excluded {', 10.4.7.54/32"],
      'networks.yaml': ['web: [10.4.7.53, 10.4.7.54]'],
      'nodes/a1.yaml': ['address: 10.4.0.11', 'address: 10.4.7.11'],
      'as-found/a1/etc/keepalived/keepalived.conf': [/^no /],
    },
  },
  {
    title: 'a vrrp_script after a vrrp_instance is reported, and the file is kept as found',
    files: {
      a1: {
        [interfaces]: nicConfig('10.4.0.11'),
        [keepalived]: rootOwnedFile(
          `${vrrp('web', 51, 100, '10.4.0.53')}vrrp_script up {\n  script "/usr/bin/true"\n}\n`,
        ),
      },
    },
    says: { 'as-found/a1/etc/keepalived/keepalived.conf': ['vrrp_script up'] },
    remarks: [/"vrrp_script up" .*after a vrrp_instance/],
  },
  {
    title: 'VRRP instances with the same name but different addresses stay separate',
    files: pair(
      keepalived,
      rootOwnedFile(vrrp('VI_1', 51, 101, '10.4.0.53')),
      rootOwnedFile(vrrp('VI_1', 52, 102, '10.4.0.80')),
    ),
    says: { 'services/keepalived.yaml': [/^ {2}vi_1:$/m, /^ {2}vi_1-2:$/m] },
  },
  {
    title: 'corosync nodes are matched to hosts by address, not by name',
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11'),
        [corosync]: cluster(member('A1', 2, '10.4.0.11') + member('A2', 1, '10.4.0.12')),
      },
      a2: {
        [interfaces]: bridge('10.4.0.12'),
        [corosync]: cluster(member('A1', 2, '10.4.0.11') + member('A2', 1, '10.4.0.12')),
      },
    },
    says: { 'nodes/a1.yaml': ['id: 2'], 'nodes/a2.yaml': ['id: 1'], 'services/corosync.yaml': ['links: [public]'] },
  },
  {
    title: "a host name in a ring address is resolved with the host's /etc/hosts",
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11'),
        [corosync]: {
          mode: '0640',
          owner: 'root:www-data',
          text: `logging {\n  debug: off\n  to_syslog: yes\n}\n${cluster(member('a1', 1, 'a1-ring'), '  cluster_name: home\n  ip_version: ipv4-6\n  link_mode: passive\n').text.replace('config_version: 2', 'config_version: 5')}`,
        },
        '/etc/hosts': rootOwnedFile('127.0.0.1 localhost\n10.4.0.11 a1.home a1-ring # the ring\n'),
      },
    },
    says: {
      'services/corosync.yaml': [/cluster: home[^]*- network: public\n +names:\n +a1: a1-ring/],
      'as-found/a1/etc/pve/corosync.conf': [/^no /],
    },
  },
  {
    title: 'a cluster that pvecm of Proxmox VE 9.1 created',
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11'),
        [corosync]: {
          mode: '0640',
          owner: 'root:www-data',
          text: `logging {\n  debug: off\n  to_syslog: yes\n}\n\nnodelist {\n${member('a1', 1, '10.4.0.11')}}\n\nquorum {\n  provider: corosync_votequorum\n}\n\ntotem {\n  cluster_name: home\n  config_version: 5\n  interface {\n    linknumber: 0\n  }\n  ip_version: ipv4-6\n  link_mode: passive\n  secauth: on\n  token_coefficient: 125\n  version: 2\n}\n\n`,
        },
      },
    },
    says: { 'services/corosync.yaml': ['tokenCoefficient: 125'] },
  },
  ...['wait_for_all: 1', 'two_node: 1\n  wait_for_all: 0'].map((lines) => ({
    title: `a quorum section that a lab cannot express is reported: ${JSON.stringify(lines)}`,
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11'),
        [corosync]: rootOwnedFile(
          cluster(member('a1', 1, '10.4.0.11') + member('a2', 2, '10.4.0.12')).text.replace(
            'provider:',
            `${lines}\n  provider:`,
          ),
        ),
      },
      a2: { [interfaces]: bridge('10.4.0.12') },
    },
    remarks: [/corosync setting "quorum\.wait_for_all"/],
  })),
  {
    title: 'the rings of a corosync 2 cluster become links',
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11'),
        [corosync]: cluster(
          member('a1', 1, '10.4.0.11'),
          '  cluster_name: home\n  interface {\n    bindnetaddr: 10.4.0.0\n    ringnumber: 0\n    knet_link_priority: 5\n  }\n',
        ),
      },
    },
    says: { 'services/corosync.yaml': [/network: public[^]*priority: 5/] },
  },
  {
    title: 'corosync.conf becomes managed despite ring settings that corosync 3 ignores',
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11'),
        [corosync]: {
          mode: '0640',
          owner: 'root:www-data',
          text: `logging {\n  debug: off\n  to_syslog: yes\n}\n${cluster(member('a1', 1, '10.4.0.11'), '  cluster_name: home\n  ip_version: ipv4-6\n  link_mode: passive\n  interface {\n    bindnetaddr: 10.4.0.0\n    ringnumber: 0\n  }\n').text.replace('config_version: 2', 'config_version: 5')}`,
        },
      },
    },
    says: { 'services/corosync.yaml': ['links: [public]'], 'as-found/a1/etc/pve/corosync.conf': [/^no /] },
  },
  {
    title: 'the settings of "ringnumber: 1" apply to link 0, as in corosync 3',
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11', 'eno1', 'auto eno2\niface eno2 inet static\n\taddress 10.4.9.11/24\n'),
        [corosync]: cluster(
          member('a1', 1, '10.4.0.11\n    ring1_addr: 10.4.9.11'),
          '  cluster_name: home\n  interface {\n    ringnumber: 1\n    knet_link_priority: 5\n  }\n',
        ),
      },
    },
    says: { 'services/corosync.yaml': [/network: public\n +priority: 5\n +- eno2/] },
  },
  {
    title: 'knet ping settings that all links share are imported, however short',
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11'),
        [corosync]: cluster(
          member('a1', 1, '10.4.0.11'),
          '  cluster_name: home\n  interface {\n    linknumber: 0\n    knet_ping_interval: 200\n    knet_ping_timeout: 400\n  }\n',
        ),
      },
    },
    says: { 'services/corosync.yaml': ['pingInterval: 200', 'pingTimeout: 400'] },
  },
  {
    title: 'knet ping settings on only one of two links are reported instead of imported',
    files: {
      a1: {
        [interfaces]: bridge('10.4.0.11', 'eno1', 'auto eno2\niface eno2 inet static\n\taddress 10.4.9.11/24\n'),
        [corosync]: cluster(
          member('a1', 1, '10.4.0.11\n    ring1_addr: 10.4.9.11'),
          '  cluster_name: home\n  interface {\n    linknumber: 1\n    knet_ping_interval: 200\n  }\n',
        ),
      },
    },
    says: { 'services/corosync.yaml': [/^(?![^]*ping)/] },
    remarks: [/not support .*"totem\.interface\.knet_ping_interval"/],
  },
  {
    title: 'a cluster without a name is reported instead of imported',
    files: { a1: { [interfaces]: bridge('10.4.0.11'), [corosync]: cluster(member('a1', 1, '10.4.0.11'), '') } },
    remarks: [/no cluster_name/],
  },
  {
    title: 'dnsmasq that also listens on lo, with several forms of reservation and an upstream on another port',
    files: {
      a1: {
        [interfaces]: nicConfig('10.4.0.11'),
        '/etc/dnsmasq.d/port.conf': rootOwnedFile('port=53\n'),
        '/etc/dnsmasq.conf': rootOwnedFile(
          'interface=lo\ninterface=eth0\nserver=127.0.0.1#5335\ndhcp-range=10.4.0.100,10.4.0.150,12h\ndhcp-host=02:00:00:00:00:01,10.4.0.20,infinite\ndhcp-host=02:00:00:00:00:02,10.4.0.21,Printer,45m\n',
        ),
      },
    },
    says: {
      'services/dnsmasq.yaml': [
        'upstream: [127.0.0.1#5335]',
        'at-10-4-0-20:',
        'printer:',
        'ranges: [10.4.0.100-10.4.0.150]',
      ],
    },
  },
  {
    title: 'a hand-written dnsmasq.conf becomes managed, with the same lines',
    files: {
      a1: {
        [interfaces]: nicConfig('10.4.0.11'),
        '/etc/dnsmasq.conf': rootOwnedFile(
          '# at home\ndomain=home\ninterface=lo\ninterface=eth0\nserver=10.4.0.5\nserver=10.4.0.6#5335\nno-resolv\ndhcp-host=02:00:00:00:00:02,tv,10.4.0.21\ndhcp-host=02:00:00:00:00:01,nas,10.4.0.20\ndhcp-host=02:00:00:00:00:03,10.4.0.22,infinite\ndhcp-range=10.4.0.100,10.4.0.150,6h\ndhcp-option = 6,10.4.0.5 # not us\n',
        ),
      },
    },
    says: {
      'services/dnsmasq.yaml': [
        'additions: false',
        'upstream: [10.4.0.5, 10.4.0.6#5335]',
        'lease: 6h',
        'ranges: [10.4.0.100-10.4.0.150]',
        /nas:[^]*address: 10\.4\.0\.20[^]*tv:/,
        /options:[^]*domain=home[^]*interface=lo[^]*dhcp-host=02:00:00:00:00:03,10\.4\.0\.22,infinite[^]*dhcp-option=6,10\.4\.0\.5/,
      ],
      'as-found/a1/etc/dnsmasq.conf': ['no as-found/a1/etc/dnsmasq.conf'],
    },
  },
  {
    title: 'dnsmasq.conf is kept as found if it differs between the servers',
    files: pair(
      '/etc/dnsmasq.conf',
      rootOwnedFile('interface=eth0\ncache-size=500\n'),
      rootOwnedFile('interface=eth0\n'),
    ),
    says: { 'as-found/a1/etc/dnsmasq.conf': ['cache-size=500'] },
    remarks: [/"cache-size"/],
  },
  {
    title: 'DHCP options and DNS records become options, except for those in dnsmasq.d',
    files: {
      a1: {
        [interfaces]: nicConfig('10.4.0.11'),
        '/etc/dnsmasq.conf': rootOwnedFile(
          'interface=eth0\nno-negcache\naddress=/wiki.home/10.4.0.60\ndhcp-option = option:ntp-server,10.4.0.5 # the router\n',
        ),
        '/etc/dnsmasq.d/more.conf': rootOwnedFile('cache-size=500\n'),
      },
    },
    says: {
      'services/dnsmasq.yaml': [
        /options:[^]*no-negcache[^]*address=\/wiki\.home\/10\.4\.0\.60[^]*dhcp-option=option:ntp-server,10\.4\.0\.5/,
        /^(?![^]*cache-size)/,
      ],
    },
    remarks: [/"cache-size"/],
  },
  {
    title: 'settings that are only in dnsmasq.d are not duplicated in dnsmasq.conf',
    files: {
      a1: {
        [interfaces]: nicConfig('10.4.0.11'),
        '/etc/dnsmasq.d/home.conf': rootOwnedFile('port=53\ninterface=eth0\n'),
      },
    },
    says: { 'as-found/a1/etc/dnsmasq.conf': [/^$/] },
  },
  {
    title: 'tinc.conf with CRLF',
    files: {
      a1: { [interfaces]: nicConfig('10.4.0.11'), ...vpn('a1', 'a2', '10.8.0.1', 'Mode = switch\r\nPort = 777\r\n') },
      a2: { [interfaces]: nicConfig('10.4.0.12'), ...vpn('a2', 'a1', '10.8.0.2', 'Mode = switch\r\nPort = 777\r\n') },
    },
    says: { 'services/tinc.yaml': ['port: 777'] },
  },
  {
    title: 'a tinc VPN in router mode, with custom names and an external peer, becomes managed',
    files: {
      a1: {
        [interfaces]: nicConfig('10.4.0.11'),
        '/etc/tinc/home/tinc.conf': rootOwnedFile('Name = one\nInterface = tun0\nConnectTo = one\nConnectTo = roof\n'),
        '/etc/tinc/home/tinc-up': rootOwnedFile(
          '#!/bin/bash\nifconfig $INTERFACE 10.8.0.1 netmask 255.255.255.0\n',
          '0755',
        ),
        '/etc/tinc/home/tinc-down': rootOwnedFile('#!/bin/sh\nifconfig $INTERFACE down\n', '0755'),
        '/etc/tinc/home/hosts/roof': rootOwnedFile('Address = roof.example.net\nSubnet = 10.8.0.9\n'),
      },
    },
    says: {
      'services/tinc.yaml': ['mode: router', 'additions: false', /name: one\n +connect: \[roof\]/],
      'networks.yaml': ['interface: tun0'],
      'as-found/a1/etc/tinc/home/tinc.conf': [/^no /],
      'as-found/a1/etc/tinc/home/tinc-up': [/^no /],
      'as-found/a1/etc/tinc/home/tinc-down': [/^no /],
      'as-found/a1/etc/tinc/home/hosts/roof': [/^no /],
    },
  },
  {
    title: 'a tinc VPN in hub mode is reported instead of imported',
    files: { a1: { [interfaces]: nicConfig('10.4.0.11'), ...vpn('a1', 'a2', '10.8.0.1', 'Mode = hub\n') } },
    remarks: [/the VPN "home" .*hub mode/],
  },
]

for (const { title, files, reached = {}, standing, says = {}, remarks = [] } of cases) {
  test(`${title}: the lab passes check, and its first deployment changes nothing`, () => {
    const found = importFromFiles(files, 'proxmox', reached, [], standing)
    assert.equal(firstDeploymentChanges(found, files), [])
    assert.equal(
      found.definition.problems.filter(({ severity }) => severity === 'error'),
      [],
    )
    for (const [path, texts] of Object.entries(says)) {
      const text = found.sources.find((source) => source.path === path)?.text
      for (const one of texts) assert.match(text ?? `no ${path}`, one)
    }
    for (const one of remarks)
      assert.ok(
        found.remarks.some(({ message }) => one.test(message)),
        String(one),
      )
    if (remarks.length === 0) assert.equal(found.remarks, [])
  })
}

test('on a host without ifupdown2, the interfaces file is kept as found and no package is needed', () => {
  const files = { a1: { [interfaces]: nicConfig('10.4.0.11') } }
  const packages = (missing: readonly string[]) => {
    const { rendering } = importFromFiles(files, 'debian', {}, missing)
    return rendering.hosts['a1']?.parts.flatMap(({ needs }) => Object.keys(needs.packages))
  }
  assert.equal([packages([]), packages(['/usr/share/ifupdown2/ifupdown2'])], [['ifupdown2'], []])
})

test('firstDeploymentChanges reports a file that the first deployment would change', () => {
  const files = cases[0]!.files
  const found = importFromFiles(files)
  const others = { ...files, a1: { [interfaces]: rootOwnedFile('auto lo\n') } }
  assert.equal(firstDeploymentChanges(found, others), [`a1${interfaces} changes`])
})

test.run()
