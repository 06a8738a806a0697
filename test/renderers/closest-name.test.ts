import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findClosestName, formatDidYouMean } from '../../renderers/shared/did-you-mean.ts'

const cases: readonly (readonly [string, readonly string[], string | null])[] = [
  ['clster', ['cluster', 'services'], 'cluster'],
  ['ADDRESSES', ['addresses', 'id'], 'addresses'],
  ['tincc', ['corosync', 'tinc'], 'tinc'],
  ['tnic', ['tinc'], 'tinc'],
  ['phsyical', ['physical'], 'physical'],
  ['pve9', ['pve2', 'pve1'], 'pve1'],
  ['backup', ['cluster', 'public'], null],
  ['x', ['id'], null],
  ['', ['id'], null],
  ['id', [], null],
  ['unencrypted', ['encrypted'], null],
  ['unencrpyted', ['encrypted'], null],
  ['managed', ['unmanaged'], null],
  ['include', ['exclude'], null],
  ['maxSize', ['minSize'], null],
  ['stdoutNot', ['stdout'], null],
  ['rw', ['ro'], null],
  ['create.nopreempt', ['create.preempt'], null],
  ['unatended', ['attended', 'unattended'], 'unattended'],
  ['nterface', ['interface'], 'interface'],
  ['onboot', ['boot'], 'boot'],
]

for (const [word, candidates, meant] of cases) {
  test(`the closest match for "${word}" among [${candidates.join(', ')}] is ${meant ?? 'none'}`, () => {
    assert.is(findClosestName(word, candidates), meant)
  })
}

test('a name of a million characters has no match', () => {
  assert.is(findClosestName('x'.repeat(1_000_000), ['cluster']), null)
})

test('up to three equally close names are suggested, and otherwise all names are listed', () => {
  assert.is(formatDidYouMean('pve', ['pve2', 'pve1'], 'node'), 'did you mean "pve1" or "pve2"?')
  assert.is(formatDidYouMean('pve', ['b12', 'pve3', 'pve2', 'pve1'], 'node'), 'did you mean "pve1", "pve2" or "pve3"?')
  assert.is(formatDidYouMean('pve', ['pve1', 'pve1'], 'node'), 'did you mean "pve1"?')
  assert.is(formatDidYouMean('pve', ['pve4', 'pve3', 'pve2', 'pve1'], 'node'), 'choose one of pve1, pve2, pve3, pve4')
})

test('the refused name is never offered as its own correction', () => {
  assert.is(formatDidYouMean('nas', ['nas', 'nas2'], 'host'), 'did you mean "nas2"?')
  assert.is(formatDidYouMean('nas', ['nas', 'db', 'wiki'], 'host'), 'choose one of db, wiki')
})

test('without a close name, the help lists up to twelve valid names', () => {
  assert.is(formatDidYouMean('zzz', ['b', 'a'], 'network'), 'choose one of a, b')
  assert.is(formatDidYouMean('zzz', ['a', 'a'], 'network'), 'the only valid value is "a"')
  assert.is(formatDidYouMean('zzz', [], 'network'), 'there is no network yet: add it, or remove "zzz" here')
  assert.match(
    formatDidYouMean(
      'zzz',
      Array.from({ length: 40 }, (_, i) => `n${i + 10}`),
      'network',
    ),
    /^choose one of (n\d+, ){12}…$/,
  )
})

test.run()
