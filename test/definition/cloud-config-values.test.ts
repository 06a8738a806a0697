/** A VM's `cloudInit` means to cloud-init what its author wrote. The VM's side is read as YAML 1.1. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

const guestStart =
  'type: vm\nvmid: 100\nnode: n1\naddresses: { lan: 10.9.0.20 }\ncreate:\n  image: local:import/a.qcow2\n'

function check(create: string, files: Readonly<Record<string, string>> = {}) {
  const sources = labValuesToSources({ ...buildSmallLab(), 'guests/web.yaml': guestStart + create, ...files })
  const { lab, problems } = parseAndValidateLab(sources, '', renderers)
  const text = lab && renderLab(lab, renderers, {}).rendering.guests?.['web']?.vendorData?.text
  return { problems, text }
}

function readOnVm(create: string, files?: Readonly<Record<string, string>>): unknown {
  const { problems, text } = check(create, files)
  assert.equal(problems, [])
  return parse(text ?? '', { version: '1.1' })
}

const block = (style: string, ...lines: readonly string[]) =>
  `  cloudInit: ${style}\n${lines.map((line) => `    ${line}\n`).join('')}`

test('switches and numbers reach the VM as a YAML 1.1 reader reads the same lines', () => {
  const config = `{ ssh_pwauth: no, resize_rootfs: Off, ntp: { enabled: YES }, apt: { preserve_sources_list: on },
    swap: { size: 1_048_576, maxsize: 0x100 }, own: [0b101, -017, +5, 0.5, 'no', "0644", !!str off, nO, ~],
    write_files: [{ path: /a, permissions: 0750, append: yes, defer: No }] }`
  const expected: unknown = parse(config, { version: '1.1' })
  assert.equal(readOnVm(`  cloudInit: ${config}`), expected)
  assert.equal(readOnVm('', { 'guest-defaults.yaml': `vm:\n create:\n  cloudInit: ${config}` }), expected)
})

test('what PyYAML takes for text stays text, although YAML 1.2 or the 1.1 specification has a type for it', () => {
  const texts = ['y', 'N', '1e3', '0o644', '089', '-.5', '2031-05-06', '98765432109876543210']
  assert.equal(readOnVm(`  cloudInit: { own: [${texts.join(', ')}] }`), { own: texts })
})

test('a command, a package, a name and a keyboard layout stay as typed', () => {
  const config = `{ runcmd: [[chmod, 0640, /a], [ufw, logging, on], [docker, run, -p, 22:22], true],
    packages: [[python3, 3.10]], keyboard: { layout: no }, write_files: [{ path: /a, content: off }] }`
  assert.equal(readOnVm(`  cloudInit: ${config}`), parse(config, { schema: 'failsafe' }))
})

test('a mode is the same in each of its spellings', () => {
  const files = ['0640', "'0640'", '0o640', '640', '416'].map((mode) => `{ path: /a, permissions: ${mode} }`)
  const config = readOnVm(`  cloudInit: { write_files: [${files.join(', ')}] }`) as {
    write_files: readonly { permissions: string | number }[]
  }
  // As decode_perms in cloud-init's cc_write_files.py.
  const modes = config.write_files.map(({ permissions }) =>
    typeof permissions === 'number' ? permissions : Number.parseInt(permissions.replace('0o', ''), 8),
  )
  assert.equal(modes, [0o640, 0o640, 0o640, 0o640, 0o640])
})

test('a number in base 60 stays text, and each line of its warning gives what it says', () => {
  const { problems, text } = check('  cloudInit: { own: { at: 12:30 } }')
  assert.match(text ?? '', '"12:30"')
  const lines = problems.flatMap(({ help }) => help.match(/at: \S+/g) ?? [])
  assert.equal(
    lines.map((line) => readOnVm(`  cloudInit: { own: { ${line} } }`)),
    [{ own: { at: '12:30' } }, { own: { at: 750 } }],
  )
})

test('a pasted cloud-config or script reaches the VM unchanged', () => {
  for (const lines of [
    ['#cloud-config', '# Why not.', 'ssh_pwauth: no', 'write_files: [{ path: /a, content: !!binary aGk= }]'],
    ['#!/bin/sh', 'if true; then', '\tdate', 'fi'],
    ['## template: jinja', '#cloud-config', '{% if true %}', 'timezone: UTC', '{% endif %}'],
  ])
    assert.equal(check(block('|', ...lines)), { problems: [], text: `${lines.join('\n')}\n` })
})

test('pasted text gets the checks of a file', () => {
  const listRules = (...lines: readonly string[]) => check(block('|', ...lines)).problems.map(({ rule }) => rule)
  assert.equal(listRules('#cloud-config', 'password: hunter2'), ['cloud-init-secret'])
  assert.equal(listRules('#cloud-config', 'hostname: other'), ['cloud-init-key-overridden'])
  assert.equal(listRules('#cloud-config', 'packages:', '  - a', ' - b'), ['cloud-init-syntax'])
})

test('text that cloud-init would ignore is refused, and its help makes it work', () => {
  const data = 'packages: [jq]'
  const [folded] = check(block('>', '#cloud-config', data)).problems
  const [, style = ''] = /write {2}cloudInit: (\S+)/.exec(folded?.help ?? '') ?? []
  assert.equal(readOnVm(block(style, '#cloud-config', data)), { packages: ['jq'] })

  const [headless] = check(block('|', data)).problems
  assert.equal(readOnVm(block('|', headless?.help.split('  ')[1] ?? '', data)), { packages: ['jq'] })
})

test.run()
