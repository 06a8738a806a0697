/** The rules that are an error where the mistake is certain, and a warning where the lab may work. */
import { addGuest, patchService, patchWebGuest } from '../small-lab-patches.ts'
import type { Mistake } from './mistake.ts'
import { acmeWith, create, custom, customFile, dnsmasq, network, proxmox, storages, webhook } from './patches.ts'

const file = (path: string, text: string) => `${path}: ${JSON.stringify(`${text}\n`)}`
const runs = (command: string) => custom(`mine: { hosts: [nodes], packages: [htop], onChange: [{ run: ${command} }] }`)
const script = (text: string) => file('files/nodes/opt/job', text)
const upstream = (list: string) => dnsmasq(`network: lan, servers: { n1: {} }, upstream: [${list}]`)
const sysctl = (entry: string) => file('services/sysctl.yaml', `values:\n  nodes:\n    ${entry}`)
const vm = (keys: string) =>
  file(
    'guests/db.yaml',
    `type: vm\nvmid: 101\nnode: n1\naddresses: { lan: 10.9.0.21 }\ncreate: { image: local:import/a.qcow2, ${keys} }`,
  )
const defaults = 'guest-defaults.yaml: { vm: { create: { cores: 2 } } }'
const disk = (name: string) => `nodeDisks: { scsi1: { device: /dev/disk/by-id/${name} } }`
const ldap = (server: string) =>
  proxmox(
    `realms: { staff: { servers: [${server}], baseDn: dc=a, userAttribute: uid, bindDn: cn=reader, mode: ldap } }`,
  )
const plainToken = (host: string) => webhook(`url: 'http://${host}/lab', token: true`)
const twice = (content: string) =>
  storages(`aa: { dir: /srv/pve, content: [rootdir] }, bb: { dir: /srv/pve, content: [${content}] }`)
const timeService = 'hosts: [nodes]\nservers: [10.9.0.9]'

export const certaintyMistakes: readonly Mistake[] = [
  [
    'acceptable windows-line-endings',
    [...customFile('/opt/job'), script('#!/bin/sh\r\nid\r')],
    /the script cannot start/,
    script('#!/bin/sh\nid'),
  ],
  ['warning windows-line-endings', [...customFile('/opt/job'), script('#!/bin/sh\nprintf "a\r\n"')], /misread/],

  [
    'acceptable command-without-shell',
    [runs("[id, '&&', id]")],
    "run: [sh, -c, 'id && id']",
    runs("[sh, -c, 'id && id']"),
  ],
  ['acceptable command-without-shell', [runs("[date, '>', /run/stamp]")], /">" needs a shell/],
  ['acceptable command-without-shell', [runs('[cd, /opt]')], /"cd" needs a shell/],
  ['acceptable command-without-shell', [runs('/usr/bin/touch /run/stamp')], /the name of a program/],
  ['acceptable command-without-shell', [runs('[sh, -c, rm, -f, /run/stamp]')], /runs only "rm"/],
  ['warning command-without-shell', [runs("[cut, -d, '|', -f1, /etc/list]")], /"\|" needs a shell/],
  ['warning command-without-shell', [runs("['/opt/Media Server/start']")], /the name of a program/],
  ['warning command-without-shell', [runs('[sh, -c, id, my-script]')], /runs only "id"/],

  ['warning upstream-is-self', [upstream('10.9.0.1, 10.9.0.9')], 'DNS server', upstream('10.9.0.9')],
  ['warning name-not-public', [acmeWith('spare: { dns: cf, names: [a.lan] }')], /will refuse a\.lan/],

  ['acceptable notify-plain-token', [plainToken('ntfy.sh')], 'https://', webhook("url: 'https://ntfy.sh/lab'")],
  ['acceptable notify-plain-token', [plainToken('[2001:db8::7]')], /unencrypted/],
  ['warning notify-plain-token', [plainToken('192.168.5.7')], /unencrypted/],
  ['warning notify-plain-token', [plainToken('127.0.0.1')], /unencrypted/],
  ['acceptable password-in-clear', [ldap('203.0.113.7')], 'use ldaps', proxmox('realms: { staff: { mode: ldaps } }')],
  ['warning password-in-clear', [ldap('10.9.0.9')], /unencrypted/],
  [
    'acceptable secret-in-url',
    [webhook("url: 'https://push.example.org/message?token=abc'")],
    'secretUrl: true',
    webhook('url: null, secretUrl: true'),
  ],
  ['warning secret-in-url', [webhook("url: 'https://push.example.org/message?key=lab'")], /seems to contain/],

  ['acceptable storage-twice', [twice('rootdir')], 'keep only one', storages('bb: null')],
  ['warning storage-twice', [twice('images')], 'keep only one', storages('bb: null')],
  ['warning storage-twice', [twice('iso')], 'keep only one', storages('bb: null')],
  [
    'acceptable device-shared',
    [
      patchWebGuest('type: vm'),
      create(`image: local:import/a.qcow2, ${disk('ata-A')}`),
      addGuest('db', 1, 'n1', `create: { image: local:import/a.qcow2, ${disk('ata-A-part1')} }`),
    ],
    /two writers would corrupt/,
    create('nodeDisks: null'),
  ],
  [
    'acceptable guest-without-gateway',
    [network('lan', 'gateway: 10.9.0.20'), create('')],
    /inherits its own address/,
    patchWebGuest('addresses: { lan: { address: 10.9.0.20, gateway: 10.9.0.254 } }'),
  ],
  ['warning option-rejected', [create('existing: true, options: { tty: 7 }')], 'from 0 to 6'],

  [
    'acceptable value-retyped',
    [sysctl('vm.swappiness: 020')],
    'vm.swappiness: 16  if it is octal, or  vm.swappiness: 20',
    sysctl('vm.swappiness: 16'),
    sysctl('vm.swappiness: 20'),
  ],
  [
    'acceptable value-retyped',
    [vm('diskOptions: { serial: 0071 }')],
    "serial: '0071'  to use it as typed, or  serial: 71",
    vm("diskOptions: { serial: '0071' }"),
    vm('diskOptions: { serial: 71 }'),
  ],
  ['warning value-retyped', [vm('cloudInit: { ratio: 2.50 }')], /the host gets 2\.5$/],
  [
    'acceptable key-without-value',
    [defaults, vm('diskOptions: { ssd }')],
    'ssd: true',
    vm('diskOptions: { ssd: true }'),
  ],
  [
    'acceptable key-without-value',
    [defaults, vm('options: { cpulimit: 2,5 }')],
    'cpulimit: 2.5',
    vm('options: { cpulimit: 2.5 }'),
  ],
  ['acceptable key-without-value', [defaults, vm('coress: null')], 'did you mean "cores"', vm('cores: null')],
  ['warning key-without-value', [defaults, vm('order: ')], /is empty/],

  [
    'acceptable unexpected-file',
    [file('services/time.yml', timeService)],
    'rename it to services/time.yaml',
    ['services/time.yml: null', patchService('time', timeService.replace('\n', ', '))],
  ],
  ['warning unexpected-file', [file('services/time.off', timeService)], 'move it out'],
]
