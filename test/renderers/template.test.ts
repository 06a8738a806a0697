import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  compileTemplateModule,
  template,
  TemplateError,
  type Placeholder,
  type Template,
} from '../../renderers/shared/templates/template.ts'

const secret: Placeholder = { secret: 'tinc.cluster.pve1', kind: 'rsa-key-pair', half: 'private' }
const serial: Placeholder = { serial: 'corosync' }

function render(text: string, values: object = {}) {
  return template({ name: 'x.njk', text }, values)
}

test('text, loops and conditions render to a single text segment', () => {
  const text =
    '# {{ title }}\n{% for one in list %}\n{{ loop.index }} {{ one }}\n{% endfor %}\n{% if no %}\nno\n{% endif %}\n'
  assert.equal(render(text, { title: 'a "b" <c>', list: ['x', 'y'], no: null }), ['# a "b" <c>\n1 x\n2 y\n'])
})

test('a placeholder becomes its own segment each time it is printed, at any depth in the values', () => {
  const values = { a: { list: [secret] }, version: serial }
  assert.equal(render('{{ a.list[0] }}\nv {{ version }} {{ version }}\n', values), [
    secret,
    '\nv ',
    serial,
    ' ',
    serial,
    '\n',
  ])
})

test('a precompiled template renders the same, and reports the line of an undefined name', async () => {
  const file = { name: 'x.njk', text: '{% for one in list %}\n{{ one | upper }} "{{ hole }}"\n{% endfor %}\n' }
  const module = `data:text/javascript,${encodeURIComponent(compileTemplateModule(file))}`
  const { default: built } = (await import(module)) as { readonly default: Template }
  const values = { list: ['a', 'b'], hole: secret }
  const inAFolder = { ...built, name: 'built.njk' }
  assert.ok(built.compiled)
  assert.equal(template(inAFolder, values), template(file, values))
  assert.throws(() => template(inAFolder, { list: [] }), /^built\.njk:2: "hole" is not defined/)
})

