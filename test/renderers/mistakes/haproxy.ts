import { certified, front } from './labs.ts'
import type { Mistake } from './mistake.ts'
import {
  backend,
  dnsWith,
  frontend,
  haproxy,
  k3sWithAgent,
  labKeys,
  listen,
  names,
  node,
  proxy,
  tlsProxy,
} from './patches.ts'

const spare = (keys: string) => haproxy(`backends: { wiki: { servers: { spare: { ${keys} } } } }`)
const wiki = (keys: string) => haproxy(`backends: { wiki: { ${keys} } }`)
const web = (keys: string) => haproxy(`frontends: { web: { ${keys} } }`)
const moved = (keys: string) => haproxy(`frontends: { moved: { ${keys} } }`)
const webListen = (keys: string) => web(`listen: [{ ${keys} }]`)
const server = (keys: string) => backend(`servers: { n1: { ${keys} } }`)

export const haproxyMistakes: readonly Mistake[] = [
  [
    'warning backend-needs-tls',
    [...proxy, backend('port: 8006')],
    'tls: { verify: false }',
    backend('tls: { verify: false }'),
    [backend('mode: tcp'), frontend('mode: tcp')],
  ],
  [
    'error backend-tls-without-name',
    [...proxy, backend('tls: {}')],
    'add "name:"',
    backend('tls: { name: a.example.org }'),
  ],
  ['warning backend-unused', [front, web('routes: null')], /uses the backend "files"/],
  [
    'warning backend-unused',
    [...proxy, haproxy('backends: { old: { network: lan, port: 81, servers: { n1: {} } } }')],
    'remove it',
    haproxy('backends: { old: null }'),
    haproxy('frontends: { www: { routes: { a.example.org: old } } }'),
  ],
  [
    'error challenge-port-taken',
    [certified, web('listen: [{ network: lan, port: 80, certificate: wiki }]')],
    /needs port 80/,
  ],
  [
    'error instance-without-address',
    [front, node('edge2', 'addresses: { apps: null }')],
    /edge2 .* "apps" but has no address/,
  ],
  ['error leads-nowhere', [front, moved('redirect: null')], /"moved" has no backend/],
  [
    'error leads-nowhere',
    [front, moved('listen: [{ network: apps, address: router, port: 81, certificate: front }]')],
    /"moved" has no backend/,
  ],
  ['error modes-differ', [front, web('backend: imap')], /http mode, .* "imap" uses tcp mode/],
  ['error needs-http', [front, haproxy('frontends: { imap: { redirect: https } }')], /"redirect" has no effect/],
  [
    'error needs-http',
    [...proxy, frontend('mode: tcp, routes: { a.example.org: app }'), haproxy('backends: { app: { mode: tcp } }')],
    'here and in its backends',
    [frontend('mode: null'), haproxy('backends: { app: { mode: null } }')],
    frontend('routes: null'),
  ],
  [
    'error no-virtual-address',
    [front, webListen('network: lan, address: router, port: 8080')],
    /"lan" has no virtual router address/,
  ],
  ['error port-in-use', [front, webListen('network: lan, port: 22')], /sshd.* port 22 .*every host/],
  [
    'error port-in-use',
    [front, labKeys('platform: proxmox'), webListen('network: apps, address: ingress, port: 8006')],
    /pveproxy .* port 8006 .*edge2/,
  ],
  [
    'acceptable port-in-use',
    [...proxy, k3sWithAgent, listen('port: 6443')],
    'other hosts',
    listen('port: 8443'),
    haproxy('hosts: [n2]'),
  ],
  ['acceptable port-in-use', [...proxy, dnsWith('10.9.0.9'), listen('port: 53')], 'another port', listen('port: 54')],
  [
    'error port-taken',
    [front, moved('listen: [{ network: apps, address: router, port: 143 }]')],
    /"imap" already listens on 10\.7\.0\.1:143|"moved" already listens/,
  ],
  ['error port-taken', [front, haproxy('metrics: { port: 8080 }')], /"web" already listens on 192\.0\.2\.12:8080/],
  [
    'warning redirect-without-https',
    [...proxy, frontend('redirect: https')],
    'port 443',
    listen('port: 443, certificate: site'),
    frontend('redirect: null'),
  ],
  [
    'warning route-without-certificate',
    [...tlsProxy, names("'*.example.org'"), frontend('routes: { example.org: app, a.example.org: app }')],
    'add example.org to',
    names("'*.example.org', example.org"),
  ],
  ['error router-elsewhere', [front, haproxy('hosts: [wiki1, edge1]')], /wiki1 is a guest/],
  ['error server-is-a-host', [front, wiki('servers: { wiki1: { address: 10.7.0.21 } }')], /wiki1 is a host/],
  ['error server-is-a-host', [...proxy, server('address: 10.9.0.77')], 'remove "address:"', server('address: null')],
  [
    'error server-is-haproxy',
    [front, spare('address: 10.7.0.2, port: 80, backup: null')],
    /10\.7\.0\.2:80, so requests would loop/,
  ],
  ['error server-outside-network', [front, spare('address: 10.8.0.9')], /10\.8\.0\.9 is no/],
  ['error server-outside-network', [front, spare('address: 10.7.0.999')], /10\.7\.0\.999 is not an address/],
  ['error server-twice', [front, spare('address: 10.7.0.21')], /10\.7\.0\.21:8080 is already listed/],
  ['error server-without-address', [front, wiki('network: lan')], /wiki1 is a backend server in "lan"/],
  [
    'error source-missing',
    [...proxy, backend('tls: { caFile: ca.pem }')],
    'lab/files/ca.pem',
    'files/ca.pem: "-----BEGIN CERTIFICATE-----"',
  ],
  ['error unknown-backend', [front, web('backend: wikki')], /no backend "wikki"/],
  ['error unknown-backend', [front, web('routes: { files.front.example: file }')], /no backend "file"/],
  ['error unknown-host', [front, haproxy('hosts: [egde1, edge1]')], /no host and no group "egde1"/],
  ['error unknown-host', [front, wiki('servers: { wiki3: {} }')], /no host "wiki3"/],
  ['error unknown-network', [front, webListen('network: appps, address: ingress, port: 80')], /no network "appps"/],
  ['error unknown-network', [front, wiki('network: appps')], /no network "appps"/],
  ['error unknown-network', [front, haproxy('metrics: { network: laan }')], /no network "laan"/],
  [
    'error unknown-virtual-address',
    [front, webListen('network: apps, address: ingres, port: 80')],
    /no virtual IP "ingres"/,
  ],
]
