import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parseDocument } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import { warningFinding, errorFinding } from '../../renderers/shared/model/findings.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles, type LabSourceFile } from '../../scripts/lib/definition/read-sources.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { brokenLabNames, brokenLabSources, exampleSources } from './broken-lab.ts'
import { propertyRuns } from '../tools/cases.ts'

test('the example lab has no problems', async () => {
  const definition = parseAndValidateLab(exampleSources(), 'lab', renderers)
  assert.equal(definition.problems, [])
  assert.is(definition.lab?.name, 'example')
  assert.is(definition.files, 16)
})

test('the shared test labs have no errors', async () => {
  const folder = join(quoratePackageRoot, 'test', 'labs')
  for (const name of readdirSync(folder)) {
    const { problems } = parseAndValidateLab(readLabSourceFiles(join(folder, name)), `test/labs/${name}`, renderers)
    assert.equal(
      problems.filter(({ severity }) => severity === 'error'),
      [],
    )
  }
})

test('the resolved lab has normalized addresses, prefixes, interfaces and defaults', async () => {
  const lab = parseAndValidateLab(exampleSources(), 'lab', renderers).lab!
  assert.equal(lab.hosts['pve1']?.addresses['public'], {
    network: 'public',
    addresses: [
      { ip: '198.51.100.11', prefix: 24, family: 4 },
      { ip: '2001:db8:1::11', prefix: 64, family: 6 },
    ],
    gateways: ['198.51.100.1', '2001:db8:1::1'],
    port: 'eno1',
    line: null,
  })
  assert.equal(lab.hosts['pve1']?.addresses['cluster']?.addresses, [{ ip: '10.0.0.11', prefix: 24, family: 4 }])
  assert.equal([lab.hosts['dns1']?.platform, lab.hosts['pve1']?.platform], ['debian', 'proxmox'])
  assert.equal([lab.networks['cluster']?.interface, lab.networks['public']?.interface], ['cluster', null])
  assert.equal(lab.networks['services']?.router, ['10.0.1.1'])
})

test("a link's latency is in milliseconds and its loss in percent, and an omitted value is 0", async () => {
  const lineOf = async (line: string) => {
    const sources = exampleSources().map(({ path, text }) => ({
      path,
      text: path === 'nodes/pve1.yaml' ? text.replace('    port: eno1', `    port: eno1\n    line: ${line}`) : text,
    }))
    const { lab, problems } = parseAndValidateLab(sources, 'lab', renderers)
    return lab?.hosts['pve1']?.addresses['public']?.line ?? problems.map(({ rule }) => rule)
  }
  assert.equal(await lineOf('{ latency: 12.5, loss: 0.5 }'), { latencyMs: 12.5, lossPercent: 0.5 })
  assert.equal(await lineOf('{ loss: 1 }'), { latencyMs: 0, lossPercent: 1 })
  assert.equal(await lineOf('{ latency: -1 }'), ['out-of-range'])
  assert.equal(await lineOf('{ latency: 12ms }'), ['wrong-type'])
})

test('the resolved lab does not depend on the order of files or keys', async () => {
  const sources = exampleSources()
  const { lab } = parseAndValidateLab(sources, 'lab', renderers)
  const turned = sources
    .toReversed()
    .map(({ path, text }) => ({ path, text: path.startsWith('files/') ? text : keysTurned(text) }))
  assert.not.equal(
    turned.find(({ path }) => path === 'lab.yaml')?.text,
    sources.find(({ path }) => path === 'lab.yaml')?.text,
  )
  assert.is(JSON.stringify(parseAndValidateLab(turned, 'lab', renderers).lab), JSON.stringify(lab))
})

function keysTurned(text: string): string {
  const turn = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(turn)
    if (value === null || typeof value !== 'object') return value
    return Object.fromEntries(
      Object.entries(value)
        .toReversed()
        .map(([key, item]) => [key, turn(item)]),
    )
  }
  return JSON.stringify(turn(parseDocument(text).toJS()), null, 2)
}

test('file paths in problems are relative to the repository root', async () => {
  const sources = exampleSources().filter(({ path }) => path !== 'lab.yaml')
  const fileIn = (labPath: string) => parseAndValidateLab(sources, labPath, renderers).problems[0]?.file
  assert.is(fileIn('labs/two'), 'labs/two/lab.yaml')
  assert.is(fileIn(''), 'lab.yaml')
})

test('a finding from a later stage gets a line and a column too', async () => {
  const definition = parseAndValidateLab(exampleSources(), 'lab', renderers)
  const finding = { rule: 'x', severity: 'error', message: 'm', help: 'h' } as const
  const place = (file: string, path: (string | number)[], onKey = false) => {
    const { problems } = definition.withFindings([{ ...finding, at: { file, path }, onKey }])
    return problems.map(({ line, column, length }) => [line, column, length])[0]
  }
  assert.equal(place('nodes/pve1.yaml', ['addresses', 'cluster']), [9, 12, 9])
  assert.equal(place('nodes/pve1.yaml', ['addresses', 'cluster'], true), [9, 3, 7])
  assert.equal(place('files/nodes/etc/nftables.conf.njk', []), [1, 1, 1])
  assert.equal(place('nodes/nobody.yaml', ['a']), [1, 1, 1])
})