const wrong: readonly (readonly [what: string, text: string, values: object, message: RegExp])[] = [
  ['an unknown name that is printed', '\n{{ nope }}', {}, /^x\.njk:2: "nope" is not defined/],
  ['an unknown name in a filter', '{{ nope | upper }}', {}, /^x\.njk:1: "nope" is not defined/],
  ['an unknown name in a condition', '\n\n{% if nope %}{% endif %}', {}, /^x\.njk:3: "nope" is not defined/],
  ['an unknown name in a loop', '{% for a in nope %}{% endfor %}', {}, /^x\.njk:1: "nope" is not defined/],
  ['an unknown name in a comparison', '{% if nope == 1 %}{% endif %}', {}, /"nope" is not defined/],
  ['an unknown name in a list', '{{ [nope, "a"] | join }}', {}, /"nope" is not defined/],
  ['a loop’s name outside its loop', '{% for a in l %}{% endfor %}{{ a }}', { l: [1] }, /"a" is not defined/],
  ['a name set inside a condition', '{% if l %}{% set z = 1 %}{% endif %}{{ z }}', { l: [1] }, /"z" is not defined/],
  ['an unknown member', '\n{{ a.nope }}', { a: { b: 1 } }, /^x\.njk:2: "nope" is not defined; available: b/],
  ['an unknown member in a condition', '{% if a.nope %}{% endif %}', { a: {} }, /"nope" is not defined/],
  ['an unknown member in a loop', '{% for b in a.nope %}{% endfor %}', { a: {} }, /"nope" is not defined/],
  ['a member of null', '{{ a.b.c }}', { a: { b: null } }, /cannot look up "c" in null/],
  ['an index beyond the end of a list', '{{ a[3] }}', { a: [1] }, /"3" is not defined; available: a list of length 1/],
  ['printing null', '{{ a }}', { a: null }, /^x\.njk:1: the value to print is undefined or null/],
  ['null in a filter', '{{ a | upper }}', { a: null }, /the filter "upper" is undefined or null/],
  ['a map that is printed', '{{ a }}', { a: { b: 1 } }, /^x\.njk:1: a map cannot be printed/],
  ['a list that is printed', '{{ a }}', { a: [1] }, /^x\.njk:1: a list cannot be printed/],
  ['a map in a filter', '{{ a | join(",") }}', { a: [{ b: 1 }] }, /a map cannot be passed to the filter/],
  ['a loop with one name over a map', '{% for b in a %}{% endfor %}', { a: { b: 1 } }, /needs two variables/],
  ['a loop over a text', '{% for b in a %}{% endfor %}', { a: 'abc' }, /which is not a list/],
  ['texts that are joined by "~"', '{{ "a" ~ a }}', { a: 1 }, /cannot be used/],
  ['arithmetic', '{{ a * 2 }}', { a: 1 }, /arithmetic cannot be used/],
  ['a call', '{{ range(3) }}', {}, /function calls cannot be used/],
  ['access to the Function constructor', '{{ ({}).constructor.constructor("x")() }}', {}, /cannot/],
  ['an inherited member', '{{ a.constructor }}', { a: {} }, /"constructor" is not defined/],
  ['an inherited name', '{{ constructor }}', {}, /"constructor" is not defined/],
  [
    'an inherited member with a computed name',
    '{{ a[b] }}',
    { a: {}, b: 'constructor' },
    /"constructor" is not defined/,
  ],
  ['a filter that looks up attributes', '{{ a | sum("constructor") }}', { a: [1] }, /there is no filter "sum"/],
  ['an attribute for a filter', '{{ a | join(",", "constructor") }}', { a: [1] }, /takes at most 1 argument/],
  ['an included file', '{% include "/etc/passwd" %}', {}, /"Include" cannot be used/],
  ['a macro', '{% macro m() %}{% endmacro %}', {}, /"Macro" cannot be used/],
  ['a block that is not closed', '{% if a %}', { a: 1 }, /^x\.njk: .*got end of file/],
  ['a value with a newline', 'a\n{{ a }}', { a: 'x\nevil' }, /^x\.njk:2: "x\\nevil" contains a line break/],
  ['a value with a sentinel', '{{ a }}', { a: '\ue000' }, /contains a line break or another unprintable character/],
  ['a template with a sentinel', '\ue000{{ a }}', { a: 1 }, /reserved for placeholders/],
  ['a value with a bidirectional control character', '{{ a }}', { a: 'x\u202e' }, /unprintable character/],
  [
    'a placeholder that is never printed',
    '{{ a }}',
    { a: 1, key: secret },
    /the secret "tinc\.cluster\.pve1" \(private\) is never printed/,
  ],
  ['a placeholder in a filter', '{{ key | upper }}', { key: secret }, /cannot be passed to the filter "upper"/],
  [
    'a list of placeholders in a filter',
    '{{ keys | join(",") }}',
    { keys: [secret] },
    /cannot be passed to the filter "join"/,
  ],
  ['a member of a placeholder', '{{ key.secret }}', { key: secret }, /cannot look up "secret" in a placeholder/],
]

for (const [what, text, values, message] of wrong) {
  test(`${what} is refused with a template error`, () => {
    assert.throws(
      () => render(text, values),
      (error: unknown) => {
        assert.instance(error, TemplateError)
        assert.match((error as Error).message, message)
        return true
      },
    )
  })
}

test('no value can inject a line break or a placeholder', async () => {
  const anything = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.constantFrom('\n', '\r', '\u2028', '\u0085', '\v', '\ue000{}\ue001'),
  )
  await fc.assert(
    fc.property(anything, anything, (before, after) => {
      const value = before + after
      try {
        assert.equal(render('a {{ value }} b\n', { value }), [`a ${value} b\n`])
      } catch (error) {
        assert.instance(error, TemplateError)
        return
      }
      assert.is(value.split(/[\n\r\v\f\u0085\u2028\u2029]/).length, 1)
    }),
  )
})

test('a value that looks like a template is printed as it is', () => {
  assert.equal(render('{{ a }}', { a: '{{ 1 }}{% if %}' }), ['{{ 1 }}{% if %}'])
})

test.run()
