/** Which data an application would leave behind, and what keeps it from starting, from what Docker reports. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Application } from '../../../renderers/shared/model/application.ts'
import { listApplications } from '../../../scripts/lib/bundle/item-projects.ts'
import { findContainerConflicts, findMissingObjects } from '../../../scripts/lib/deploy/apps/conflicts.ts'
import { adviseOnKeepingData, listDepartures } from '../../../scripts/lib/deploy/apps/left-data.ts'
import { findPredecessors } from '../../../scripts/lib/deploy/apps/predecessors.ts'
import { parseSurvey } from '../../../scripts/lib/deploy/apps/survey.ts'
import { renderAppLab, withoutShop } from '../../deployment/labs/app-lab.ts'

function define(name: string, compose: string): Application {
  const files = { 'services/apps.yaml': `${name}: { hosts: [docker] }\n`, [`apps/${name}/compose.yaml`]: compose }
  return listApplications(renderAppLab(withoutShop, files).hosts['docker'])[0]!
}

const survey = (...lines: readonly string[]) => parseSurvey(['answers', ...lines].join('\n')).objects!

/** A line of survey.sh. Each mount is "SOURCE:TARGET", optionally with ":ro". */
function container(project: string, service: string, image: string, mounts: string[] = [], ports = {}): string {
  const rows = mounts.map((mount) => {
    const [source = '', Destination, option] = mount.split(':')
    const place = source.startsWith('/') ? { Type: 'bind', Source: source } : { Type: 'volume', Name: source }
    return { ...place, Destination, RW: option !== 'ro' }
  })
  const labels = [project, service, 'False', `/srv/${project}`, `/srv/${project}/compose.yaml`]
  return `container ${JSON.stringify([`/${project}-${service}-1`, 'running', image, rows, ports, ...labels])}`
}

const volume = (project: string, key: string) =>
  `volume ${JSON.stringify([`${project}_${key}`, '/data', 'local', '', project, key])}`

/** Assumes that every old place has data, and no new one. */
function advise(app: Application, lines: string[], deployed: Application[] = [], itemFiles: string[] = []): string[] {
  const changes = { deployed, wanted: [app], changed: [app], removed: [] }
  return findPredecessors(app, changes, survey(...lines), itemFiles).flatMap((predecessor) => {
    const left = listDepartures(app, predecessor)
    return left.length === 0 ? [] : Object.values(adviseOnKeepingData(app, predecessor, left)).flat()
  })
}

const stack = (image: string, key = 'rows') => `services:
  app: { image: '${image}', volumes: ['./files:/${image.split(':')[0]!.split('/').at(-1)}'] }
  db: { image: 'postgres:17', volumes: ['${key}:/pg'] }
volumes: { ${key}: }
`
const forum = define('forum', stack('talk:2'))
const byHand = (project: string, image = 'talk:1', target = '/talk') => [
  container(project, 'app', image, [`/srv/${project}/files:${target}`, '/mnt/music:/music']),
  container(project, 'db', 'docker.io/library/postgres:16', [`${project}_rows:/pg`]),
]

test('a project is recognised by its images, or by its services and their mounts', () => {
  assert.equal(advise(forum, byHand('old', 'ghcr.io/talk:1')), ['project: old', 'path: /srv/old'])
  assert.equal(advise(forum, byHand('2024', 'fork/chat:1')), ['project: "2024"', 'path: /srv/2024'])
})

test('another application with the same database, and a project that an item keeps, are left alone', () => {
  assert.equal(advise(forum, byHand('wiki', 'wiki:1', '/wiki')), [])
  assert.equal(advise(forum, [container('pg', 'db', 'postgres:17', ['pg_rows:/pg'])]), [])
  assert.equal(advise(forum, byHand('old'), [], ['/srv/old/compose.yaml']), [])
})

test('a folder that the application only reads must move with it too', () => {
  const player = define(
    'player',
    "services:\n  app: { image: 'player:2', volumes: ['./music:/music:ro', '/etc/localtime:/etc/localtime:ro'] }\n",
  )
  const mounts = ['/srv/player/music:/music:ro', '/etc/localtime:/etc/localtime:ro', '/srv/player/old.ini:/old.ini:ro']
  assert.equal(advise(player, [container('player', 'app', 'player:1', mounts)]), ['path: /srv/player'])
})

