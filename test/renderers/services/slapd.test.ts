/** Tests which slapd changes would leave a server with an empty directory. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { slapd } from '../../../renderers/slapd/index.ts'
import type { Json, Lab } from '../../../renderers/renderer.ts'
import { withLabValue } from '../changed.ts'
import { loadTestLab } from '../lab-folder.ts'

const visited = await loadTestLab('visited')
const set = (key: string, value: Json | undefined) => withLabValue(visited, ['services', 'slapd', key], value)
const way = (before: Lab, after: Lab) => slapd.transition(slapd.settings(before), slapd.settings(after))

for (const [what, after, why] of [
  ['another base', set('base', 'dc=other'), /base DN changes from dc=visited,dc=example to dc=other/],
  [
    'a first server that had no copy',
    set('hosts', ['home1', 'people1']),
    /primary server changes from people1 to home1/,
  ],
] as const) {
  test(`${what}: refused, with how to take the people along`, () => {
    const transition = way(visited, after)
    if (transition.kind !== 'refuse') throw new Error(transition.kind)
    assert.match(transition.why, why)
    assert.match(transition.manual, /^On people1: ldapsearch .* -b dc=visited,dc=example >people\.ldif.* ldapadd/)
  })
}

test('a copy takes over once the server that it copied copies from it', () => {
  const after = set('hosts', ['people2', 'people1'])
  assert.is(way(visited, after).kind, 'rolling')
  const [group] = slapd.groups(slapd.settings(after))
  assert.equal(
    group?.members.map(({ host }) => host),
    ['people1', 'people2'],
  )
})

test('all else changes by a restart, and it comes and goes', () => {
  const { slapd: _, ...services } = visited.services
  const without = { ...visited, services }
  assert.is(way(visited, set('readers', undefined)).kind, 'rolling')
  assert.equal([way(without, visited).kind, way(visited, without).kind], ['rolling', 'rolling'])
})

test('a server alone has no password for copies', () => {
  const files = slapd.parts('people1', slapd.settings(set('hosts', ['people1']))['people1']!)[0]!.files
  assert.not.match(JSON.stringify(files), 'slapd.copies.password')
})

test.run()
