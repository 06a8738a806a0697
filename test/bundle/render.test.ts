import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  networkAttachmentId,
  type ManagedFile,
  type Lab,
  type Renderer,
  type FileContent,
} from '../../renderers/renderer.ts'
import { TemplateError } from '../../renderers/shared/templates/template.ts'
import { canonicalJson, sortKeysDeep } from '../../scripts/lib/bundle/canonical.ts'
import { emptyLabDesiredState, renderLab } from '../../scripts/lib/bundle/render.ts'
import { assertContract } from '../contracts/contract.ts'
import { sampleFile, sampleAttachment, sampleGuest, sampleHost, sampleLab, samplePart, toyRenderer } from './sample.ts'

const secret = { secret: 'toy.password', kind: 'vrrp-password', half: 'whole' } as const

function rulesOf(files: readonly ManagedFile[]): readonly string[] {
  const { findings } = renderLab(sampleLab([sampleHost('n1')]), [toyRenderer(() => [samplePart('toy', files)])], {})
  return findings.map(({ rule }) => rule)
}

function hashOf(one: ManagedFile, fingerprints: Record<string, string> = {}): string {
  const { rendering } = renderLab(
    sampleLab([sampleHost('n1')]),
    [toyRenderer(() => [samplePart('toy', [one])])],
    fingerprints,
  )
  return rendering.hosts['n1']?.parts[0]?.files[0]?.renderHash ?? ''
}

test('a rendering matches its contract', () => {
  const parts = () => [
    samplePart('toy.b', [sampleFile('/etc/b', ['x ', secret, '\n', { serial: 'toy' }, '\n'])]),
    samplePart('toy.a', [sampleFile('/etc/a')]),
  ]
  const groups: Renderer['groups'] = () => [
    {
      id: 'toy',
      kind: 'quorum',
      minimum: 1,
      soakSeconds: 1,
      agree: [],
      members: [{ id: 'toy@n1', host: 'n1', votes: 1, needs: [['net:inner@n1']], provides: [], up: [] }],
    },
  ]
  const { rendering, findings } = renderLab(
    sampleLab([sampleHost('n1'), sampleGuest('g', 'n1')]),
    [toyRenderer(parts, { groups })],
    {},
  )
  assert.equal(findings, [])
  assertContract('rendering', rendering)
  for (const bundle of Object.values(rendering.hosts)) assertContract('manifest', bundle)
  assertContract('rendering', emptyLabDesiredState('none'))
  assert.throws(() => assertContract('rendering', { ...rendering, more: 1 }))
})

test('an incremental rendering renders only the hosts whose settings or secrets changed', () => {
  const asked: string[] = []
  const parts = (name: string) => {
    asked.push(name)
    return [samplePart('toy', [sampleFile('/etc/a', [`${name} `, secret, '\n']), sampleFile('/etc/b')])]
  }
  const titled: Renderer['settings'] = ({ hosts }) =>
    Object.fromEntries(Object.values(hosts).map(({ name, title }) => [name, { title }]))
  const renderer = toyRenderer(parts, { settings: titled })
  const renderers = [renderer]
  const first = sampleLab([sampleHost('n1'), sampleHost('n2')])
  const before = { lab: first, rendering: renderLab(first, renderers, { 'toy.password': 'a' }).rendering }
  const next = (title: string, password: string, more: Partial<Lab> = {}) => {
    const updated = sampleLab([sampleHost('n1'), sampleHost('n2', { title }), sampleHost('n3')], more)
    asked.length = 0
    const { rendering } = renderLab(updated, renderers, { 'toy.password': password }, before)
    const rendered = asked.splice(0)
    assert.equal(rendering, renderLab(updated, renderers, { 'toy.password': password }).rendering)
    return rendered
  }
  assert.equal(next('n2', 'a'), ['n3'])
  assert.equal(next('other', 'a'), ['n2', 'n3'])
  assert.equal(next('n2', 'b'), ['n1', 'n2', 'n3'])
  assert.equal(next('n2', 'a', { asFound: { 'n1/etc/b': 'found\n' } }), ['n1', 'n2', 'n3'])
})