test('an unrelated project with the same image is left alone', () => {
  const status = define('status', "services:\n  page: { image: 'nginx:1.28' }\n")
  assert.equal(advise(status, [container('blog', 'web', 'nginx:1.27', ['blog_html:/html'])]), [])
})

test('a mount that no key brings back is named', () => {
  const lines = [
    container('forum', 'app', 'talk:1', ['/tank/talk:/talk', 'forum_keys:/keys']),
    container('forum', 'db', 'postgres:17', [`${'a'.repeat(64)}:/pg`]),
  ]
  assert.equal(advise(forum, lines), [
    'mount /tank/talk at /talk in the service app',
    'mount a volume with "name: forum_keys" and "external: true" at /keys in the service app',
    `mount a volume with "name: ${'a'.repeat(64)}" and "external: true" at /pg in the service db`,
  ])
})

test('the advice for a renamed service has its new name', () => {
  const lines = [
    container('forum', 'app', 'talk:1', []),
    container('forum', 'pg', 'postgres:17', [`${'a'.repeat(64)}:/pg`]),
  ]
  assert.match(advise(forum, lines).join('\n'), /at \/pg in the service db$/)
})

test('a deployed application may drop a service, but not rename a volume', () => {
  assert.equal(advise(define('forum', "services:\n  app: { image: 'talk:2' }\n"), [], [forum]), [])
  assert.match(advise(define('forum', stack('talk:2', 'pg')), [], [forum]).join(), 'name: forum_rows')
})

test('volumes without containers count only if their names point to the application', () => {
  const named = define('forum', `name: community\n${stack('talk:2')}`)
  assert.equal(advise(named, [volume('forum', 'rows')]), ['project: forum'])
  assert.equal(advise(named, [volume('wiki', 'rows')]), [])
})

test('a damaged record of a removal, or one of a later format, is ignored', () => {
  const records = [1, 2].map((format) => `removed ${JSON.stringify({ format, application: forum })}`)
  assert.equal(survey(...records, 'removed {"format":1,"appl').removed, [forum])
})

const proxy = define('proxy', "services:\n  p: { image: 'p:1' }\nnetworks:\n  default: { name: web }\n")
const user = define('user', "services:\n  u: { image: 'u:1' }\nnetworks:\n  default: { name: web, external: true }\n")

test('a network may come from the same run, and must not leave while it is needed', () => {
  const list = (deployed: Application[], wanted: Application[], ...lines: string[]) => {
    const changes = { deployed, wanted, changed: wanted.filter((app) => !deployed.includes(app)), removed: [] }
    return findMissingObjects('vm', changes, survey(...lines)).map(({ what }) => what)
  }
  assert.equal(list([], [proxy, user]), [])
  assert.equal(list([], [user]), ['user needs the external network web, which vm does not have'])
  assert.match(list([proxy, user], [user], 'network web proxy').join(), 'proxy would no longer define the network web')
  assert.equal(list([proxy, user], [user], 'network web '), [])
  assert.equal(list([proxy, user], [], 'network web proxy'), [])
})

test('a missing external volume is found', () => {
  const app = define(
    'a',
    "services:\n  a: { image: 'a:1', volumes: ['nas_tv:/tv'] }\nvolumes: { nas_tv: { external: true } }\n",
  )
  const changes = { deployed: [], wanted: [app], changed: [app], removed: [] }
  assert.is(findMissingObjects('vm', changes, survey())[0]?.name, 'nas_tv')
  assert.equal(findMissingObjects('vm', changes, survey(volume('nas', 'tv'))), [])
})

test('a port conflicts only with the same protocol and an overlapping address', () => {
  const count = (service: string, port: string, HostIp: string) => {
    const app = define('dns', `services:\n  d: { image: 'd:1', ${service} }\n`)
    const { containers } = survey(container('x', 'y', 'z', [], { [port]: [{ HostIp, HostPort: '53' }] }))
    return findContainerConflicts('vm', [app], containers).length
  }
  assert.is(count("ports: ['50-55:50-55/udp']", '53/udp', '192.0.2.1'), 1)
  assert.is(count("ports: ['53:53']", '53/udp', ''), 0)
  assert.is(count("ports: ['127.0.0.1:53:53']", '53/tcp', '192.0.2.1'), 0)
  assert.is(count("ports: ['127.0.0.1:53:53']", '53/tcp', '0.0.0.0'), 1)
  assert.is(count('container_name: x-y-1', '53/tcp', ''), 1)
})

test.run()
