/** Each key and each scalar is used as typed, or reported. */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import type { Renderer } from '../../renderers/renderer.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab, type ValidationOptions } from '../../scripts/lib/definition/definition.ts'
import { parseLabFiles } from '../../scripts/lib/definition/parse-lab-files.ts'
import {
  resolveExplainCommandTopic,
  listExplainCommandTopics,
} from '../../scripts/lib/definition/schema/explain-topics.ts'
import {
  resolveSchemaRef,
  type SchemaForm,
  type SchemaDefinitions,
} from '../../scripts/lib/definition/schema/schema-forms.ts'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { valueAtPath } from '../../scripts/lib/definition/value-at-path.ts'
import { formatYaml, type YamlPath } from '../../scripts/lib/definition/yaml/format-yaml.ts'
import { patchYaml } from '../../scripts/lib/definition/yaml/patch-yaml.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'
import { propertyRuns } from '../tools/cases.ts'

type Files = Readonly<Record<string, string>>

const customSchema = {
  type: 'object',
  properties: {
    values: { type: 'object' },
    release: { type: ['string', 'number'] },
    version: { type: 'number' },
    mode: { type: 'integer' },
    workers: { type: 'integer' },
  },
}
const withCustom: readonly Renderer[] = [...renderers, { ...renderers[0]!, service: 'mine', schema: customSchema }]
const defs = assembleLabJsonSchema(withCustom).$defs as SchemaDefinitions

function parseFiles(files: Files) {
  const sources = labValuesToSources(files)
  return parseLabFiles(sources, withCustom)
}

/** The paths at which a schema takes both text and numbers. */
function listPassThroughPaths(schema: SchemaForm, path: YamlPath): readonly YamlPath[] {
  const form: SchemaForm = resolveSchemaRef(schema, defs)
  const { properties = {}, additionalProperties = form.type === 'object', propertyNames = {}, items } = form
  const alternatives = [...(form.anyOf ?? []), ...(form.oneOf ?? [])]
  const types = [form, ...alternatives].flatMap((each) => resolveSchemaRef(each, defs).type ?? []).join()
  if (/string/.test(types) && /number|integer/.test(types)) return [path]
  const pattern = new RegExp(resolveSchemaRef(propertyNames, defs).pattern ?? '', 'u')
  const findName = () =>
    ['xyz', 'scsi1', '/xyz', '/dev/xyz', 'kernel.xyz_name'].find((name) => pattern.test(name)) ?? '?'
  return [
    ...alternatives.flatMap((each) => listPassThroughPaths(each, path)),
    ...Object.entries(properties).flatMap(([key, inner]) => listPassThroughPaths(inner, [...path, key])),
    ...(items === undefined ? [] : listPassThroughPaths(items, [...path, 0])),
    ...(additionalProperties === true ? [[...path, findName()]] : []),
    ...(typeof additionalProperties === 'object'
      ? listPassThroughPaths(additionalProperties, [...path, findName()])
      : []),
  ]
}

const places = listExplainCommandTopics({ $defs: defs })
  .filter((topic) => topic !== 'guest-defaults')
  .map(resolveExplainCommandTopic)
  .flatMap(({ def, file }) => listPassThroughPaths(defs[def]!, []).map((path) => ({ file, path })))
  .flatMap(({ file, path }) => [
    { file, path },
    ...(file.startsWith('guests/') ? [{ file: 'guest-defaults.yaml', path: ['tags', 'web', ...path] }] : []),
  ])

const nest = (path: YamlPath, text: string) =>
  path.reduceRight((inner: string, step) => (typeof step === 'number' ? `[${inner}]` : `{ ${step}: ${inner} }`), text)

const oddScalars = `007 0x1F 0o17 1e3 1234E5 1234E567 1.10 1.0 +5 1_000 .5 5. .inf -.inf .nan -0 12345678901234567890
  0x5000c500a1b2c3d4 0.12345678901234567890 2026-01-02 12:30 off 42 1.5`.split(/\s+/)
const anyNumber = fc.stringMatching(/^[-+]?(?:0[xo])?\d{1,22}(?:\.\d{0,3})?(?:[eE]\d{1,3})?$/)

