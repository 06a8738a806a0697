/** How a change of an image is worded and judged, for the tag schemes that real images have. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findImageRisk, type ImageRisk } from '../../../renderers/apps/image-risk.ts'
import {
  formatImageChange,
  formatImageChanges,
  isImageUpdate,
  listImageChanges,
} from '../../../renderers/shared/model/application-updates.ts'

const judge = (from: string, to: string) => findImageRisk({ from: `a:${from}`, to: `a:${to}` })

/** Each is "OLDER NEWER", so the opposite change is a downgrade. */
const upgrades: readonly (readonly [ImageRisk | null, readonly string[]])[] = [
  [
    null,
    [
      '17.6 17.10',
      'v1.9.0 1.10.0',
      '17.6-alpine3.21 17.6-alpine3.22',
      '17.5-alpine3.22 17.6-alpine3.21',
      '0.28.0 0.28.1',
      '0.0.8 0.0.9',
      '2025.12.4 2026.1.0',
      '2025.12.0-3f2a1bc 2026.1.5-0a9e771',
      'v25.12.3 v26.01',
      '20251230 20260102',
      '251130 260105',
      'stable-9909 stable-10008',
      '2025-12-30 2026-01-02',
      'RELEASE.2025-10-15T17-29-55Z RELEASE.2026-01-02T09-00-00Z',
      'RELEASE.2025-10-15T09-29-55Z RELEASE.2025-10-15T17-00-00Z',
      '4.0.15.2941-ls299 4.0.15.2941-ls300',
      '5.1.2-r4-ls420 5.1.3-r0-ls421',
      '1.41.3.9314-a0bfb8370-ls250 1.41.4.9463-630c9f557-ls251',
      'arm64v8-version-1.2.3 arm64v8-version-1.3.0',
      '17.5.1-ce.0 17.6.0-ce.0',
      '17.6.0-debian-12-r4 17.7.0-debian-13-r0',
      '14-vectorchord0.4.3 14-vectorchord0.5.3',
      '2.17.2-pg16 2.18.0-pg16',
      '2.0.0-rc1 2.0.0',
      '2.0.0-beta.9 2.0.0-beta.10',
      '2.0.0-beta.9 2.0.0-rc.1',
      '2026.1.0b3 2026.1.0',
      '1.9.0 1.10.0-alpha',
    ],
  ],
  [
    'major',
    [
      '17.6 18.1',
      '9.6 10',
      'v1.143.1 v2.0.0',
      '17-alpine 18-alpine',
      '17.6 18beta1',
      '0.9.9 1.0.0',
      '30.0.5-apache 31.0.0-apache',
      'pg16 pg17',
      '0.8.0-pg16 0.8.1-pg17',
      'latest-pg16 latest-pg17',
      '14-vectorchord0.4.3 16-vectorchord0.4.3',
      '14-vectorchord0.5.3 14-vectorchord1.0.0',
      '3.0.10-ls180 4.0.0-ls220',
      '2019-latest 2022-latest',
      '22.04 24.04',
      'java21-alpine java25-alpine',
    ],
  ],
  ['breaking', ['v0.28.1 v0.29.0']],
]

for (const [risk, pairs] of upgrades)
  for (const pair of pairs)
    test(`${pair}: ${risk ?? 'ordinary'}, and the way back is a downgrade`, () => {
      const [older = '', newer = ''] = pair.split(' ')
      assert.equal([judge(older, newer), judge(newer, older)], [risk, 'downgrade'])
    })

test('some tags have no order, or cannot be compared', () => {
  const both = (pair: string) => {
    const [a = '', b = ''] = pair.split(' ')
    return [judge(a, b), judge(b, a)]
  }
  const equal = ['17.6-bookworm 17.6-trixie', '17 17.6', '17.6 17.6-alpine', 'pg16 0.8.0-pg16', 'latest stable']
  for (const pair of [...equal, 'sha-1234567 sha-0abcdef']) assert.equal(both(pair), [null, null], pair)
  for (const pair of ['latest 17.6', 'alpine3.22 8-alpine3.22', '5.8.1 2024.07.0'])
    assert.equal(both(pair), ['unknown', 'unknown'], pair)
})

const [one, two] = ['1f', '2e'].map((digits) => `@sha256:${digits.repeat(32)}`)

// prettier-ignore
const references: readonly (readonly [from: string, to: string, text: string, risk: ImageRisk | null])[] = [
  ['ghcr.io/team/wiki:1.2', 'ghcr.io/team/wiki:1.3', 'wiki 1.2 → 1.3', null],
  ['vaultwarden/server:1.2', 'vaultwarden/server:1.3', 'vaultwarden/server 1.2 → 1.3', null],
  ['hub.lan:5000/wiki', 'hub.lan:5000/wiki:2', 'wiki latest → 2', 'unknown'],
  [`redis:7.4${one}`, `redis:8.0${two}`, 'redis 7.4 → 8.0', 'major'],
  [`redis:7.4${one}`, `redis:7.4${two}`, 'redis 7.4 (new digest)', null],
  [`redis:latest${one}`, `redis:latest${two}`, 'redis latest (new digest)', null],
  ['redis:7.4', `redis:7.4${one}`, 'redis 7.4 (pinned to a digest)', null],
  [`redis${one}`, `redis${two}`, 'redis 1f1f1f1f1f1f → 2e2e2e2e2e2e', null],
  ['redis:7.4', 'docker.io/library/redis:7.4', 'redis 7.4 (same image)', null],
  ['gitea/gitea:1.24', 'docker.gitea.com/gitea:1.23', 'gitea/gitea 1.24 → docker.gitea.com/gitea 1.23', 'downgrade'],
  ['redis:7.4', 'valkey/valkey:7.4', 'redis 7.4 → valkey 7.4', 'replaced'],
  ['one/server:1.0', 'two/server:1.0', 'one/server 1.0 → two/server 1.0', 'replaced'],
]

for (const [from, to, text, risk] of references)
  test(text, () => assert.equal([formatImageChange({ from, to }), findImageRisk({ from, to })], [text, risk]))

test('a service that is only added, removed or renamed is not an update', () => {
  const app = (images: Readonly<Record<string, string>>) => ({
    services: Object.entries(images).map(([name, image]) => ({ name, image, mounts: [], ports: [] })),
  })
  const old = app({ web: 'web:1', jobs: 'web:1', db: 'pg:17' })
  const describe = (images: Readonly<Record<string, string>>) => formatImageChanges(listImageChanges(old, app(images)))

  assert.is(describe({ web: 'web:1', jobs: 'web:1', db: 'pg:17', cache: 'redis:8' }), '')
  assert.is(describe({ web: 'web:1', db: 'pg:17' }), '')
  assert.is(describe({ web: 'web:1', jobs: 'web:1', database: 'pg:17' }), '')
  assert.is(describe({ web: 'web:1', jobs: 'web:1', database: 'pg:18' }), 'pg 17 → 18')
  assert.is(describe({ web: 'web:2', jobs: 'web:2', db: 'pg:17', cache: 'redis:8' }), 'web 1 → 2, adds redis 8')
  assert.not(isImageUpdate(undefined, old) || isImageUpdate(old, undefined))
})

test.run()
