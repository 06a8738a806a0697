/**
 * Whether a hand-written file is equivalent to the rendered one. If that cannot be determined, the files count as
 * different.
 */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { FileSyntax } from '../../../renderers/renderer.ts'
import { isEquivalentConfig } from '../../../scripts/lib/bundle/equivalent-config.ts'

const tinc: FileSyntax = { comments: '#', between: '=', foldsKeys: true, order: 'keys', sets: ['connectto'] }
const corosync: FileSyntax = { comments: '#', indents: true, between: ':', order: 'keys', blocks: true }
const links: FileSyntax = { ...corosync, idle: ['bindnetaddr'], naming: ['linknumber'] }
const keepalived: FileSyntax = { comments: '#!', inline: true, indents: true, between: ' ', order: 'lines' }
const dnsmasq: FileSyntax = { comments: '#', inline: true, indents: true, between: '=', order: 'keys' }

const pem = (body: string) => `-----BEGIN RSA PUBLIC KEY-----\n${body}\n-----END RSA PUBLIC KEY-----\n`
const mesh = 'Name = n1\nMode = switch\nConnectTo = n2\nConnectTo = n3\n'
const ring = 'nodelist {\n  node {\n    name: a\n    nodeid: 1\n  }\n  node {\n    name: b\n    nodeid: 2\n  }\n}\n'

const cases: readonly (readonly [rule: string, syntax: FileSyntax, one: string, other: string, isSame: boolean])[] = [
  [
    'comments, blanks around "=", capitals and the order of keys',
    tinc,
    mesh,
    '# mine\nconnectto=n3\nMODE=  switch\n\nConnectTo = n2 \nNAME = n1\n',
    true,
  ],
  ['another value', tinc, mesh, mesh.replace('n3', 'n4'), false],
  ['a value in capitals', tinc, mesh, mesh.replace('switch', 'Switch'), false],
  ['a line twice', tinc, mesh, `${mesh}Mode = switch\n`, false],
  ['an inline comment in a syntax that has none', tinc, mesh, mesh.replace('switch', 'switch # all'), false],
  ['an indented line in a syntax without indentation', tinc, mesh, mesh.replace('Mode', ' Mode'), false],
  ['a line of spaces, which makes tinc exit', tinc, mesh, `${mesh}  \n`, false],
  ['a value with "=" and blanks in it', tinc, 'A b = c\n', 'A b=c\n', false],
  [
    'addresses that are tried in another order',
    tinc,
    'Address = a\nAddress = b\n',
    'Address = b\nAddress = a\n',
    false,
  ],
  [
    'settings in another order before a key',
    tinc,
    `Port = 1\nAddress = a\n${pem('AB')}`,
    `Address = a\n# x\nPort = 1\n${pem('AB')}`,
    true,
  ],
  ['another key', tinc, pem('AB'), pem('AC'), false],
  ['a key in capitals', tinc, pem('AB'), pem('ab'), false],
  ['a key with a line that looks like a comment', tinc, pem('AB'), pem('#x\nAB'), false],
  [
    'reordered and reformatted blocks',
    corosync,
    `a {\n  b: 1\n  c: 2\n}\n${ring}`,
    `${ring}\na{\n\tc:2\n # why\n\tb:   1\n}\n`,
    true,
  ],
  [
    'nodes in another order',
    corosync,
    ring,
    ring.replaceAll(/name: (a|b)/g, (name) => (name.endsWith('a') ? 'name: b' : 'name: a')),
    false,
  ],
  [
    'a block with only ineffective settings',
    links,
    'a {\nx: 1\n}\nb {\nlinknumber: 0\n}\n',
    'b {\nbindnetaddr: 1\n}\na {\nx: 1\n}\n',
    true,
  ],
  ['a setting of another link', links, 'b {\nlinknumber: 1\nx: 1\n}\n', 'b {\nbindnetaddr: 1\nx: 1\n}\n', false],
  ['a setting in another block', corosync, 'a {\nx: 1\n}\nb {\n}\n', 'a {\n}\nb {\nx: 1\n}\n', false],
  ['an unclosed block', corosync, 'a {\nx: 1\n}\n', 'a {\nx: 1\n', false],
  [
    'different spacing, and inline comments',
    keepalived,
    'x {\n    vip 10.0.0.1/24 dev a\n}\n',
    'x   {\nvip 10.0.0.1/24   dev a ! mine\n}\n',
    true,
  ],
  ['reordered lines in an order-sensitive syntax', keepalived, 'a 1\nb 2\n', 'b 2\na 1\n', false],
  ['blanks in a string', keepalived, 'run "a  b"\n', 'run "a b"\n', false],
  ['a "#" in a string', keepalived, 'run "a #b"\n', 'run "a #c"\n', false],
  ['a "#" in a multi-line string', keepalived, 'run "a\n#b"\n', 'run "a\n#c"\n', false],
  ['a comment with a line continuation', keepalived, 'a 1\n', 'a 1\n# \\\n', false],
  ['a part of a word that looks like a comment', keepalived, 'pass a#b\n', 'pass a\n', false],
  [
    'options in another order',
    dnsmasq,
    'port=53\nserver=a\nserver=b\n',
    'server = a # first\nserver=b\nport=53\n',
    true,
  ],
  ['servers in another order', dnsmasq, 'server=a\nserver=b\n', 'server=b\nserver=a\n', false],
  ['a missing final newline', dnsmasq, 'port=53\n', '# x\nport=53', false],
  ['a line that is too long for the daemon', dnsmasq, 'port=53\n', `#${'x'.repeat(1030)}port=54\nport=53\n`, false],
  ['CRLF line endings', dnsmasq, 'port=53\n', 'port=53\r\n', false],
]

