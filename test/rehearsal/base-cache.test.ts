import { chmodSync, existsSync, mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import {
  loadCachedBase,
  saveCachedBase,
  baseCachePath,
  type CachedBaseKeys,
} from '../../scripts/lib/rehearsal/base-cache.ts'
import type { RehearsalRequest } from '../../scripts/lib/rehearsal/request.ts'
import { renderEdited } from './edited-lab.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const test = suiteWithFolder('the base cache')
const rootTest = testUnlessSkipped(process.getuid?.() === 0 ? null : 'needs root', test)

const belongings: CachedBaseKeys = {
  client: { privateKey: 'made up', publicKey: 'made up' },
  knownHosts: '192.0.2.1 made up',
  generatedSecrets: { 'password router': 'made up' },
  runs: 3,
}
const copy = async (folder: string) => {
  writeFileSync(join(folder, 'a.tar'), 'disk')
  return await Promise.resolve(belongings)
}

test('only its owner can read a cached base', async ({ folder }) => {
  const bases = join(folder, 'bases')
  await saveCachedBase(join(bases, 'one'), copy)
  assert.is(statSync(bases).mode & 0o777, 0o700)
  assert.is(statSync(join(bases, 'one')).mode & 0o777, 0o700)
})

rootTest('a cached base is loaded as it was saved', async ({ folder }) => {
  const bases = join(folder, 'bases')
  await saveCachedBase(join(bases, 'one'), copy)
  const found = await loadCachedBase(join(bases, 'one'))
  assert.equal(found, { folder: join(bases, 'one'), metadata: belongings })
  assert.is(await loadCachedBase(join(bases, 'another')), null)
})

test('the cache keeps the four newest bases, and nothing of a failed save', async ({ folder }) => {
  for (const name of ['a', 'b', 'c', 'd', 'e', 'f']) {
    await saveCachedBase(join(folder, name), copy)
    await new Promise((resolve) => setTimeout(resolve, 10))
  }
  assert.equal(readdirSync(folder).toSorted(), ['c', 'd', 'e', 'f'])
  const full = () => Promise.reject(new Error('no space left on device'))
  await saveCachedBase(join(folder, 'g'), full).then(
    () => assert.unreachable(),
    (error: Error) => assert.is(error.message, 'no space left on device'),
  )
  assert.equal(readdirSync(folder).toSorted(), ['d', 'e', 'f'])
})

test('a damaged or world-writable base is removed and reported as unusable', async ({ folder }) => {
  const damages = {
    damaged: (place: string) => writeFileSync(join(place, 'belongings.json'), '{'),
    open: (place: string) => chmodSync(place, 0o777),
  }
  for (const [name, damage] of Object.entries(damages)) {
    const place = join(folder, name)
    await saveCachedBase(place, copy)
    damage(place)
    await loadCachedBase(place).then(
      () => assert.unreachable(),
      (error: unknown) => assert.is(error instanceof FailureError && error.failure.code, 'kept-base-unusable'),
    )
    assert.not(existsSync(place))
  }
})

test('the cache key depends on the base, the network and the images, but not on the change', async ({ folder }) => {
  const lab = 'docs/examples/demo'
  const { rendering } = await renderEdited(lab, [])
  const other = await renderEdited(lab, [['networks.yaml', 'mtu: 1400', 'mtu: 1380']])
  const image = join(folder, 'image')
  mkdirSync(join(image, 'var/lib/dpkg'), { recursive: true })
  const installed = (text: string) => writeFileSync(join(image, 'var/lib/dpkg/status'), text)
  installed('Package: tinc\nVersion: 1.0.36-2\n')
  const images = { pve1: { folder: image, packages: ['tinc'] } }
  const request = { baseCacheFolder: folder, before: rendering, after: rendering, topology: {}, images }
  const place = (changes: object) => baseCachePath({ ...request, ...changes } as unknown as RehearsalRequest)
  const first = await place({})
  assert.is(await place({ after: other.rendering }), first, 'the change itself does not matter')
  const others = [
    await place({ before: other.rendering }),
    await place({ topology: { nodes: [] } }),
    await place({ images: { pve1: { folder: image, packages: ['tinc', 'chrony'] } } }),
  ]
  installed('Package: tinc\nVersion: 1.0.36-3\n')
  others.push(await place({}))
  assert.is(new Set([first, ...others]).size, 5)
  assert.is(await place({ baseCacheFolder: undefined }), null)
  assert.is(await place({ before: { ...rendering, guests: { dns2: {} } } }), null, 'the base creates a guest')
})

test.run()
