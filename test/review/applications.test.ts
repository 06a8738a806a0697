/** What the pull request comment says about changes to applications. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { reviewCommentBody } from '../../scripts/lib/review/markdown/review-comment.ts'
import { buildPlanJsonOutput } from '../../scripts/lib/review/rollout-document.ts'
import { formatReviewVerdict } from '../../scripts/lib/review/verdict.ts'
import { assertContract } from '../contracts/contract.ts'
import { buildAppFiles, type AppSketch, type LabSketch } from '../rollout/application-labs.ts'
import type { LabValues } from '../settings/lab-files.ts'
import { planEdit, reviewEdit } from './everyday-lab.ts'

const vm = (vmid: number, tags: readonly string[] = []) => ({
  type: 'vm',
  vmid,
  node: 'pve1',
  tags,
  addresses: { lan: `192.0.2.${vmid}` },
})
const labFile = 'name: apps\nplatform: proxmox\ndebian: 13\nmanagement: { network: lan }\npackages: install\n'
const base: LabValues = {
  'lab.yaml': labFile,
  'networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'nodes/pve1.yaml': 'id: 1\naddresses: { lan: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
  'guests/n1.yaml': vm(121),
  'guests/n2.yaml': vm(122),
}

const volumes = [
  'db:/var/lib/db',
  './uploads:/uploads',
  './web.conf:/etc/web.conf',
  '/var/run/docker.sock:/docker.sock',
]
const photos: AppSketch = {
  web: { volumes },
  compose: { volumes: { db: null, db2: null } },
  files: { 'web.conf': 'a\n' },
}
const lab = (sketch: LabSketch, more: LabValues = {}): LabValues => ({ ...base, ...buildAppFiles(sketch), ...more })
const withPhotos = (keys: AppSketch = {}, more: LabValues = {}) =>
  lab({ apps: { photos: { ...photos, ...keys } } }, more)
const withVolumes = (...mounts: readonly string[]) => withPhotos({ web: { volumes: mounts } })

function review(from: LabValues, to: LabValues) {
  const { result, before, after, effects } = planEdit(from, to)
  assertContract('rollout', buildPlanJsonOutput(result, before.hosts, after, effects))
  const data = reviewEdit(from, to)
  return {
    headline: formatReviewVerdict(data),
    details: effects.map(({ detail }) => detail).join('\n'),
    comment: reviewCommentBody(data, null),
  }
}

const recipe = lab({
  items: {
    stack: {
      layer: 'monitoring',
      files: { '/opt/photos/compose.yaml': 'services: {}\n', '/opt/photos/old.env': 'A=1\n' },
      onChange: [{ run: ['docker', 'compose', '-f', '/opt/photos/compose.yaml', 'up', '-d'] }],
      onRemove: [{ run: ['docker', 'compose', '-p', 'photos', 'down'] }],
    },
  },
})
const tagged = (tags: Readonly<Record<string, object>>) => withPhotos({ hosts: ['media'] }, tags as LabValues)
const moved =
  /^The data of photos does not move. photos starts on n2 without the data from n1. Its containers stop on n1/m

// prettier-ignore
const changes: readonly (readonly [string, from: LabValues, to: LabValues, headline: string, details: RegExp])[] = [
  ['a first deployment', base, withPhotos(), '✅ Adds photos.', /^$/],
  ['a changed file', withPhotos(), withPhotos({ files: { 'web.conf': 'b\n' } }), '✅ Configures photos.', /^$/],
  ['a removal', withPhotos(), base, '⚠️ Removes photos.', /^The containers of photos stop on n1. Its volumes and the data in \/opt\/photos stay/],
  ['another host', withPhotos(), withPhotos({ hosts: ['n2'] }), '⚠️ Changes the hosts of photos.', moved],
  ['a tag that moves', tagged({ 'guests/n1.yaml': vm(121, ['media']) }), tagged({ 'guests/n2.yaml': vm(122, ['media']) }), '⚠️ Changes the hosts of photos. Changes the tags of n1, n2.', moved],
  ['a further host', withPhotos(), withPhotos({ hosts: ['n1', 'n2'] }), '⚠️ Changes the hosts of photos.', /without the data from n1.$/],
  ['a new path', withPhotos(), withPhotos({ path: '/srv/photos' }), '⚠️ May leave behind the data of photos. Configures photos.', /^photos gets the path [^\n]* give photos "path: \/opt\/photos" in services\/apps.yaml.$/],
  ['a new project', withPhotos(), withPhotos({ project: 'pics' }), '⚠️ May leave behind the data of photos. Configures photos.', /^photos gets the project [^\n]* "project: photos" in services\/apps.yaml.$/],
  ['a rename', withPhotos(), lab({ apps: { pics: photos } }), '⚠️ May leave behind the data of pics. Renames photos.', /refuses [^\n]* give pics "project: photos" and "path: \/opt\/photos" in/],
  ['a rename with those keys', withPhotos(), lab({ apps: { pics: { ...photos, project: 'photos', path: '/opt/photos' } } }), '✅ Renames photos.', /^photos is renamed to pics.$/],
  ['another application in its place', withPhotos(), lab({ apps: { wiki: { web: { image: 'example/wiki:1.0' } } } }), '⚠️ Removes photos. Adds wiki.', /stop on n1/],
  ['a renamed volume', withPhotos(), withVolumes('db2:/var/lib/db', ...volumes.slice(1)), '⚠️ Changes the storage of photos. Configures photos.', /^photos mounts the volume photos_db2 in place of the volume photos_db.[^\n]*$/],
  ['dropped mounts', withPhotos(), withVolumes(volumes[0]!), '⚠️ Changes the storage of photos. Configures photos.', /^photos no longer mounts \/opt\/photos\/uploads.[^\n]*$/],
  ['a takeover', recipe, withPhotos(), '✅ Adds photos.', /^photos takes over the Compose project of the item stack on n1, with its volumes.[^\n]*$/],
  ['the revert of a takeover', withPhotos(), recipe, '✅ Hands over photos. Configures stack on 1 host.', /^The item stack takes over [^\n]* not stopped.$/],
]

for (const [change, from, to, headline, details] of changes) {
  test(`${change}: ${headline}`, () => {
    const said = review(from, to)
    assert.is(said.headline, headline)
    assert.match(said.details, details)
  })
}

test('a renamed service is said to lose its anonymous volume', () => {
  const withService = (name: string) =>
    withPhotos(
      {},
      { 'apps/photos/compose.yaml': `services:\n  ${name}: { image: example/photos:1.0, volumes: [/rows] }\n` },
    )
  const { details } = review(withService('app'), withService('server'))
  assert.match(
    details,
    /^server of photos does not get the anonymous volume at \/rows from app, so the deployment refuses/,
  )
})

test('the data stays with a guest that is renamed', () => {
  const { 'guests/n1.yaml': _, ...renamed } = withPhotos({ hosts: ['n3'] }, { 'guests/n3.yaml': vm(121) })
  assert.not.match(review(withPhotos(), renamed).details, 'does not move')
})

test("the comment shows the user's files and probes, and only names quorate's", () => {
  const { comment } = review(base, withPhotos())
  assert.match(comment, 'example/web:1.0')
  for (const text of ['verb_up', 'project photos', 'ExecStart']) assert.not.match(comment, text)

  const probe = [{ title: 'answers', run: ['curl', 'localhost'] }]
  assert.match(review(withPhotos(), withPhotos({ probe })).comment, /^\+probe .*curl/m)
})

test('a password in a probe is hidden', () => {
  const probe = [{ title: 'answers', run: ['curl', '--user', 'admin:Zk4vQ9xT2mWb7Lp', 'localhost'] }]
  const accepted = 'acceptWarnings: [{ rule: secret-in-file, subject: "apps.photos.probe:password", reason: test }]\n'
  const { comment } = review(withPhotos(), withPhotos({ probe }, { 'lab.yaml': `${labFile}${accepted}` }))
  assert.match(comment, /^\+probe .*curl/m)
  assert.not.match(comment, 'Zk4vQ9xT2mWb7Lp')
})

test('a rollback cannot undo what an application writes, but a removal writes nothing', () => {
  assert.match(review(base, withPhotos()).comment, 'cannot undo what the application writes to its data')
  assert.not.match(review(withPhotos(), base).comment, 'cannot undo')
})

test.run()
