/** The help for a mistake in a guest's file names the line to write. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { guestLabFiles } from '../deployment/labs/guest-lab.ts'

function check(text: string, defaults?: string): string {
  const type = text.includes('clone') || text.includes('image') ? 'vm' : 'lxc'
  const files = {
    ...guestLabFiles,
    'guests/wiki.yaml': `type: ${type}\nvmid: 110\nnode: pve1\naddresses: { public: 192.0.2.110 }\n${text}\n`,
    ...(defaults === undefined ? {} : { 'guest-defaults.yaml': defaults }),
  }
  const sources = Object.entries(files).map(([path, content]) => ({ path, text: content }))
  return parseAndValidateLab(sources, '', renderers)
    .problems.filter(({ file, rule }) => /wiki|defaults/.test(file) && !rule.includes('gateway'))
    .map(({ severity, message, help }) => `${severity}: ${message} | ${help}`)
    .join('\n')
}

const defaults = 'lxc: { create: { cores: 1 } }'

test('a value that cannot have a comma is reported with the part that the host gets', () => {
  assert.is(
    check('create: { bindMounts: { /films/: { source: /pool/Drama, Comedy } } }', defaults),
    'error: YAML ends the value of "source" at the comma, so it is "/pool/Drama" instead of "/pool/Drama, Comedy" | write a value without a comma, or  source: /pool/Drama  to keep what the host gets. If this is intended, add  { rule: key-without-value, subject: wiki, reason: WHY }  to the list "acceptWarnings" in lab.yaml',
  )
  assert.match(check('create: { bindMounts: { /a: { source: /b, readonly } } }', defaults), 'did you mean "readOnly"')
})

for (const [text, help] of [
  ['create: { bindMounts: { /data: /pool/data } }', 'write  /data: { source: /pool/data }'],
  ['create: { mounts: { /data: 20GiB } }', 'write  /data: { disk: 20GiB }'],
  ['tags: [web, 20.10]', "write  '20.10'"],
  ['tags: 20.10', "write  tags: '20.10'"],
  ['create: { clone: 900, options: { balloon: 1.5G } }', 'write  balloon: 1536  as a whole number of MiB'],
  ['create: { description: Notes }', "move it under create.options, which takes Proxmox VE's own keys"],
  ['create: { cpulimit: 2 }', "move it under create.options, which takes Proxmox VE's own keys"],
] as const)
  test(`${text} gets one error, whose help is: ${help}`, () =>
    assert.is(check(text).replace(/^error: .* \| /, ''), help))

test('a map is not suggested with a value that its key would refuse', () => {
  assert.not.match(check('create: { bindMounts: { /data: pool } }'), 'source: pool')
})

test.run()
