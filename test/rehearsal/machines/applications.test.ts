/** A lab with applications, or with an item that downloads something, can be rehearsed without a registry. */
import * as assert from 'uvu/assert'
import type { LabEdit } from '../edited-lab.ts'
import { runRehearseCommand, twinTest, withLabRepository } from './rehearse.ts'

/** HAProxy on n1 needs a server on n2. */
const proxy = `hosts: [n1]
frontends:
  web: { backend: shop, listen: [{ network: lan, port: 80 }] }
backends:
  shop: { network: lan, port: 8080, needed: true, servers: { n2: {} } }
`
const twoHosts: readonly LabEdit[] = [
  ['nodes/n3.yaml', '', null],
  ['services/keepalived.yaml', '', null],
  ['services/haproxy.yaml', '', null],
  ['services/firewall.yaml', '', null],
  ['networks.yaml', ', virtual: { web: 192.0.2.2 }', ''],
  ['services/sysctl.yaml', null, 'values: { n2: { net.ipv4.tcp_mtu_probing: 1 } }\n'],
]
const sysctlChange: readonly LabEdit[] = [['services/sysctl.yaml', 'probing: 1', 'probing: 2']]

const compose = `services:
  web:
    image: registry.example.org/shop:1.0
    restart: unless-stopped
    ports: ['8080:80']
    environment: { TOKEN: '\${TOKEN}' }
    volumes: ['./data:/data', '/mnt/nas/media:/media']
`
const entry = {
  hosts: ['n2'],
  secrets: ['TOKEN'],
  directories: [
    '/mnt/nas/media',
    { path: 'data', owner: '1000:1000' },
    { path: '/srv/disk/cache', owner: 'root:docker' },
  ],
  probe: [{ title: 'the shop answers', run: ['curl', '-fsS', 'http://127.0.0.1:8080/'] }],
}
const application: readonly LabEdit[] = [
  ['services/apps.yaml', null, JSON.stringify({ shop: entry })],
  ['apps/shop/compose.yaml', null, compose],
  ['apps/shop/.env', null, 'TZ=UTC\n'],
]
const proxied: readonly LabEdit[] = [['services/haproxy.yaml', null, proxy]]

const recipe = `board:
  hosts: [n2]
  layer: monitoring
  packages: [docker.io, docker-cli, docker-compose]
  files: [/opt/board/compose.yaml]
  onChange:
    - { unit: docker.service, do: enable }
    - { unit: docker.service, do: start }
    - { run: [docker, compose, -f, /opt/board/compose.yaml, up, --detach, --quiet-pull, --remove-orphans] }
  onRemove:
    - { run: [docker, compose, --project-name, board, down] }
  maxSeconds: 300
motd:
  hosts: [n2]
  layer: monitoring
  files: [/etc/motd.d/board]
`
const withRecipe: readonly LabEdit[] = [
  ['services/custom.yaml', null, recipe],
  ['files/n2/opt/board/compose.yaml', null, 'services:\n  board: { image: registry.example.org/board:1.0 }\n'],
  ['files/n2/etc/motd.d/board', null, 'The board runs here.\n'],
]

type Rehearsal = Awaited<ReturnType<typeof runRehearseCommand>>

async function rehearse(base: readonly LabEdit[], change: readonly LabEdit[], exit: number): Promise<Rehearsal> {
  let result: Rehearsal | undefined
  const run = async (folder: string) => void (result = await runRehearseCommand(folder))
  await withLabRepository('test/rehearsal/machines/acme/lab', change, run, [...twoHosts, ...base])
  assert.is(result?.exit, exit, `${result?.report.violations.join('\n')}\n${result?.log.slice(-3000)}`)
  return result!
}

twinTest(
  'the commit that adds an application gets its files deployed, and the report says that little was rehearsed',
  async () => {
    const { report } = await rehearse([], application, 0)
    assert.equal(report.hosts, { n1: 'unchanged', n2: 'new' })
    assert.equal(report.untestedChanges, { parts: ['apps.shop'], isWholeChange: true })
    assert.match(report.notRehearsed.join('\n'), 'Docker on n2, and the images, containers and probes of shop')
  },
)

twinTest('a later change is rehearsed in full, although a proxy needs the application', async () => {
  const { report } = await rehearse([...application, ...proxied], sysctlChange, 0)
  assert.equal([report.hosts['n2'], report.untestedChanges], ['new', undefined])
})

twinTest('an item that fails in the base is left out, also in the cached base, until a change edits it', async () => {
  const base = [...withRecipe, ...proxied]
  const { report } = await rehearse(base, sysctlChange, 0)
  assert.is(report.hosts['n2'], 'new')
  const omitted = report.notRehearsed.filter((line) => line.includes('custom.'))
  assert.match(omitted.join('\n'), /^custom\.board: it cannot be deployed .* no internet \(.*docker.*\)$/)

  const edited = await rehearse(base, [['files/n2/opt/board/compose.yaml', '1.0', '1.1']], 3)
  assert.match(edited.log, 'starting from the cached base')
  assert.match(edited.report.violations[0] ?? '', /no internet, so custom\.board .* the rollout failed/)
})

twinTest.run()