for (const [rule, syntax, one, other, isSame] of cases)
  test(`${isSame ? 'equivalent' : 'not known to be equivalent'}: ${rule}`, () => {
    assert.is(isEquivalentConfig(syntax, one, other), isSame)
    assert.is(isEquivalentConfig(syntax, other, one), isSame)
  })

test('without a syntax, only identical files are equivalent', () => {
  assert.is(isEquivalentConfig(undefined, 'a\n', 'a\n'), true)
  assert.is(isEquivalentConfig(undefined, 'a\n', 'a\n\n'), false)
})

const word = fc.stringMatching(/^[a-z0-9./:-]{1,8}$/)
const syntaxes = { tinc, corosync, keepalived, dnsmasq }
const anySyntax = fc.constantFrom(...Object.values(syntaxes))
const settings = fc.array(fc.tuple(fc.stringMatching(/^[a-z_]{1,6}$/), word), { minLength: 1, maxLength: 6 })

function textOf({ between }: FileSyntax, pairs: readonly (readonly [string, string])[], blanks = ''): string {
  const sign = between === ' ' ? ` ${blanks}` : `${blanks}${between}${blanks}`
  return pairs.map(([key, value]) => `${key}${sign}${value}\n`).join('')
}

test('comments, empty lines, indentation and spaces are ignored if the syntax allows them', async () => {
  const noise = fc.constantFrom('', '# a "comment" {', '#}', "# don't")
  await fc.assert(
    fc.property(
      anySyntax,
      settings,
      fc.array(noise),
      fc.constantFrom('', ' ', '\t  '),
      (syntax, pairs, extra, blanks) => {
        const lines = textOf(syntax, pairs, blanks).split('\n').slice(0, -1)
        const indent = syntax.indents === true ? blanks : ''
        const noisy = lines.flatMap((line, at) => [...extra.slice(at, at + 2), `${indent}${line}${blanks}`])
        assert.is(isEquivalentConfig(syntax, textOf(syntax, pairs), `${noisy.join('\n')}\n`), true)
      },
    ),
  )
})

test('a changed value, an added line or a removed line makes two files different', async () => {
  await fc.assert(
    fc.property(anySyntax, settings, word, fc.nat(), (syntax, pairs, value, any) => {
      const at = any % pairs.length
      const [key, is] = pairs[at] as readonly [string, string]
      const text = textOf(syntax, pairs)
      fc.pre(value !== is)
      assert.is(isEquivalentConfig(syntax, text, textOf(syntax, pairs.with(at, [key, value]))), false)
      assert.is(isEquivalentConfig(syntax, text, textOf(syntax, [...pairs, [key, is]])), false)
      assert.is(isEquivalentConfig(syntax, text, textOf(syntax, pairs.toSpliced(at, 1))), false)
    }),
  )
})

test.run()