test('parts are sorted by ID and files by path, and identical content is stored once', () => {
  const parts = () => [
    samplePart('toy.z', [sampleFile('/etc/b'), sampleFile('/etc/a', ['te', 'xt\n'])]),
    samplePart('toy.a', [sampleFile('/etc/c')]),
  ]
  const { rendering } = renderLab(sampleLab([sampleHost('n1'), sampleHost('n2')]), [toyRenderer(parts)], {})
  const bundle = rendering.hosts['n1']
  assert.equal(
    bundle?.parts.map(({ id }) => id),
    ['toy.a', 'toy.z'],
  )
  assert.equal(
    bundle?.parts[1]?.files.map(({ path }) => path),
    ['/etc/a', '/etc/b'],
  )
  assert.equal(Object.values(rendering.contents), [['text\n']])
})

test('the rendering does not depend on the order of keys in the lab or of renderers in the registry', async () => {
  const settings: Renderer['settings'] = (given) =>
    Object.fromEntries(
      Object.keys(given.hosts).map((name) => [
        name,
        { hosts: Object.keys(given.hosts), own: given.services['toy'] ?? null },
      ]),
    )
  const parts = (name: string) => [samplePart('toy', [sampleFile('/etc/toy', [`${name}\n`])])]
  const second = {
    ...toyRenderer((name) => [samplePart('other', [sampleFile('/etc/other', [`${name}\n`])])]),
    service: 'other',
  }
  const render = (names: readonly string[], keys: readonly string[], registry: readonly Renderer[]) => {
    const own = Object.fromEntries(keys.map((key) => [key, { b: 1, a: [2] }]))
    const given = sampleLab(
      names.map((name) => sampleHost(name)),
      { services: { toy: own, other: {} } },
    )
    return JSON.stringify(renderLab(given, registry, {}).rendering)
  }
  const registry = [toyRenderer(parts, { settings }), second]
  const names = ['n1', 'n2', 'n3', 'n10']
  const expected = render(names, ['x', 'y', 'z'], registry)
  await fc.assert(
    fc.property(
      fc.shuffledSubarray(names, { minLength: 4 }),
      fc.shuffledSubarray(['x', 'y', 'z'], { minLength: 3 }),
      (some, keys) => {
        assert.is(render(some, keys, registry.toReversed()), expected)
      },
    ),
  )
})

test('the hash depends on the mode, owner, text and secret fingerprints, but not on how the text is split', () => {
  const plain = hashOf(sampleFile('/etc/a', ['x ', secret, '\n']))
  const others = [
    hashOf(sampleFile('/etc/a', ['y ', secret, '\n'])),
    hashOf(sampleFile('/etc/a', ['x ', secret, '\n'], { mode: '0600' })),
    hashOf(sampleFile('/etc/a', ['x ', secret, '\n'], { owner: 'root:adm' })),
    hashOf(sampleFile('/etc/a', ['x ', secret, '\n']), { 'toy.password': 'f00' }),
    hashOf(sampleFile('/etc/a', ['x <secret toy.password>\n'])),
  ]
  assert.is(new Set([plain, ...others]).size, 6)
  assert.is(hashOf(sampleFile('/etc/a', ['', 'x', ' ', secret, '', '\n'])), plain)
  assert.is(hashOf(sampleFile('/etc/a', ['x ', secret, '\n']), { other: 'f00' }), plain)
})

test('mode and owner do not affect the hash of a file on pmxcfs', () => {
  const one = sampleFile('/etc/pve/a', ['x\n'], { store: 'pmxcfs' })
  assert.is(hashOf(one), hashOf({ ...one, mode: '0600', owner: 'root:www-data' }))
})

test('a secret without a fingerprint is unset, even if it is named "constructor"', () => {
  const hole = { secret: 'constructor', kind: 'text', half: 'whole' } as const
  const { rendering } = renderLab(
    sampleLab([sampleHost('n1')]),
    [toyRenderer(() => [samplePart('toy', [sampleFile('/etc/a', [hole, '\n'])])])],
    {},
  )
  assert.is(canonicalJson(rendering.secrets), '{"constructor":{"fingerprint":"unset","kind":"text"}}')
})

for (const path of [
  'etc/a',
  '/etc/../a',
  '/etc//a',
  '/etc/./a',
  '/etc/a/',
  '/',
  '',
  '/etc/a b',
  '/etc/ä',
  '/etc/a\n',
  '/etc/$(x)',
  `/${'a'.repeat(256)}`,
]) {
  test(`the path ${JSON.stringify(path.slice(0, 20))} is refused`, () =>
    assert.equal(rulesOf([sampleFile(path)]), ['illegal-path']))
}

