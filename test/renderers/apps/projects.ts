/** Projects that use the features of Compose files. Each is a map of files. */
export type ProjectFiles = Readonly<Record<string, string>>

const service = (image: string) => `services: { web: { image: '${image}' } }\n`
/** One service for each value, which has it as its container's target of a mount. That keeps any character. */
const mounting = (values: readonly string[]) =>
  `services:\n${values.map((value, index) => `  s${index}: { image: a, volumes: [{ type: volume, target: ${JSON.stringify(`/<${value}>`)} }] }\n`).join('')}`

export const validProjects: Readonly<Record<string, ProjectFiles>> = {
  'preferred names': {
    'docker-compose.yaml': service('last:1'),
    'docker-compose.yml': service('first:1'),
    'compose.override.yaml': 'services: { web: { platform: linux/arm64 } }\n',
    'docker-compose.override.yml': service('ignored:1'),
  },
  'settings in .env': {
    '.env': 'COMPOSE_FILE=base.yml:./more/site.yml\nCOMPOSE_PROFILES=tools, mail\nCOMPOSE_PROJECT_NAME=chosen\n',
    'compose.yaml': service('ignored:1'),
    'base.yml': `name: ignored
services:
  web: { image: web:1, container_name: '\${COMPOSE_PROJECT_NAME}-web' }
  mail: { image: mail:1, profiles: [mail, other] }
  debug: { image: debug:1, profiles: [debug], networks: [debug] }
  idle: { image: idle:1, scale: 0, networks: [idle] }
  parked: { image: idle:1, deploy: { replicas: 0 } }
networks: { debug: , idle: , unused: }
`,
    'more/site.yml': 'services: { web: { volumes: [./site:/site] } }\n',
  },
  'another separator, and every profile': {
    '.env': 'COMPOSE_PATH_SEPARATOR=;\nCOMPOSE_FILE=a.yml;b.yml\nCOMPOSE_PROFILES=*\nSITE=North\n',
    'a.yml': 'name: first\nservices: { web: { image: web:1, profiles: [x] } }\n',
    'b.yml': 'name: _Shop.${SITE}\n',
  },
  dotenv: {
    '.env': [
      '\uFEFF# a comment',
      'PLAIN = two words  # and a comment',
      'HASH=a#b',
      'EMPTY=',
      'COMMENT= # taken as the value',
      '  export EXPORTED=yes',
      'export=word',
      'COLON: value',
      String.raw`SINGLE='$PLAIN \n it\'s \\ \$'  # comment`,
      String.raw`DOUBLE="$HASH \t \"q\" \$HASH $$HASH \\ \x \0101"`,
      'LINES="one',
      'NOT_A_NAME=two"',
      'EARLY=${LATE:-unset}',
      'LATE=1',
      'LATE=${LATE}2',
      'HOME=/home/user',
      'USES_HOME=$HOME',
      'ALONE',
      'dotted.name=1',
      'LAST=end',
    ].join('\r\n'),
    'compose.yaml': mounting(
      'PLAIN HASH EMPTY COMMENT EXPORTED export COLON SINGLE DOUBLE LINES NOT_A_NAME EARLY LATE HOME USES_HOME ALONE LAST PWD'
        .split(' ')
        .map((name) => `\${${name}-none}`),
    ),
  },
  interpolation: {
    '.env': 'SET=value\nEMPTY=\n',
    'compose.yaml': mounting([
      ...['SET', 'EMPTY', 'UNSET'].flatMap((name) =>
        [':-', '-', ':+', '+'].map((operator) => `\${${name}${operator}other}`),
      ),
      '${SET:?why} ${EMPTY?why}',
      '$SET.x $$SET $$$SET a$ $1 $(id) $',
      '${UNSET:-${EMPTY:-${SET}}}-${SET}',
      '${SET:-${UNSET:?never read}}',
      '${UNSET:-a:b-c+d?e}',
      '${UNSET:-{"a":{"b":1}}} ${SET}',
      '${SET:-{"a":1}} end',
      '${UNSET:-$$SET}}',
    ]),
  },
  'anchors and documents': {
    'compose.yaml': `x-one: &one { image: one:1, ports: ['81:80'], platform: linux/amd64 }
x-two: &two { <<: *one, image: two:1 }
services:
  a: { <<: [*two, { image: ignored:1, container_name: named }] }
  b:
    image: own:1
    <<: *one
    ports: ['82:80']
${Array.from({ length: 120 }, (_, index) => `  many${index}: { <<: *two, ports: [] }\n`).join('')}---
services:
  b: { ports: ['83:80'] }
`,
  },
  'the indentation that libyaml accepts': {
    'compose.yaml': `services:
  web:
    command: "sh -c
    'sleep 1'"
    ports: [
    '81:80', # the first ] port
  "82:80"
    ]
    image: 'web:1'#no space
`,
  },
  overrides: {
    'compose.yaml': `services:
  joined:
    image: old:1
    ports: ['81:80', '82:80']
    volumes: [./old:/data, ./kept:/kept, ./gone:/tmp]
    networks: [front]
    depends_on: [replaced]
  replaced: { image: a:1, ports: ['83:80'], volumes: [./a:/a], container_name: old }
  removed: { image: a:1 }
networks: { front: , back: }
`,
    'compose.override.yaml': `services:
  joined:
    image: new:1
    ports: ['82:80', '84:80']
    volumes: [./new:/data:ro, { type: tmpfs, target: /tmp }]
    networks: { back: { aliases: [b] } }
    depends_on: { added: { condition: service_started, restart: true } }
  replaced:
    ports: !override ['85:80']
    volumes: !reset []
    container_name: !reset null
  removed: !reset
  added: { image: a:1 }
networks: { front: { name: shared, external: true } }
`,
  },
  extends: {
    '.env': 'TAG=7\n',
    'compose.yaml': `services:
  web:
    extends: { file: lib/base.yml, service: web }
    volumes: [./own:/own]
  worker:
    extends: web
    ports: !reset []
volumes: { data: }
`,
    'lib/base.yml': `services:
  web: { extends: { service: root }, ports: ['81:80'], volumes: [./lib:/lib, data:/data] }
  root: { extends: { file: deep/root.yml, service: root } }
  unused: { image: unused:1 }
`,
    'lib/deep/root.yml': 'services: { root: { image: "root:${TAG}", volumes: [../up:/up] } }\n',
  },
  include: {
    '.env': 'OUTER=outer\n',
    'compose.yaml': `include:
  - db/compose.yaml
  - { path: [mail/a.yml, mail/b.yml], project_directory: ., env_file: mail.env }
services: { web: { image: 'web:\${INNER:-hidden}', depends_on: [db] } }
`,
    'db/.env': 'OUTER=inner\nINNER=$OUTER-2\n',
    'db/compose.yaml': `name: ignored
include: [cache.yml]
services: { db: { image: 'db:\${OUTER}-\${INNER}', volumes: [./dump:/dump, data:/data] } }
volumes: { data: }
`,
    'db/cache.yml': 'services: { cache: { image: "cache:$INNER" } }\n',
    'mail.env': 'TAG=3\n',
    'mail/a.yml': 'services: { mail: { image: "mail:$TAG", volumes: [./spool:/spool] } }\n',
    'mail/b.yml': 'services: { mail: { ports: ["25:25"] } }\n',
  },
  ports: {
    'compose.yaml': `services:
  web:
    image: web:1
    ports:
      - 3000
      - 3001-3002
      - 53:53/UDP
      - 22:22
      - 8000-8002:9000-9002
      - 8100-8102:80
      - 127.0.0.1:81:80
      - 127.0.0.1::80
      - '0:90'
      - '[::1]:82:80'
      - ::1:83:80
      - { target: 80, published: 84 }
      - { target: 80, published: '85', host_ip: 10.0.0.1, protocol: udp, mode: host }
      - { target: 80, published: 86-88 }
      - { target: 91 }
  host: { image: web:1, network_mode: host, ports: ['89:80'] }
`,
  },
  mounts: {
    'compose.yaml': `services:
  web:
    image: web:1
    volumes:
      - /anonymous
      - .:/project
      - ../beside/:/beside/:ro,z
      - .hidden:/hidden:rw
      - ~/home:/home
      - \${PWD}/pwd:/pwd
      - /etc//localtime:/etc/localtime:ro
      - plain:/plain
      - named:/named
      - outside:/outside
      - legacy:/legacy
      - { type: bind, source: relative, target: /long, read_only: true }
      - { type: volume, source: plain, target: /again, read_only: 'false' }
      - { type: tmpfs, target: /tmp }
    configs: [site, { source: inline, target: /inline }]
    secrets: [key, { source: key, target: other }]
volumes:
  plain:
  named: { name: 'own-\${COMPOSE_PROJECT_NAME}' }
  outside: { external: true }
  legacy: { external: { name: old } }
configs: { site: { file: ./site.conf }, inline: { content: text } }
secrets: { key: { file: /etc/key } }
`,
  },
  'networks and dependencies': {
    'compose.yaml': `services:
  vpn: { image: a:1, networks: [default, own, theirs] }
  client: { image: a:1, network_mode: 'service:vpn', volumes_from: ['db:ro', 'container:other'] }
  db: { image: a:1, networks: { back: }, links: ['vpn:gateway'] }
  probe: { image: a:1, network_mode: none, pid: 'service:db', depends_on: [db], ipc: 'service:vpn' }
networks:
  default: { name: proxy, external: true }
  own: { name: fixed }
  theirs: { external: true }
  back: { external: false }
`,
  },
}

