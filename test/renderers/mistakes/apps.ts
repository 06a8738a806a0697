import { patchService, patchWebGuest } from '../small-lab-patches.ts'
import type { Mistake } from './mistake.ts'
import { firewall, haproxy, labKeys } from './patches.ts'

const entry = (keys: string, name = 'shop') => patchService('apps', `${name}: { ${keys} }`)
const compose = (keys: string, name = 'shop') => `apps/${name}/compose.yaml: { ${keys} }`
const web = (keys: string, name = 'shop') => compose(`services: { web: { ${keys} } }`, name)
const file = (path: string, text: string) => `apps/${path}: ${JSON.stringify(text)}`
const features = (list: string) => patchWebGuest(`create: { features: [${list}] }`)

const vm = patchWebGuest('type: vm')
const add = (name: string) => [entry('hosts: [web]', name), web(`image: '${name}:1.0'`, name)]
const shop = [vm, ...add('shop')]
const two = [...shop, ...add('wiki')]
const publish = (port: string, name = 'shop') => web(`ports: ['${port}']`, name)
const walled = [...shop, firewall('hosts: [web], docker: true')]
const proxyOn = (hosts: string) =>
  haproxy(`hosts: [${hosts}], frontends: { www: { backend: shop, listen: [{ network: lan, port: 80 }] } },
    backends: { shop: { network: lan, port: 8080, servers: { web: {} } } }`)
const joins = (name: string, own: string, other: string) => [
  web('networks: [own, other]', name),
  compose(`networks: { own: { name: ${own} }, other: { name: ${other}, external: true } }`, name),
]
const stored = [
  ...shop,
  web(`volumes: ['pgdata:/db', './data/files:/files', './conf:/conf:ro', '/mnt/media:/media', 'nas:/nas', 'old:/old',
    'disk:/disk', /cache]`),
  compose(`volumes: { pgdata: {}, unused: {}, old: { external: true }, nas: { driver_opts: { type: nfs, device: ':/a' } },
    disk: { driver_opts: { type: none, o: bind, device: /mnt/disk } } }`),
]
const saving = (...entries: readonly string[]) => entry(`save: ${JSON.stringify(entries)}`)