const among = (text: FileContent) => sampleFile('/etc/pve/a', text, { store: 'pmxcfs', own: { by: 'sections' } })
const wrong: readonly [string, ManagedFile, string][] = [
  ['that is shared and contains a secret', among(['dir: a\n\tpassword ', secret, '\n\n']), 'unfit-among-others'],
  ['that is shared and has a line outside any entry', among(['path /a\n']), 'unfit-among-others'],
  ['that is shared and has a duplicate entry', among(['dir: a\n\ndir: a\n']), 'unfit-among-others'],
  ["in quorate's state folder", sampleFile('/var/lib/quorate/a'), 'reserved-path'],
  ['in /proc', sampleFile('/proc/sys/a'), 'reserved-path'],
  ["at the manifest's path", sampleFile('/manifest.json'), 'reserved-path'],
  ['below /etc/pve but declared as on disk', sampleFile('/etc/pve/a'), 'path-outside-store'],
  ['on disk but declared as on pmxcfs', sampleFile('/etc/a', ['x\n'], { store: 'pmxcfs' }), 'path-outside-store'],
  ['with a malformed mode', sampleFile('/etc/a', ['x\n'], { mode: '644' }), 'illegal-mode'],
  ['with a setuid mode', sampleFile('/etc/a', ['x\n'], { mode: '4755' }), 'illegal-mode'],
  ['with an owner that is a command', sampleFile('/etc/a', ['x\n'], { owner: 'root:$(x)' }), 'illegal-owner'],
  ['that is empty', sampleFile('/etc/a', ['']), 'empty-file'],
  ['without a final newline', sampleFile('/etc/a', ['x']), 'no-final-newline'],
  ['that ends with a password', sampleFile('/etc/a', ['x\n', secret]), 'no-final-newline'],
  [
    'over 1 MiB on pmxcfs',
    sampleFile('/etc/pve/a', [`${'ä'.repeat(524_288)}\n`], { store: 'pmxcfs' }),
    'too-large-for-pmxcfs',
  ],
]
const number: FileContent = ['version: ', { serial: 'n' }, '\n']
const copy = (path: string) => ({ path, mode: '0644', owner: 'root:root', acts: [] })
const copied: typeof wrong = [
  ['on disk with a copy', sampleFile('/etc/a', number, { copy: copy('/etc/b') }), 'illegal-copy'],
  [
    'on pmxcfs with a copy there',
    sampleFile('/etc/pve/a', number, { store: 'pmxcfs', copy: copy('/etc/pve/b') }),
    'illegal-copy',
  ],
  [
    'with a copy but no serial',
    sampleFile('/etc/pve/a', ['x\n'], { store: 'pmxcfs', copy: copy('/etc/b') }),
    'illegal-copy',
  ],
]
for (const [title, one, rule] of [...wrong, ...copied])
  test(`a file ${title} is reported`, () => assert.equal(rulesOf([one]), [rule]))

test('a file that ends with a key is fine, because a key ends with a newline', () => {
  assert.equal(rulesOf([sampleFile('/etc/a', ['x\n', { secret: 'k', kind: 'rsa-key-pair', half: 'public' }])]), [])
})

test('1 MiB exactly is fine on pmxcfs, and more than that is fine on disk', () => {
  assert.equal(rulesOf([sampleFile('/etc/pve/a', [`${'a'.repeat(1_048_575)}\n`], { store: 'pmxcfs' })]), [])
  assert.equal(rulesOf([sampleFile('/etc/a', [`${'a'.repeat(1_048_576)}\n`])]), [])
})

test('two parts that write the same path give one finding, which names both and points into the lab', () => {
  const at = { file: 'services/toy.yaml', path: ['x'] }
  const parts = [
    samplePart('toy.a', [sampleFile('/etc/a')]),
    samplePart('toy.b', [sampleFile('/etc/a', ['other\n'], { from: [at] })]),
  ]
  const [finding, ...more] = renderLab(sampleLab([sampleHost('n1')]), [toyRenderer(() => parts)], {}).findings
  assert.equal(more, [])
  assert.is(finding?.rule, 'path-claimed-twice')
  assert.match(finding?.message ?? '', /toy\.a and toy\.b/)
  assert.equal(finding?.at, at)
})

test('a file below another file is reported', () => {
  assert.equal(rulesOf([sampleFile('/etc/a'), sampleFile('/etc/a/b')]), ['path-below-a-file'])
  assert.equal(rulesOf([sampleFile('/etc/a'), sampleFile('/etc/ab/c')]), [])
})

