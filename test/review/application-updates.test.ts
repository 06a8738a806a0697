/** What the comment and `plan` say about an update of an application's images. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { buildPlanJsonOutput } from '../../scripts/lib/review/rollout-document.ts'
import { formatRolloutPlan } from '../../scripts/lib/review/text/rollout-text.ts'
import { assertContract } from '../contracts/contract.ts'
import { buildGitLabFiles } from '../deployment/labs/git-lab.ts'
import { buildAppFiles, type AppSketch } from '../rollout/application-labs.ts'
import { planEdit, reviewEdit } from './everyday-lab.ts'

type Apps = Readonly<Record<string, AppSketch>>

function review(from: Apps, to: Apps) {
  const { 'services/custom.yaml': _, ...base } = buildGitLabFiles(['n1', 'n2'], '', {})
  const [old, next] = [from, to].map((apps) => ({ ...base, ...buildAppFiles({ apps }) }))
  const { result, before, after, effects, edits } = planEdit(old!, next!)
  assertContract('rollout', buildPlanJsonOutput(result, before.hosts, after, effects))
  const comment = reviewCommentBody(reviewEdit(old!, next!), null)
  const plan = formatRolloutPlan(result, { columns: 400, from: null, to: null, lines: () => null, effects, edits })
  const top = comment.slice(comment.indexOf('### ') + 4, comment.search(/^(?:\*\*|<details>)/m))
  const lines = top
    .replace(/ &nbsp;.*/, '')
    .replaceAll('`', '')
    .split(/\n+|<br>/)
    .filter(Boolean)
  return { comment, plan, lines }
}

const photos = (image: string, keys: AppSketch = {}, volumes = ['db:/db', './files:/files']): AppSketch => ({
  web: { image, volumes },
  compose: { volumes: { db: null } },
  ...keys,
})
const update = (from: string, to: string, keys?: AppSketch, volumes?: string[]) =>
  review({ photos: photos(from, keys, volumes) }, { photos: photos(to, keys, volumes) })
const saved = 'Saves the data of photos first: /opt/photos/files and the volume photos_db.'

test('an update is two lines, in the comment and in the plan', () => {
  const { lines, plan, comment } = update('postgres:17.6', 'postgres:17.7')
  assert.equal(lines, ['✅ Updates photos: postgres 17.6 → 17.7.', `- ${saved}`])
  assert.equal(plan.split('\n\n')[0], `Updates photos: postgres 17.6 → 17.7.\n  - ${saved}`)
  assert.not.match(comment, 'cannot undo')
  assert.match(comment.split('<details>')[0]!, /^-.*postgres:17\.6.*\n\+.*postgres:17\.7/m, 'its diff follows')
})

test('the table of steps says that running containers are interrupted', () => {
  const interruption = 'n1: containers of photos'
  assert.match(update('web:1.0', 'web:1.1').plan, interruption)
  assert.not.match(review({}, { photos: photos('web:1.0') }).plan, interruption)
  const probe = [{ title: 'answers', run: ['true'] }]
  assert.not.match(review({ photos: photos('web:1.0') }, { photos: photos('web:1.0', { probe }) }).plan, interruption)
})

test('a new major version and a downgrade get a warning', () => {
  assert.is(
    update('postgres:17.6', 'postgres:18.1').lines[0],
    '⚠️ Updates photos: postgres 17.6 → 18.1 (new major version).',
  )
  assert.is(update('postgres:17.6', 'postgres:17.5').lines[0], '⚠️ Updates photos: postgres 17.6 → 17.5 (downgrade).')
})

test('a tag that GitHub would turn into a link stays out of the headline', () => {
  const { lines, comment } = update('web:1.0', 'web:2.0-www.example.net')
  assert.is(lines[0], '⚠️ Makes a major update to photos.')
  assert.match(comment, '- ⚠️ Updates photos: web 1.0 → `2.0-www.example.net` (new major version).<br>Saves')
})

