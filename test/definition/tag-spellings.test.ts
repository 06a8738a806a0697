/** Tags that differ only in case are reported at the host that is left out. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import { renderLabFiles } from './valid-lab.ts'

function check(...patches: readonly string[]): readonly Problem[] {
  return listLabProblems(buildSmallLab(...patches)).filter(({ rule }) => rule === 'tag-case-differs')
}

const lowerCase = 'guests/web.yaml: { tags: [zone, edge], create: {} }'
const capital = 'nodes/n1.yaml: { tags: [Edge] }'
const motd = 'services/custom.yaml: { motd: { title: Motd, layer: access, hosts: [web], files: [/etc/motd] } }'

for (const [selector, patches, effect] of [
  ['the defaults', [capital, 'guest-defaults.yaml: { tags: { Edge: { memory: 3000MiB } } }'], /memory: 3000/],
  ['a folder', [motd, 'files/all/etc/motd: plain', 'files/Edge/etc/motd: outermost'], /outermost/],
  ['a template', [motd, `files/all/etc/motd.njk: "outer{{ 'most' if 'Edge' in host.tags else '' }}"`], /outermost/],
] as const) {
  test(`the help gives a host the spelling of ${selector}`, () => {
    const render = (...more: string[]) => JSON.stringify(renderLabFiles(buildSmallLab(lowerCase, ...patches, ...more)))
    const problems = check(lowerCase, ...patches)
    assert.equal(
      problems.map(({ file, severity, excerpt }) => [file, severity, excerpt.trim()]),
      [['lab/guests/web.yaml', 'warning', '"edge"']],
    )

    const correction = `guests/web.yaml: { ${problems[0]!.help.split('  ')[1]} }`
    assert.not.match(render(), effect)
    assert.match(render(correction), effect)
    assert.equal(check(lowerCase, ...patches, correction), [])
  })
}

test('the help gives a host the spelling of a service', () => {
  const patches = [
    capital,
    'nodes/n2.yaml: { tags: [edge] }',
    'services/resolver.yaml: { hosts: [Edge], servers: [10.9.0.253] }',
  ]
  const render = (...more: string[]) =>
    JSON.stringify(renderLabFiles(buildSmallLab(...patches, ...more)).hosts['n2'] ?? {})
  const correction = `nodes/n2.yaml: { ${check(...patches)[0]!.help.split('  ')[1]} }`

  assert.not.match(render(), '10.9.0.253')
  assert.match(render(correction), '10.9.0.253')
})

test('if neither spelling selects anything, the more common one stays, or else that in lower case', () => {
  const listHelp = (...more: string[]) => check(lowerCase, capital, ...more).map(({ help }) => help)
  assert.equal(listHelp(), ['write  tags: [edge]'])
  assert.equal(listHelp('nodes/n2.yaml: { tags: [Edge] }'), ['write  tags: [zone, Edge]'])
})

test('if both spellings select something, the help also renames the selector', () => {
  const [problem] = check(lowerCase, capital, 'services/hosts.yaml: { network: lan, hosts: [edge, Edge] }')
  assert.is(problem?.help, 'write  tags: [edge]  and write "edge" wherever the lab selects "Edge"')
})

test('a capital that leaves no host out is not reported', () => {
  assert.equal(check(capital, 'nodes/n2.yaml: { tags: [Edge] }'), [])
  assert.equal(check('nodes/n1.yaml: { tags: [Edge, edge] }'), [])
  assert.equal(check('nodes/n1.yaml: { tags: [Web] }', motd, 'files/web/etc/motd: plain'), [])
})

test.run()