/** Compose refuses each of these. */
export const invalidProjects: Readonly<Record<string, ProjectFiles>> = {
  'a required variable': { 'compose.yaml': service('web:${TAG:?}'), '.env': 'TAG=\n' },
  'a required variable in an inactive profile': {
    'compose.yaml': "services: { a: { image: a:1 }, b: { image: '${B?}', profiles: [b] } }\n",
  },
  'an unclosed variable': { 'compose.yaml': service('web:${TAG') },
  "a shell's substitution": { 'compose.yaml': service('web:${TAG/a/b}') },
  'an unclosed quote in .env': { 'compose.yaml': service('web:1'), '.env': 'A="open\n' },
  'a name with a space in .env': { 'compose.yaml': service('web:1'), '.env': 'two words=1\n' },
  'an invalid project name': { 'compose.yaml': service('web:1'), '.env': 'COMPOSE_PROJECT_NAME=My.App\n' },
  'a duplicate key': { 'compose.yaml': 'services:\n  web:\n    image: a:1\n    image: a:2\n' },
  'an unclosed bracket': { 'compose.yaml': 'services:\n  web:\n    image: a:1\n    ports: [80\n' },
  'a missing env_file': { 'compose.yaml': 'services: { web: { image: a:1, env_file: web.env } }\n' },
  'an undeclared volume': { 'compose.yaml': 'services: { web: { image: a:1, volumes: [data:/data] } }\n' },
  'an empty source of a mount': {
    'compose.yaml': "services: { web: { image: a:1, volumes: ['${DATA}:/data'] } }\n",
    '.env': 'DATA=\n',
  },
  'an unknown dependency': { 'compose.yaml': 'services: { web: { image: a:1, depends_on: [db] } }\n' },
  'an unknown optional dependency': {
    'compose.yaml':
      'services: { web: { image: a:1, depends_on: { db: { condition: service_started, required: false } } } }\n',
  },
  'a dependency in an inactive profile': {
    'compose.yaml': 'services: { web: { image: a:1, depends_on: [db] }, db: { image: a:1, profiles: [db] } }\n',
  },
  'an undeclared network': { 'compose.yaml': 'services: { web: { image: a:1, networks: [back] } }\n' },
  'ranges of two lengths': { 'compose.yaml': "services: { web: { image: a:1, ports: ['80-81:80-82'] } }\n" },
  'a host name as an address': { 'compose.yaml': "services: { web: { image: a:1, ports: ['localhost:80:80'] } }\n" },
  'a service that extends itself': { 'compose.yaml': 'services: { a: { extends: b }, b: { extends: a } }\n' },
  'a file that includes itself': { 'compose.yaml': 'include: [b.yml]\n', 'b.yml': 'include: [compose.yaml]\n' },
}