test('the writable data that is not saved is named, and nothing else', () => {
  const mounts = [
    'db:/db',
    'old:/old',
    'nas:/nas',
    'ram:/ram',
    'near:/near',
    './inbox:/in',
    '/mnt/media:/media',
    '/cache',
  ]
  const noData = ['/mnt/music:/music:ro', '/var/run/docker.sock:/s', '/etc/localtime:/etc/localtime', './a.ini:/a.ini']
  const volumes = {
    db: null,
    old: { external: true },
    nas: { driver_opts: { type: 'cifs', device: '//nas/a' } },
    ram: { driver_opts: { type: 'tmpfs', device: 'tmpfs' } },
    near: { driver_opts: { type: 'none', o: 'bind', device: '/opt/photos/near' } },
  }
  const lab = (image: string): Apps => ({
    photos: photos(image, { compose: { volumes }, files: { 'a.ini': 'a\n' } }, [...mounts, ...noData]),
    scanner: { web: { volumes: ['/opt/photos/inbox:/out', '/opt/photos/near/new:/new', '/opt:/backup:ro'] } },
    remote: { hosts: ['n2'], web: { volumes: ['/opt/photos/near:/near'] } },
  })
  const { lines, comment } = review(lab('web:1.0'), lab('web:1.1'))
  assert.equal(lines[1]!.split(/; |\. /), [
    '- Saves the data of photos first: the anonymous volume at web:/cache and the volumes photos_db, photos_near',
    'Does not save the volume old (an external volume)',
    'the volume photos_nas (a network share or device)',
    '/opt/photos/inbox, /opt/photos/near/new (also used by scanner)',
    "/mnt/media (outside the project's folder).",
  ])
  assert.match(comment, 'cannot undo what the application writes to data that is not saved')
})

test('the new version of the list decides what is saved', () => {
  const saving = (...save: string[]) => review({ photos: photos('web:1.0') }, { photos: photos('web:1.1', { save }) })
  assert.is(
    saving('db', 'web:/hidden').lines[1],
    '- Saves the data of photos first: the volume photos_db and the volume at web:/hidden. Does not save /opt/photos/files (not listed under save).',
  )
  assert.match(
    saving().lines[1]!,
    '- Saves no data of photos. Does not save /opt/photos/files and the volume photos_db',
  )
  assert.match(saving().comment, 'cannot undo what the application writes to its data')
})

test('a version in .env is an update, and only other edits are also a configuration', () => {
  const app = (env: string) => ({ photos: { web: { image: 'web:${TAG}', env_file: '.env' }, files: { '.env': env } } })
  const headline = (env: string) => review(app('TAG=1.0\nZONE=UTC\n'), app(env)).lines[0]
  assert.is(headline('TAG=1.1\nZONE=UTC\n'), '✅ Updates photos: web 1.0 → 1.1.')
  assert.is(headline('TAG=1.1\nZONE=CET\n'), '✅ Updates photos: web 1.0 → 1.1. Configures photos.')
  assert.is(headline('TAG=1.0\nZONE=CET\n'), '✅ Configures photos.')

  const edited = review({ a: { web: { image: 'web:1.0' } } }, { a: { web: { image: 'web:1.1', user: 'www' } } })
  assert.is(edited.lines[0], '✅ Updates a: web 1.0 → 1.1. Configures a.')
})

test('each of many updates has its two lines, and the risky one comes first', () => {
  const names = Array.from({ length: 25 }, (_, index) => `app${index}`)
  const all = (image: string) => Object.fromEntries(names.map((name) => [name, photos(image)]))
  const { lines, plan } = review(all('web:1.0'), { ...all('web:1.1'), app9: photos('web:2.0') })
  assert.equal(lines.slice(0, 2), [
    '⚠️ Makes a major update to app9. Updates 24 applications.',
    '- ⚠️ Updates app9: web 1.0 → 2.0 (new major version).',
  ])
  assert.is(lines.length, 1 + 2 * names.length)
  for (const name of names) assert.match(plan, new RegExp(`Updates ${name}: .*\n    Saves the data of ${name} `))
})

test('nothing is said to be saved on a host that is new to the application', () => {
  const { comment } = review({ photos: photos('web:1.0') }, { photos: photos('web:1.1', { hosts: ['n2'] }) })
  assert.not.match(comment, 'Saves')
  assert.match(comment, 'cannot undo what the application writes to its data')
})

test.run()