test('a secret that is used as two different kinds is reported', () => {
  assert.equal(
    rulesOf([sampleFile('/etc/a', [secret, '\n']), sampleFile('/etc/b', [{ ...secret, kind: 'text' }, '\n'])]),
    ['secret-of-two-kinds'],
  )
})

test('a host without a reachable address is reported only if it gets files', () => {
  const far = sampleHost('far', { addresses: { inner: sampleAttachment('inner', '10.0.0.1') } })
  const parts = (name: string) => (name === 'far' ? [samplePart('toy', [sampleFile('/etc/a')])] : [])
  assert.equal(
    renderLab(sampleLab([far]), [toyRenderer(parts)], {}).findings.map(({ rule }) => rule),
    ['no-way-to-host'],
  )
  assert.equal(renderLab(sampleLab([far]), [toyRenderer(() => [])], {}).findings, [])
})

test('a template error becomes a finding, but a bug in a renderer throws', () => {
  const failing = (error: Error) =>
    toyRenderer(() => {
      throw error
    })
  const { findings } = renderLab(
    sampleLab([sampleHost('n1')]),
    [failing(new TemplateError('a.njk', 3, '"x" is not defined'))],
    {},
  )
  assert.equal(
    findings.map(({ rule }) => rule),
    ['not-renderable'],
  )
  assert.match(findings[0]?.message ?? '', /a\.njk:3: "x" is not defined/)
  assert.throws(() => renderLab(sampleLab([sampleHost('n1')]), [failing(new TypeError('oops'))], {}), /oops/)
  assert.throws(
    () => renderLab(sampleLab([sampleHost('n1')]), [toyRenderer(() => [samplePart('toyish', [])])], {}),
    /toyish/,
  )
  assert.throws(
    () =>
      renderLab(sampleLab([sampleHost('n1')]), [toyRenderer(() => [samplePart('toy', []), samplePart('toy', [])])], {}),
    /unique/,
  )
  assert.throws(
    () => renderLab(sampleLab([sampleHost('n1')]), [toyRenderer(() => [], { settings: () => ({ n9: {} }) })], {}),
    /"n9"/,
  )
})

test('the renderer of a service that the lab does not use is not called', () => {
  const settings = () => {
    throw new Error('asked')
  }
  assert.equal(
    renderLab(sampleLab([sampleHost('n1')], { services: {} }), [toyRenderer(() => [], { settings })], {}).rendering
      .hosts['n1']?.parts,
    [],
  )
})

test('a node is reached at its management address, and a guest through its own node first, then through others', () => {
  const outside = sampleHost('n0', { addresses: { public: sampleAttachment('public', '198.51.100.9') } })
  const { rendering } = renderLab(
    sampleLab([outside, sampleHost('n1'), sampleHost('n2'), sampleHost('n3'), sampleGuest('g', 'n2')]),
    [],
    {},
  )
  assert.equal(rendering.hosts['n1']?.way, {
    addresses: ['198.51.100.2'],
    port: 22,
    user: 'root',
    via: [],
    carriers: [{ net: 'net:public@n1', interface: null }],
  })
  assert.equal(rendering.hosts['g']?.way, {
    addresses: ['10.0.0.99'],
    port: 22,
    user: 'root',
    via: ['n2', 'n1', 'n3'],
    carriers: [{ net: 'net:inner@n2', interface: null }],
  })
})

test("a guest's attachments depend on its node, and its group is stored with both hosts", () => {
  const { rendering } = renderLab(sampleLab([sampleHost('n1'), sampleHost('n2'), sampleGuest('g', 'n2')]), [], {})
  const member = rendering.hosts['g']?.groups[0]?.members[0]
  assert.equal(member?.needs, [[networkAttachmentId('inner', 'n2')]])
  assert.equal(member?.provides, [networkAttachmentId('inner', 'g')])
  assert.equal(
    rendering.hosts['n2']?.groups.map(({ id, minimum }) => [id, minimum]),
    [['guest@g', 0]],
  )
  assert.equal(rendering.hosts['n1']?.groups, [])
})

test('a rendering survives a JSON round trip', () => {
  const { rendering } = renderLab(
    sampleLab([sampleHost('n1'), sampleGuest('g', 'n1')]),
    [toyRenderer(() => [samplePart('toy', [sampleFile('/etc/a')])])],
    {},
  )
  assert.is(canonicalJson(JSON.parse(JSON.stringify(sortKeysDeep(rendering)))), canonicalJson(rendering))
})

test.run()
