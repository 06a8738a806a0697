/** The renderer registry, the guarantees of its schemas, and the properties common to all renderers. */
import { Ajv2020 } from 'ajv/dist/2020.js'
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { canonicalJson } from '../../scripts/lib/bundle/canonical.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { readLabSourceFiles } from '../../scripts/lib/definition/read-sources.ts'
import { renderers } from '../../renderers/index.ts'
import { noEffect, serviceDefinition, template, type Lab, type Renderer } from '../../renderers/renderer.ts'
import { withLabValue } from './with-lab-value.ts'
import { loadTestLab } from './lab-folder.ts'

const example = await loadTestLab('example')
const top = new URL('../../', import.meta.url)

for (const { service, schema } of renderers) {
  test(`the schema of ${service} compiles in strict mode, and describes every property`, () => {
    assert.not.throws(() => new Ajv2020({ strict: true, allowUnionTypes: true }).compile(schema))
    for (const [name, property] of properties(schema)) {
      assert.type((property as { description?: unknown }).description, 'string', `${service}: ${name}`)
    }
    assert.not.match(JSON.stringify(schema), '"\\$ref"')
  })
}

test('a new service needs only its renderer and an entry in the registry', async () => {
  const sources = readLabSourceFiles(new URL('docs/examples/benchmark', top).pathname)
  const more = [...sources, { path: 'services/toy.yaml', text: 'greeting: hello\n' }]
  const { lab, problems } = parseAndValidateLab(more, 'lab', [...renderers, toy])
  assert.equal(problems, parseAndValidateLab(sources, 'lab', renderers).problems)
  assert.ok(lab)
  const { rendering } = renderLab(lab, [...renderers, toy], {})
  const part = rendering.hosts['pve2']?.parts.find((one) => one.id === 'toy')
  assert.is(part?.files[0]?.path, '/etc/toy.conf')
})

test('the order of keys does not affect settings, parts or groups', async () => {
  const bytes = rendered(example)
  await fc.assert(
    fc.property(fc.iterator(fc.nat(), { minLength: Infinity }), (numbers) => {
      assert.is(rendered({ ...shuffled(example, numbers), hosts: example.hosts, networks: example.networks }), bytes)
    }),
    { numRuns: 15 },
  )
})

test('no string in the lab can inject a line into a rendered file', () => {
  for (const path of textsOf(example).filter(([first]) => first !== 'files')) {
    const lab = withLabValue(example, path, 'x\nevil = 1')
    assert.not.match(linesOf(lab), /^\s*evil = 1/m, path.join('.'))
  }
})

test('control: an injected line in a rendered file is detected', () => {
  const lab = withLabValue(example, ['files', 'nodes/etc/sysctl.d/60-forwarding.conf'], 'x\nevil = 1')
  assert.match(linesOf(lab), /^evil = 1/m)
})

/** The combined output of all renderers for a lab. Renderers that reject the lab contribute nothing. */
function linesOf(lab: Lab): string {
  return renderers
    .map((renderer) => {
      try {
        return texts(renderer, lab)
      } catch {
        return ''
      }
    })
    .join('\n')
}

function texts(renderer: Renderer, lab: Lab): string {
  return Object.entries(renderer.settings(lab))
    .flatMap(([host, settings]) => renderer.parts(host, settings))
    .flatMap((part) => part.files)
    .map((file) => file.text.map((one) => (typeof one === 'string' ? one : '')).join(''))
    .join('\n')
}

function rendered(lab: Lab): string {
  const all = renderers.map((renderer) => {
    const settings = renderer.settings(lab)
    const hosts = Object.keys(settings).toSorted()
    const parts = hosts.map((host) => renderer.parts(host, settings[host] ?? null))
    return [parts, renderer.groups(Object.fromEntries(hosts.map((host) => [host, settings[host] ?? null])))]
  })
  return canonicalJson(all)
}

/** Returns the value with the keys of every map reordered. */
function shuffled<T>(value: T, numbers: Iterator<number, undefined>): T {
  if (Array.isArray(value)) return value.map((one: unknown) => shuffled(one, numbers)) as T
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).map(([key, one]) => ({
    key,
    one: shuffled(one as unknown, numbers),
    at: numbers.next().value ?? 0,
  }))
  return Object.fromEntries(entries.toSorted((a, b) => a.at - b.at).map(({ key, one }) => [key, one])) as T
}

/** The paths to all strings in the lab. */
function textsOf(value: unknown, way: readonly (string | number)[] = []): readonly (readonly (string | number)[])[] {
  if (typeof value === 'string') return [way]
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, one]) => textsOf(one, [...way, Array.isArray(value) ? Number(key) : key]))
}

function properties(schema: unknown): readonly (readonly [string, unknown])[] {
  if (typeof schema !== 'object' || schema === null) return []
  const own = Object.entries((schema as { properties?: object }).properties ?? {})
  return [...own, ...Object.values(schema).flatMap(properties)]
}

type ToySettings = { readonly greeting: string }

const toy: Renderer<ToySettings> = {
  service: 'toy',
  version: 1,
  schema: {
    title: 'Toy',
    description: 'A service for this test.',
    type: 'object',
    additionalProperties: false,
    required: ['greeting'],
    properties: { greeting: { title: 'Greeting', description: 'What it says.', type: 'string' } },
  },
  problems: () => [],
  settings: (lab) =>
    Object.fromEntries(
      Object.keys(lab.hosts).map((host) => [host, serviceDefinition<ToySettings>(lab, 'toy') ?? { greeting: '' }]),
    ),
  parts: (_host, settings) => [
    {
      id: 'toy',
      layer: 1,
      reach: 'host',
      files: [
        {
          path: '/etc/toy.conf',
          mode: '0644',
          owner: 'root:root',
          store: 'disk',
          text: template({ name: 'toy.njk', text: 'say {{ greeting }}\n' }, settings),
          from: [{ file: 'services/toy.yaml', path: ['greeting'] }],
          onChange: noEffect,
        },
      ],
      onRemove: noEffect,
      needs: { packages: {}, directories: [] },
      check: [],
      probe: [],
    },
  ],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
}

test.run()