function assertTypedOrReported({ file, path }: (typeof places)[number], text: string): void {
  const { byPath, findings, warnings } = parseFiles({ [file]: nest(path, text) })
  const value = valueAtPath(byPath.get(file)?.value, path)
  const isReported = [...findings, ...warnings].some(({ at }) => at.file === file && at.path.join() === path.join())
  const isSamePort = /^(?:tcp|udp|exclude)$/.test(String(path.at(-2))) && value === parse(text)
  // cloud-config-values.test.ts has the rules of YAML 1.1.
  const isReadAsYaml11 = path.includes('cloudInit') && value === parse(text, { version: '1.1' })
  assert.ok(
    String(value) === text || isReported || isSamePort || isReadAsYaml11,
    `${file}: ${nest(path, text)} gives ${String(value)}`,
  )
}

test('wherever a schema takes text or a number, every scalar is used as typed, or reported', async () => {
  const found = places.map(({ file, path }) => `${file} ${path.join('.')}`).join('\n')
  for (const known of ['create.pci.0.options', 'addresses.xyz.options', 'cloudInit', 'ups', 'tinc', 'sysctl', 'mine'])
    assert.match(found, known)
  for (const place of places) for (const text of oddScalars) assertTypedOrReported(place, text)
  await fc.assert(fc.property(fc.constantFrom(...places), anyNumber, assertTypedOrReported), {
    ...propertyRuns(2000),
    seed: 1,
  })
})

test('what quorate writes is read back as it was, without a warning', () => {
  const texts = [...oddScalars, 'True', 'Null', '~', 'a,b', 'a:b', '']
  const values = { ...Object.fromEntries(texts.map((text) => [text, text])), numbers: [1e21, 1e-7, 0.5], none: null }
  for (const text of [formatYaml({ values }), patchYaml('values: { a: 1 }', { values })!]) {
    const { byPath, warnings } = parseFiles({ 'services/mine.yaml': text })
    assert.equal([byPath.get('services/mine.yaml')?.value, warnings], [{ values }, []])
  }
})

test("a custom service's version or mode is reported even if its schema takes only numbers", () => {
  const { warnings } = parseFiles({ 'services/mine.yaml': '{ version: 1.10, mode: 0644, workers: 010 }' })
  assert.equal(
    warnings.map(({ help }) => help),
    [
      'write  version: 1.1  to keep what the host gets',
      'write  mode: 420  if it is octal, or  mode: 644  to keep what the host gets',
    ],
  )
})

