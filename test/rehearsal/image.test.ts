/** Tests the image cache with a fake mmdebstrap that changes the folder's timestamp as the real one does. */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { FailureError } from '../../scripts/lib/failure.ts'
import { ensureRootfsImage, ensureHostImages } from '../../scripts/lib/rehearsal/machines/image.ts'
import { createTempFolder } from '../tools/folders.ts'
import { renderEdited } from './edited-lab.ts'

const path = process.env['PATH'] ?? ''

/** Provides an image folder and a fake mmdebstrap whose script finishes with `end`. */
async function withImages(
  end: string,
  run: (images: string, made: () => readonly string[]) => Promise<void>,
): Promise<void> {
  const folder = createTempFolder()
  const log = join(folder, 'log')
  const script = [
    '#!/bin/sh',
    'for word; do case $word in --include=*) packages=$word ;; */.half-*) half=$word ;; esac; done',
    'mkdir "$half" && touch -d 2023-01-01 "$half" || exit',
    `echo "$packages" >>"${log}"`,
    'sleep 0.3',
    end,
  ]
  mkdirSync(join(folder, 'bin'))
  writeFileSync(join(folder, 'bin/mmdebstrap'), `${script.join('\n')}\n`, { mode: 0o755 })
  writeFileSync(log, '')
  process.env['PATH'] = `${join(folder, 'bin')}:${path}`
  try {
    await run(join(folder, 'images'), () => readFileSync(log, 'utf8').split('\n').slice(0, -1))
  } finally {
    process.env['PATH'] = path
  }
}

const onBuild = () => {}

test('concurrent requests for an image share one build, and do not disturb the build of another image', () =>
  withImages('', async (folder, made) => {
    const first = ensureRootfsImage({ packages: ['a'], debian: 12 }, { folder, onBuild })
    while (made().length === 0) await sleep(10)
    const others = [['b'], ['a'], ['a']].map((packages) =>
      ensureRootfsImage({ packages, debian: 12 }, { folder, onBuild }),
    )
    const images = await Promise.all([first, ...others])
    assert.is(new Set(images).size, 2)
    assert.equal(made().toSorted(), ['--include=a', '--include=b'])
    const there = readdirSync(folder).filter((name) => !name.startsWith('.lock-'))
    assert.equal(
      there.toSorted().map((name) => join(folder, name)),
      [...new Set(images)].toSorted(),
    )
    await ensureRootfsImage(
      { packages: ['a'], debian: 12 },
      { folder, onBuild: () => assert.unreachable('it is there') },
    )
  }))

test("each host's image has the release that it runs after the change, and equal hosts share an image", () =>
  withImages('', async (folder, made) => {
    const before = await renderEdited('test/labs/trio', [])
    const after = await renderEdited('test/labs/trio', [
      ['lab.yaml', 'platform: debian', 'platform: debian\ndebian: 13'],
      ['nodes/n3.yaml', 'id: 3', 'id: 3\ndebian: 12'],
    ])
    const suites: string[] = []
    const images = await ensureHostImages([before.rendering, after.rendering], {
      folder,
      onBuild: (_, suite) => suites.push(suite),
    })
    assert.equal(Object.keys(images), ['n1', 'n2', 'n3'])
    assert.is(images['n1']?.folder, images['n2']?.folder)
    assert.is.not(images['n1']?.folder, images['n3']?.folder)
    assert.equal(suites.toSorted(), ['bookworm', 'trixie'])
    assert.is(made().length, 2)
  }))

test('a failed image build leaves nothing behind, and the next request tries again', () =>
  withImages('echo no room >&2; exit 7', async (folder, made) => {
    for (const _ of [1, 2]) {
      const error = await ensureRootfsImage({ packages: ['a'], debian: 12 }, { folder, onBuild }).catch(
        (caught: unknown) => caught,
      )
      assert.instance(error, FailureError)
      assert.match((error as FailureError).failure.what, 'no room')
      assert.equal(
        readdirSync(folder).filter((name) => !name.startsWith('.lock-')),
        [],
      )
    }
    assert.is(made().length, 2)
  }))

test.run()