test('findings from a later stage are sorted in with the others, and an error makes the lab null', async () => {
  const definition = parseAndValidateLab(brokenLabSources('tag-case-differs'), 'lab', renderers)
  const at = { file: 'lab.yaml', path: ['name'] }
  const files = definition.withFindings([errorFinding('x', at, 'm', 'h')]).problems.map(({ file }) => file)
  assert.equal(files, files.toSorted())
  assert.is.not(definition.lab, null)
  assert.is(definition.withFindings([errorFinding('x', at, 'm', 'h')]).lab, null)
  assert.is.not(definition.withFindings([warningFinding('x', at, 'm', 'h')]).lab, null)
})

test('a plaintext secret is reported even if the lab has other errors', async () => {
  const sources = [...brokenLabSources('address-taken'), { path: 'secrets.yaml', text: 'a: { b: hunter2 }\n' }]
  const { problems } = parseAndValidateLab(sources, 'lab', renderers)
  assert.equal(
    problems.map(({ rule }) => rule),
    ['address-taken', 'secret-in-clear'],
  )
  assert.not.match(JSON.stringify(problems), 'hunter2')
})

test('columns count code points, not UTF-16 units', async () => {
  const sources = exampleSources().map((source) =>
    source.path === 'lab.yaml'
      ? {
          path: 'lab.yaml',
          text: 'name: a\r\nplatform: debian\r\nmanagement: { network: public, "\u{1F600}": 1, port: x }\r\n',
        }
      : source,
  )
  const [face, port] = parseAndValidateLab(sources, 'lab', renderers).problems
  assert.equal([face?.line, face?.column, face?.length], [3, 32, 3])
  assert.equal([port?.line, port?.column, port?.length, port?.excerpt.endsWith('}')], [3, 46, 1, true])
})

test('in a lab with errors, a renderer is asked for its problems but not for its settings', async () => {
  const asked: string[] = []
  const toy = {
    ...renderers[0]!,
    service: 'toy',
    schema: { type: 'object' },
    problems: () => (asked.push('problems'), []),
    settings: () => (asked.push('settings'), {}),
    groups: () => [],
  }
  const sources = [...brokenLabSources('address-taken'), { path: 'services/toy.yaml', text: '{}' }]
  parseAndValidateLab(sources, 'lab', [...renderers, toy])
  assert.equal(asked, ['problems'])
})

test('the lab is returned if and only if there is no error', async () => {
  for (const name of brokenLabNames) {
    const { lab, problems } = parseAndValidateLab(brokenLabSources(name), 'lab', renderers)
    assert.is(
      lab === null,
      problems.some(({ severity }) => severity === 'error'),
      name,
    )
  }
})

test('an invisible character in an address key is reported instead of throwing', () => {
  const sources = exampleSources().map((source) =>
    source.path === 'guests/dns1.yaml'
      ? { ...source, text: source.text.replace('  services:', '\0  services:') }
      : source,
  )
  const { lab, problems } = parseAndValidateLab(sources, 'lab', renderers)
  assert.is(lab, null)
  assert.is(problems[0]?.file, 'lab/guests/dns1.yaml')
})

test('validation never throws on randomly edited YAML, and every problem has a position and a help text', async () => {
  const example = exampleSources()
  const words = [...new Set(example.flatMap(({ text }) => text.split(/[\s,[\]{}]+/)))].filter((word) => word !== '')
  const junk = [
    '',
    '- ',
    '[',
    '{}',
    '~',
    '*a',
    '&a ',
    '<<: ',
    '"',
    "'",
    '\t',
    '\n',
    ': ',
    '\u0000',
    '1e999',
    '.nan',
    '-1',
    '__proto__: ',
    'a: b',
  ]
  const edit = fc.record({
    file: fc.nat(example.length - 1),
    line: fc.nat(20),
    how: fc.constantFrom('replace', 'insert', 'delete', 'word'),
    what: fc.constantFrom(...words, ...junk),
    where: fc.nat(40),
  })
  const rules = new Set<string>()
  await fc.assert(
    fc.property(fc.array(edit, { minLength: 1, maxLength: 6 }), (edits) => {
      const sources = edits.reduce<readonly LabSourceFile[]>(
        (all, { file, ...change }) =>
          all.map((source, index) => (index === file ? { ...source, text: edited(source.text, change) } : source)),
        example,
      )
      for (const { rule, line, column, length, message, help, excerpt } of parseAndValidateLab(
        sources,
        'lab',
        renderers,
      ).problems) {
        rules.add(rule)
        assert.ok(line > 0 && column > 0 && length > 0 && message !== '' && help !== '')
        assert.ok(Array.from(excerpt).length <= 120 && !/[\p{Cc}\p{Cf}]/u.test(excerpt + message + help), message)
      }
    }),
    propertyRuns(300),
  )
  assert.ok(rules.size >= 5, `the edits break only these rules: ${[...rules].join(', ')}`)
})

interface Edit {
  readonly line: number
  readonly how: string
  readonly what: string
  readonly where: number
}

function edited(text: string, { line, how, what, where }: Edit): string {
  const lines = text.split('\n')
  const at = line % lines.length
  const old = lines[at]!
  if (how === 'delete') return lines.toSpliced(at, 1).join('\n')
  if (how === 'insert') return lines.with(at, old.slice(0, where) + what + old.slice(where)).join('\n')
  if (how === 'replace') return lines.with(at, what).join('\n')
  return lines.with(at, old.replace(/[^\s:]+$/, what)).join('\n')
}

test.run()