function check(files: Files, options?: ValidationOptions) {
  const sources = [...labValuesToSources(buildSmallLab()), ...labValuesToSources(files)]
  const { lab, problems } = parseAndValidateLab(sources, '', renderers, options)
  return {
    lab,
    problems: problems.filter(({ rule, severity }) => severity === 'error' || /retyped|without-value/.test(rule)),
    render: () => JSON.stringify(renderLab(lab!, renderers, {}).rendering).replaceAll(/\\+"/g, '"'),
  }
}

const guest = (type: string, keys: string) => ({
  'guests/app.yaml': `type: ${type}\nvmid: 120\nnode: n1\n${keys.includes('addresses') ? '' : 'addresses: { lan: 10.9.0.30 }\n'}${keys}\n`,
})
const vm = (keys: string) => guest('vm', `create: { clone: 900, ${keys} }`)
const ups = (options: string) => ({
  'services/ups.yaml': `host: n1\nfeeds: [nodes]\nbatteryTime: 1h\noptions: { ${options} }`,
})
const sysctl = (entry: string) => ({ 'services/sysctl.yaml': `values: { nodes: { ${entry} } }` })
const defaults = (text = 'vm: { memory: 1GiB }') => ({ 'guest-defaults.yaml': text })

for (const [files, expected] of [
  [ups('vendorid: 0463, productid: 1e10'), /productid = "1e10".*vendorid = "0463"/],
  [ups('bus: 003, serial: 000123'), /bus = "003".*serial = "000123"/],
  [ups('offdelay: 090, default.battery.voltage.high: 26.00'), /high = "26".*offdelay = "90"/],
  [sysctl('fs.file-max: 9223372036854775807, kernel.sysrq: 0x1F'), /= 9223372036854775807.*sysrq = 31/],
  [vm('diskOptions: { wwn: 0x50014ee20a1b2c3d }'), /0x50014ee20a1b2c3d/],
  [vm("pci: [{ address: '01:00', options: { vendor-id: 0x10de } }]"), /0x10de/],
  [{ ...vm('cores: 2'), ...defaults('vm: { create: { diskOptions: { wwn: 0x0000000000000abc } } }') }, /0x0{13}abc/],
  [vm('cores: 02, options: { cpulimit: 1.50, numa: True }, diskOptions: { mbps: 1e2 }'), /cpulimit\W+1\.5\b/],
  [vm("diskOptions: { serial: '0098' }, options: { description: '1.10' }"), /^(?=.*serial\W+0098)(?=.*tion\W+1\.10)/],
] as const)
  test(`the host gets ${expected.source} without a warning`, () => {
    const { problems, render } = check(files)
    assert.equal(problems, [])
    assert.ok(expected.test(render()))
  })

for (const [files, message] of [
  [vm('diskOptions: { serial: 0098 }'), '"serial" is written as 0098, but the host gets 98'],
  [vm('diskOptions: { serial: 98765432109876543210 }'), 'the host gets 98765432109876540000'],
  [vm('diskOptions: { serial: NO }'), '"serial" is written as NO, but the host gets 0'],
  [vm('options: { description: True }'), 'the host gets 1'],
  [vm('cloudInit: { chef: { omnibus_version: 3.10 } }'), '"omnibus_version" is written as 3.10'],
  [{ ...vm('cores: 2'), ...defaults('vm: { create: { diskOptions: { serial: 12E3 } } }') }, 'the host gets 12000'],
  [sysctl('kernel.domainname: 0042'), 'the host gets 42'],
] as const)
  test(`a value that may be in use stays, with the error: ${message}`, () => {
    const { problems } = check(files)
    const { render } = check(files, { isLenient: true })
    assert.equal(problems.length, 1)
    assert.is(problems[0]!.severity, 'error')
    assert.match(problems[0]!.message, message)
    const { file, help, excerpt, column, length } = problems[0]!
    const typed = excerpt.slice(column - 1, column - 1 + length)
    const choices = [...help.matchAll(/ {2}(?:\S+: )?(\S+) {2}to (use|keep)/g)]
    assert.ok(choices.length > 0)
    for (const [, value = '', purpose] of choices) {
      const fixed = check({ ...files, [file]: (files as Files)[file]!.replace(typed, value) })
      assert.equal(fixed.problems, [])
      assert.ok(purpose === 'keep' ? fixed.render() === render() : fixed.render().includes(typed), help)
    }
  })

test('a comment that is the rest of a name or a command is reported, and no other', () => {
  const review = (line: string) =>
    parseFiles({ 'services/mine.yaml': `values:\r\n  ${line}\r\n` }).warnings.map(({ help }) => help.split('  ')[1])
  for (const [line, correction] of [
    ['title: Shelf #4, left', "title: 'Shelf #4, left'"],
    ['run: echo "a # b" > /c', `run: 'echo "a # b" > /c'`],
    ["run: sed -i 's/^a/ #a/' b", "run: 'sed -i ''s/^a/ #a/'' b'"],
  ] as const)
    assert.equal([review(line), review(correction)], [[correction], []])
  for (const line of [
    'title: Shelf # 4 is full',
    'title: Shelf #todo',
    'title: Shelf   #4',
    "title: 'Shelf' #4",
    'storage: nas #2TB',
    'run: echo "a " # prints "a"',
    "run: echo it's # isn't quoted",
  ])
    assert.equal(review(line), [], line)
})

test('a value gets one warning, wherever an alias or a merge key puts it, unless it is overridden', () => {
  const review = (map: string) =>
    parseFiles({ 'guests/a.yaml': `{ x: &m { serial: 01 }, create: { diskOptions: ${map} } }` }).warnings.map(
      ({ at }) => at.path.join('.'),
    )
  assert.equal([review('{ <<: *m }'), review('{ <<: *m, serial: a }')], [['create.diskOptions.serial'], []])
  const { warnings } = parseFiles({
    'services/mine.yaml': 'workers: &n 007\nvalues: { a: &m { x: 1.10, y: 010 }, b: { <<: *m, y: 3 }, c: *n }',
  })
  assert.equal(
    warnings.map(({ at }) => at.path.join('.')),
    ['values.a.x', 'values.a.y', 'values.c'],
  )
})

test('a warning about a value hides no error about its key, and an error shows what was typed', () => {
  assert.ok(check(vm('options: { args: 007 }')).problems.some(({ rule }) => rule === 'option-refused'))
  assert.equal(
    check(guest('lxc', 'create: { devices: { /dev/a: { mode: 0660 } } }')).problems.map((each) => [
      each.severity,
      each.help,
    ]),
    [['error', "write  mode: '0660'"]],
  )
})

// Each row has the keys with MISTAKE, the mistake, and its correction.
for (const [type, keys, mistake, correction] of [
  ['lxc', 'create: { MISTAKE }', 'cores:4', 'cores: 4'],
  ['lxc', 'create: { bindMounts: { /a: { source: /b,MISTAKE } } }', 'readOnly:true', 'readOnly: true'],
  ['lxc', 'create: { devices: { /dev/a: { uid: 0, MISTAKE } } }', 'mode:0660', "mode: '0660'"],
  ['lxc', 'create: { MISTAKE }', 'features: nesting,keyctl', 'features: [nesting, keyctl]'],
  ['lxc', 'create: { devices: { MISTAKE } }', '/dev/fuse: ', '/dev/fuse: {}'],
  ['lxc', 'create: { options: { MISTAKE } }', 'cpulimit: 1,5', 'cpulimit: 1.5'],
  ['lxc', 'create: { options: { MISTAKE } }', 'nameserver: 10.9.0.1,fd00:1::1', "nameserver: '10.9.0.1,fd00:1::1'"],
  ['vm', 'create: { clone: 900, options: { MISTAKE } }', 'hotplug: disk,cpu,usb', "hotplug: 'disk,cpu,usb'"],
  ['vm', 'create: { clone: 900, options: { MISTAKE } }', 'agent:1,type=isa', "agent: '1,type=isa'"],
  ['vm', 'create: { clone: 900, diskOptions: { MISTAKE } }', 'discard', 'discard: true'],
  ['vm', 'create: { clone: 900, cloudInit: { MISTAKE } }', 'package_update:true', 'package_update: true'],
] as const)
  test(`"${mistake}" is reported with its correction, in a guest's file and in the defaults`, () => {
    for (const build of [
      (text: string) => ({ ...guest(type, text), ...defaults() }),
      (text: string) => ({ ...guest(type, 'create: {}'), ...defaults(`${type}: { ${text} }`) }),
    ]) {
      const { problems } = check(build(keys.replace('MISTAKE', mistake)))
      assert.equal(
        problems.map(({ severity, help }) => [severity, help.split('  ')[1]]),
        [[mistake.endsWith(': ') ? 'warning' : 'error', correction]],
      )
      assert.equal(check(build(keys.replace('MISTAKE', correction))).problems, [])
    }
  })

test('without defaults, such a key stays an error, and gets the same help', () => {
  assert.equal(
    check(guest('lxc', 'addresses: { lan: { address: 10.9.0.30, vlan:20 } }')).problems.map((each) => [
      each.severity,
      each.help,
    ]),
    [['error', 'write  vlan: 20']],
  )
})

test('a value that commas split is one problem, with a line that works', () => {
  const nic = (entry: string) =>
    guest('lxc', `addresses: { lan: { address: 10.9.0.30, options: { ${entry} } } }\ncreate: {}`)
  for (const more of [{}, defaults()])
    assert.equal(
      check({ ...nic('trunks: 5,7-9, 30'), ...more }).problems.map(({ help }) => help.split('  ').slice(0, 2)),
      [['write', 'trunks: 5;7-9;30']],
    )
  assert.match(check(nic('trunks: 5;7-9;30')).render(), '5;7-9;30')
})

test('a bare key that removes a default is reported, and an empty option is not taken for a flag', () => {
  const review = (keys: string) =>
    check({ ...vm(keys), ...defaults('vm: { create: { diskOptions: { ssd: true } } }') }).problems.map(
      ({ message, help }) => `${message}: ${help}`,
    )
  assert.match(review('diskOptions: { ssd }').join(), /^"ssd" has no value, so it removes the default: .* ssd: null /)
  assert.equal(review('diskOptions: { ssd: null }'), [])
  assert.match(review('options: { nameserver: }').join(), /: give it a value, or remove it$/)
})

test('an unknown key is reported even if it is null, and an empty key unless it removes a default', () => {
  const listMessages = (keys: string, text = 'lxc: { memory: 1GiB }') =>
    check({ ...guest('lxc', keys), ...defaults(text) }).problems.map(({ message }) => message)
  assert.equal(listMessages('memory:\nbackup: null\ncreate: { cores: ~, options: { tty: Null } }'), [])
  assert.equal(listMessages('tags: [a]', 'lxc: { memory: 1GiB }\ntags: { a: { memory: , backup: null } }'), [])
  assert.equal(listMessages('memroy: null\nsurvivs: { node: null }\nbackup:'), [
    'the unknown key "memroy" is ignored',
    'the unknown key "survivs" is ignored',
    '"backup" is ignored, because it is empty and removes no default',
  ])
  assert.equal(listMessages('', 'lxc: { memory: , create: { coers: null } }'), [
    '"memory" is ignored, because it is empty and removes no default',
    'the unknown key "coers" is ignored',
  ])
})

test.run()