export const appsMistakes: readonly Mistake[] = [
  ['error unknown-host', [...shop, entry('hosts: [wep]')], 'did you mean "web"?', entry('hosts: [web]')],
  ['error app-on-proxmox-node', [...shop, entry('hosts: [all]')], /n1 is a Proxmox VE node/],
  ['error service-needs-login', [...shop, patchWebGuest('os: other')], /apps needs a login on web/],
  ['warning app-container-features', add('shop'), 'container 100 on n1', features('nesting, keyctl')],
  [
    'warning app-container-features',
    [...add('shop'), patchWebGuest('create: { cores: 2 }')],
    'features: [nesting, keyctl]',
    features('nesting, keyctl'),
  ],
  ['error app-container-features', [...add('shop'), features('fuse')], 'features: [fuse, nesting, keyctl]'],
  [
    'warning app-host-release-old',
    [...shop, patchWebGuest('debian: 12')],
    "Docker's own repository",
    patchWebGuest('debian: 13'),
    labKeys('acceptWarnings: [{ rule: app-host-release-old, subject: web, reason: It has docker-ce }]'),
  ],

  ['error app-entry-missing', [web("image: 'shop:1.0'"), vm], 'shop: { hosts: [HOST] }', entry('hosts: [web]')],
  ['error app-entry-missing', [...shop, web("image: 'wiki:1.0'", 'wiki')], /no entry "wiki"/, add('wiki')],
  ['error app-folder-missing', [...shop, entry('hosts: [web]', 'wiki')], 'create apps/wiki/compose.yaml', add('wiki')],
  ['error app-folder-missing', [vm, entry('hosts: [web]', 'shops'), web("image: 'a:1'")], 'rename the folder "shop"'],
  [
    'error app-file-loose',
    [...shop, file('README.md', 'Ours\n'), file('compose.yaml', 'services: {}\n')],
    'move it to apps/NAME/',
    'apps/compose.yaml: null',
  ],
  [
    'error app-compose-file-missing',
    [vm, entry('hosts: [web]'), file('shop/docker/compose.yml', 'services: {}\n')],
    '"docker/compose.yml"',
    add('shop'),
  ],
  [
    'error app-compose-file-ambiguous',
    [...shop, file('shop/docker-compose.yml', 'services: {}\n')],
    'COMPOSE_FILE',
    file('shop/.env', 'COMPOSE_FILE=compose.yaml:docker-compose.yml\n'),
  ],
  [
    'error app-without-services',
    [...shop, web('profiles: [cpu]')],
    'COMPOSE_PROFILES',
    file('shop/.env', 'COMPOSE_PROFILES=cpu\n'),
  ],
  [
    'error app-compose-invalid',
    [...shop, web("volumes: ['data:/data']")],
    /"data" is not declared/,
    compose('volumes: { data: {} }'),
  ],
  [
    'error app-file-missing',
    [...shop, compose('include: [db.yml]')],
    /no file "db.yml"/,
    file('shop/db.yml', 'services: {}\n'),
  ],
  ['error app-file-outside', [...shop, compose('include: [../wiki/compose.yaml]')], /is outside apps\/shop/],
  ['error app-file-outside', [...shop, compose("include: ['oci://example.org/db:1']")], /is outside apps\/shop/],
  ['error app-env-syntax', [...shop, file('shop/.env', 'A="open\n')], 'close it', file('shop/.env', 'A="open"\n')],

  [
    'error app-variable-unset',
    [...shop, web("environment: ['DB=${DB}']")],
    'write  DB=VALUE  in apps/shop/.env',
    file('shop/.env', 'DB=\n'),
    entry('secrets: [DB]'),
    web("environment: ['DB=$${DB}']"),
    web("environment: ['DB=${DB:-}']"),
    labKeys("acceptWarnings: [{ rule: app-variable-unset, subject: 'apps.shop:DB', reason: Optional }]"),
  ],
  [
    'error app-variable-unset',
    [...shop, web("image: 'shop:$TAG'"), file('shop/.env.example', 'TAG=1\n')],
    'copy .env.example to apps/shop/.env',
  ],
  [
    'error app-variable-required',
    [...shop, web("environment: ['DB=${DB:?choose one}']"), file('shop/.env', 'DB=\n')],
    /DB needs a value: "choose one"/,
    entry('secrets: [DB]'),
  ],
  ['error app-variable-invalid', [...shop, web("command: 'echo ${1}'")], '$$', web("command: 'echo $${1}'")],
  [
    'warning app-secret-unused',
    [...shop, entry('secrets: [DB_PASS]')],
    'write ${DB_PASS}',
    web('environment: [DB_PASS]'),
    web('env_file: .env'),
    web("volumes: ['./.env:/app/.env']"),
    [web('env_file: web.env'), file('shop/web.env', 'URL=db://shop:${DB_PASS}@db\n')],
    [web('secrets: [db]'), compose('secrets: { db: { environment: DB_PASS } }')],
  ],
  [
    'error app-secret-misplaced',
    [...shop, entry('secrets: [TAG]'), web("image: 'shop:${TAG}'")],
    /the image contains the secret TAG/,
    web("image: 'shop:1', command: $TAG"),
  ],
  ['error app-secret-misplaced', [...shop, entry('secrets: [COMPOSE_FILE]')], /a setting of Compose/],
  [
    'error app-env-file-missing',
    [...shop, web('env_file: web.env'), file('shop/web.env.sample', 'A=1\n')],
    'copy web.env.sample',
    file('shop/web.env', ''),
    web('env_file: [{ path: web.env, required: false }]'),
    web('env_file: /etc/web.env'),
  ],

  ['error app-image-missing', [...shop, web('image: null, build: .')], /"build" but no image/, web("image: 'shop:1'")],
  [
    'error app-image-missing',
    [...shop, web('build: ., pull_policy: build')],
    /builds its image/,
    web('pull_policy: null'),
  ],
  [
    'error app-image-invalid',
    [...shop, web("image: 'Shop:1'")],
    'lower case',
    web("image: 'Registry.lan:5000/shop:1'"),
  ],
  [
    'warning app-image-not-pinned',
    [...shop, web("image: 'registry.lan:5000/shop'")],
    /no fixed tag/,
    web(`image: 'shop:latest@sha256:${'0'.repeat(64)}'`),
  ],
  [
    'warning app-mounted-file-missing',
    [...shop, web("volumes: ['./web.conf:/etc/web.conf', './conf.d:/etc/conf.d', './data:/data']")],
    /no file "web.conf", .* creates a folder/,
    file('shop/web.conf', 'a\n'),
    entry('directories: [{ path: web.conf }]'),
  ],
  [
    'error app-save-unknown',
    [...stored, saving('pg_data')],
    'did you mean "pgdata"?',
    saving('pgdata'),
    saving(),
    saving('data', './data/', 'data/files', '/opt/shop/data/files', '.', 'web:/cache', 'web:/db/of/the/image'),
  ],
  ['error app-save-unknown', [...stored, saving('shop_pgdata')], 'did you mean "pgdata"?'],
  ['error app-save-unknown', [...stored, saving('pgdata:/db')], 'did you mean "pgdata"?'],
  ['error app-save-unknown', [...stored, saving('/cache')], 'did you mean "web:/cache"?'],
  ['error app-save-unknown', [...stored, saving('data/file')], 'did you mean "./data/files"?'],
  ['error app-save-unknown', [...stored, saving('wep:/db')], 'did you mean "web"?'],
  ['error app-save-unknown', [...stored, saving('unused')], 'choose one of pgdata, ./data/files'],
  ['error app-save-unknown', [...stored, saving('..')], 'choose one of pgdata, ./data/files'],
  ['error app-save-inside-mount', [...stored, saving('data/files/2026')], 'write "./data/files"'],
  ['error app-save-not-copied', [...stored, saving('old')], /an external volume/],
  ['error app-save-not-copied', [...stored, saving('nas')], /a network share/],
  ['error app-save-not-copied', [...stored, saving('disk')], /outside the project's folder/],
  ['error app-save-not-copied', [...stored, saving('/mnt/media')], /outside the project's folder/],
  ['error app-save-not-copied', [...stored, saving('web:/media')], /outside the project's folder/],
  ['error app-save-not-copied', [...stored, saving('./conf')], /read-only/],
  [
    'error app-save-not-copied',
    [...stored, saving('data'), ...add('wiki'), web("volumes: ['/opt/shop/data:/in:ro']", 'wiki')],
    /also used by wiki/,
    web("volumes: ['/opt:/in']", 'wiki'),
    web("volumes: ['/opt/shop/data/files/public:/in']", 'wiki'),
  ],
  [
    'error app-compose-invalid',
    [...shop, web('depends_on: [bd]'), compose("services: { db: { image: 'db:1' } }")],
    'did you mean "db"?',
    web('depends_on: [db]'),
  ],
  [
    'error app-compose-invalid',
    [...shop, web('depends_on: [db]'), compose("services: { db: { image: 'db:1', profiles: [local] } }")],
    'COMPOSE_PROFILES',
    web('depends_on: { db: { condition: service_started, required: false } }'),
  ],
  [
    'error app-initial-missing',
    [...shop, entry('initial: [config/]')],
    /no file "config\/"/,
    file('shop/config/a.ini', 'a\n'),
  ],
  [
    'error app-initial-read-by-compose',
    [...shop, entry('initial: [.env]'), file('shop/.env', 'A=1\n')],
    /reads ".env"/,
    entry('initial: null'),
  ],
  [
    'error app-path-reserved',
    [...shop, entry('path: /var/lib/docker/shop')],
    '/opt/shop',
    entry('path: /var/lib/shop'),
  ],
  ['error path-not-plain', [...shop, entry('path: /opt/../etc')], /not a normalized path/],
  ['error app-path-in-system', [...shop, entry('path: /usr/bin')], '/srv/shop', entry('path: /usr/local/shop')],
  [
    'error bad-pattern',
    [...shop, entry('probe: [{ title: a, run: [id], stdout: ( }]')],
    /not a valid regular expression/,
  ],
  ['acceptable command-without-shell', [...shop, entry('probe: [{ title: a, run: [id -u] }]')], 'run: [id, -u]'],

  ['error app-project-taken', [...two, compose('name: wiki')], 'project: shop', entry('project: shop')],
  [
    'error app-path-taken',
    [...two, entry('path: /opt/wiki/shop')],
    /"wiki" has the folder \/opt\/wiki/,
    entry('path: /opt/wiki-shop'),
  ],
  [
    'error app-container-name-taken',
    [...two, web('container_name: app'), web('container_name: app', 'wiki')],
    /web of "shop" also has/,
    web('container_name: null'),
  ],
  [
    'error app-network-cycle',
    [...two, ...joins('shop', 'a', 'b'), ...joins('wiki', 'b', 'a')],
    /"shop" needs the network "b" of "wiki", and "wiki" needs the network "a" of "shop"/,
    joins('wiki', 'b', 'by-hand'),
  ],
  ['error app-port-invalid', [...shop, publish('80800:80')], 'HOST:CONTAINER', publish('8080:80')],
  [
    'error app-port-taken',
    [...two, publish('8000-8009:8000-8009'), publish('127.0.0.1:8005:80', 'wiki')],
    /web of "shop" also publishes TCP port 8005 on web/,
    publish('8005:80/udp', 'wiki'),
    publish('10.9.0.20:8005:80'),
    publish('[::]:8005:80'),
    web('network_mode: host'),
  ],
  [
    'error app-port-taken',
    [...shop, publish('80:80'), web('scale: 2')],
    /only one of the 2 containers/,
    publish('80-81:80'),
  ],
  ['error app-port-taken', [...shop, publish('22:22')], /SSH also uses TCP port 22/, publish('2222:22')],
  [
    'error app-port-taken',
    [...shop, publish('80:80'), proxyOn('web')],
    /haproxy also uses/,
    publish('127.0.0.1:80:80'),
  ],
  [
    'error app-port-taken',
    [...shop, publish('9100:80'), patchService('prometheus', 'network: lan, servers: [n1], exporters: [web]')],
    /prometheus also uses TCP port 9100/,
  ],
  [
    'error app-port-blocked',
    [...walled, publish('8080:80')],
    'shop: { from: [lan], to: [web], tcp: [8080] }',
    firewall('flows: { shop: { from: [lan], to: [web], tcp: [8080] } }'),
    firewall('flows: { any: { from: [n1], to: [guests], tcp: [8000-8100] } }'),
    firewall('forwards: { shop: { hosts: [n1], tcp: [80], guest: web, port: 8080 } }'),
    firewall('hosts: [nodes]'),
    proxyOn('nodes'),
    publish('127.0.0.1:8080:80'),
  ],
  [
    'error app-port-blocked',
    [
      ...walled,
      publish('5000-5002:5000-5002/udp'),
      firewall('flows: { shop: { from: [lan], to: [web], tcp: [5001], udp: [5000, 5002] } }'),
    ],
    'shop-2: { from: [lan], to: [web], udp: [5000-5002] }',
    firewall('flows: { shop-2: { from: [lan], to: [web], udp: [5000-5002] } }'),
    firewall('docker: false'),
  ],
]
