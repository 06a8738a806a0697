/** The warning for a YAML or JSON file in files/ or apps/ that does not parse. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'

const lab = {
  ...buildSmallLab('services/apps.yaml: { shop: { hosts: [web] } }'),
  'apps/shop/compose.yaml': 'services:\n  web:\n    image: web:1.0\n',
}

function locateWarning(path: string, text: string): string | undefined {
  const found = listLabProblems({ ...lab, [path]: text }).find(({ rule }) => rule === 'file-syntax')
  return found && `${found.severity} ${found.file}:${found.line}:${found.column}`
}

for (const [name, text, position] of [
  ['a.yml', 'a: 1\nb: [2\n', '2:4'],
  ['a.YAML', 'a: 1\n---\nb: 1\nb: 2\n', '4:1'],
  ['a.json', '{\n  "a": 1\n  "b": 2\n}\n', '3:3'],
  ['a.json', '\uFEFF{\r\n  "a": [1,\r\n  ]\r\n}', '2:10'],
  ['a.json', '{\n  "a": tru,\n  "b": "\\u00e4"\n}\n', '2:11'],
  ['a.json', '{\n  // note\n}\n', '2:3'],
  ['a.json', '{\n  "a": {}\n\n', '2:9'],
  ['a.json', '{}\n}\n', '2:1'],
] as const) {
  test(`${name} with ${JSON.stringify(text)} gets a warning at ${position}`, () => {
    for (const path of [`files/all/etc/${name}`, `apps/shop/conf/${name}`])
      assert.is(locateWarning(path, text), `warning lab/${path}:${position}`)
  })
}

for (const [name, text] of [
  ['a.yaml', 'a: 1\n---\nb: 2\n...\n'],
  ['a.yaml', 'automation: !include a.yaml\nkey: !secret key\nall: !include_dir_merge_list a/\n'],
  ['a.yaml', ''],
  ['a.yaml.njk', '{% if a %}\n'],
  ['acme.json', ''],
  ['rows.json', '{"a":1}\n{"a":2}\n'],
  ['a.json', '\uFEFF{}'],
  ['tsconfig.json', '{ /* note */ }'],
] as const) {
  test(`${name} with ${JSON.stringify(text)} gets no warning`, () => {
    assert.is(locateWarning(`apps/shop/${name}`, text), undefined)
  })
}

test('the warning quotes no value of a JSON file', () => {
  const problems = listLabProblems({ ...lab, 'apps/shop/a.json': '{\n"a": "Zq81xWv03kLm",\nb }' })
  assert.match(JSON.stringify(problems), 'file-syntax')
  assert.not.match(JSON.stringify(problems), 'Zq81')
})

test.run()
