/** Files on running hosts may contain anything, so the parsers must accept any input and lose none of it. */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseBracedConfig, type BracedConfigStatement } from '../../renderers/shared/formats/parse-braced-config.ts'
import { parseNetworkInterfacesFile } from '../../renderers/shared/formats/interfaces.ts'
import { parseTincVariables, parseTincUpScript } from '../../renderers/shared/formats/tinc.ts'

const word = fc.stringMatching(/^[a-z0-9./:_-]{1,8}$/)
const line = fc
  .array(fc.oneof(word, fc.constantFrom('{', '}', '\t', '  ')), { maxLength: 6 })
  .map((words) => words.join(' '))
const text = fc.array(line, { maxLength: 12 }).map((lines) => lines.join('\n'))

function wordsOf(statements: readonly BracedConfigStatement[]): readonly string[] {
  return statements.flatMap((one) => [...one.text.split(' '), ...wordsOf(one.body ?? [])]).filter(Boolean)
}

test('parseBracedConfig keeps every word in order, even with unbalanced braces', async () => {
  await fc.assert(
    fc.property(text, (some) => {
      assert.equal(wordsOf(parseBracedConfig(some, /#/)), some.split(/[\s{}]+/).filter(Boolean))
    }),
  )
})

test('the interfaces parser keeps every word', async () => {
  await fc.assert(
    fc.property(text, (some) => {
      const words = parseNetworkInterfacesFile(some).flatMap(({ kind, words: own, options }) => [
        kind,
        ...own,
        ...options.flatMap(({ key, value }) => [key, ...value.split(' ')]),
      ])
      const plain = (all: readonly string[]) => all.filter(Boolean).join(' ').replaceAll('_', '-')
      assert.is(plain(words), plain(some.split(/\s+/)))
    }),
  )
})

test('a tinc variable parses the same with or without "=" and spaces', () => {
  const forms = ['Name = a b', 'Name=a b', 'Name a b', '  Name  =  a b  ', 'Name\ta b']
  for (const form of forms)
    assert.equal(parseTincVariables(`# x\n${form}\n`), [{ name: 'Name', value: 'a b', line: 2 }])
})

test('the tinc-up parser understands ifconfig, ip and brctl, and reports other lines', () => {
  const lines = [
    '#!/bin/sh',
    'ifconfig $INTERFACE 10.0.0.11 netmask 255.255.255.0',
    '/sbin/ip link set dev "$INTERFACE" mtu 1400 master vmbr1 up',
    'ip -6 addr add fd00::1/64 dev ${INTERFACE}',
    'ip route add 10.9.0.0/16 via 10.0.0.1',
  ]
  const found = { addresses: ['10.0.0.11/24', 'fd00::1/64'], bridge: 'vmbr1', mtu: 1400, isUp: true, unknownLines: [5] }
  assert.equal(parseTincUpScript(lines.join('\n')), found)
  assert.equal(parseTincUpScript('ifconfig $INTERFACE 0.0.0.0 up\nbrctl addif vmbr1 $INTERFACE').unknownLines, [])
})

test('no parser throws on arbitrary input', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary', maxLength: 200 }), (some) => {
      for (const read of [parseNetworkInterfacesFile, parseTincVariables, parseTincUpScript]) read(some)
      parseBracedConfig(some, /[#!]/)
    }),
  )
})

test.run()
