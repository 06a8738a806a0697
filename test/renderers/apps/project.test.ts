/** What real-compose.test.ts cannot show: the places of mistakes, secrets, and files that are meant to do harm. */
import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { omitVariables } from '../../../renderers/apps/compose/dotenv.ts'
import { resolveComposeProject } from '../../../renderers/apps/compose/project.ts'
import type { AppDefinition } from '../../../renderers/apps/definitions.ts'
import { buildSmallLab, listLabProblems } from '../small-lab.ts'
import { invalidProjects, validProjects, type ProjectFiles } from './projects.ts'

const read = (files: AppDefinition['files'], entry: Partial<AppDefinition['entry']> = {}) =>
  resolveComposeProject({ name: 'shop', entry: { hosts: [], ...entry }, path: entry.path ?? '/opt/shop', files })
const listRules = (files: AppDefinition['files']) => read(files).findings.map(({ rule }) => rule)

/** Each as "FILE:LINE:COLUMN RULE". */
function locateProblems(files: ProjectFiles): readonly string[] {
  const lab = buildSmallLab('guests/web.yaml: { type: vm }', 'services/apps.yaml: { shop: { hosts: [web] } }')
  const appFiles = Object.fromEntries(Object.entries(files).map(([file, text]) => [`apps/shop/${file}`, text]))
  const problems = listLabProblems({ ...lab, ...appFiles })
  return problems.map(
    ({ file, line, column, rule }) => `${file.replace('lab/apps/shop/', '')}:${line}:${column} ${rule}`,
  )
}

test('a mistake is reported in the file and line that has it, however Compose gets there', () => {
  const files = {
    '.env': 'A=1\r\nNOTE="two\r\nlines $IN_ENV"\r\nUNUSED=$NOWHERE\r\n',
    'compose.yaml': `include: [db/compose.yaml]
x-base: &base
  image: shop:latest
x-unused: $NOWHERE
services:
  web:
    <<: *base
    ports: ['80:80']
    environment: { NOTE: $NOTE, REPLACED: $NOWHERE }
    command: |
      echo $$ESCAPED
      echo \${IN_BLOCK}
  debug: { profiles: [debug], build: ., command: $NOWHERE }
  twin: *base
networks: { default: { driver: $IN_NETWORK }, unused: { driver: $NOWHERE } }
`,
    'compose.override.yaml': 'services:\n  web:\n    environment: [REPLACED=1]\n    env_file: web.env\n',
    'db/compose.yaml': 'services:\n  db:\n    extends: { file: base.yml, service: db }\n',
    'db/base.yml': "services:\n  db:\n    build: .\n  # The same port.\n    ports: ['80:81']\n",
  }
  assert.equal(locateProblems(files), [
    '.env:3:7 app-variable-unset',
    'compose.override.yaml:4:15 app-env-file-missing',
    'compose.yaml:3:10 app-image-not-pinned',
    'compose.yaml:8:13 app-port-taken',
    'compose.yaml:12:12 app-variable-unset',
    'compose.yaml:15:32 app-variable-unset',
    'db/base.yml:3:12 app-image-missing',
  ])
})

test('invalid YAML is one error, and nothing that follows from it is reported', () => {
  const files = {
    'compose.yaml': 'services:\n  web:\n    image: shop:1\n    ports: [80\nvolumes: { data: }\n',
    'compose.override.yaml': 'services: { web: { volumes: [data:/data] } }\n',
  }
  assert.equal(locateProblems(files), ['compose.yaml:4:12 yaml-syntax'])
})

test('only a tag that is a version, or a digest, counts as fixed', () => {
  const isFixed = (tag: string) =>
    locateProblems({ 'compose.yaml': `services: { web: { image: "shop${tag}" } }\n` }).length === 0
  const fixed = [':17', ':v1.2.3-alpine', ':2027-01-05', ':sha-0f3a9c1', ':stable-9823', `@sha256:${'a'.repeat(64)}`]
  const moving = ['', ':latest', ':release', ':alpine', ':latest-pg17', ':stable-alpine3.21', ':amd64-latest']
  assert.equal([...fixed, ...moving].filter(isFixed), fixed)
})

test('the entry, .env, the Compose file and the application choose the name of the project, in that order', () => {
  const plain = { 'compose.yaml': 'services: { web: { image: a:1, container_name: $COMPOSE_PROJECT_NAME } }\n' }
  const named = { 'compose.yaml': `name: file\n${plain['compose.yaml']}` }
  const set = { ...named, '.env': 'COMPOSE_PROJECT_NAME=env\n' }
  const projects = [read(set, { project: 'entry' }), read(set), read(named), read(plain, { path: '/srv/Old.Shop' })]
  assert.equal(
    projects.map(({ application, nameByHand }) => [
      application.project,
      application.services[0]?.containerName,
      nameByHand,
    ]),
    [
      ['entry', 'entry', 'env'],
      ['env', 'env', 'env'],
      ['file', 'file', 'file'],
      ['shop', 'shop', 'oldshop'],
    ],
  )
})

test('a secret overrides .env, and stays unresolved in what Compose copies into a container', () => {
  const files = {
    '.env': 'KEY=${EXAMPLE:?}\nURL=db://${KEY}@db\n',
    'compose.yaml': `services:
  web: { image: a:1, configs: [site], secrets: [url] }
  db: { image: a:1, configs: [file] }
configs: { site: { content: 'mode \${KEY:+secure}' }, file: { file: a.conf } }
secrets: { url: { environment: URL } }
`,
  }
  const { copied, findings } = read(files, { secrets: ['KEY'] })
  assert.equal(findings, [])
  const definitions = '[["/site","mode secure"],["/run/secrets/url","db://${KEY}@db"]]'
  assert.equal(copied, { web: { definitions, secrets: ['KEY'] } })
})

test('a secret is refused wherever its value would have to be known, also by way of .env', () => {
  const inService = (keys: string) => `services: { web: { ${keys} } }\n`
  const uses = ['image: $B', 'ports: [$B]', "volumes: ['./$B:/a']", 'env_file: $B', 'container_name: $B', 'scale: $B']
  const others = ['name: $B\n', 'include: [$B]\n', `${inService('')}networks: { default: { name: $B } }\n`]
  for (const text of [...uses.map(inService), ...others]) {
    const { findings } = read({ '.env': 'B=$A\n', 'compose.yaml': text }, { secrets: ['A'] })
    assert.is(findings[0]?.rule, 'app-secret-misplaced', text)
  }
})

test('the lines that a secret overrides leave .env whole, and all others stay', () => {
  const kept = 'OTHER="first\nKEY=inside\n"\r\n# KEY=comment\nKEY_2=1'
  const text = `\uFEFF  export KEY="one\nOTHER=two" # why\r\n${kept}\nKEY: 'a\nb'\nKEY\nLAST=1`
  assert.is(omitVariables(text, ['KEY']), `${kept}\nLAST=1\n`)
  assert.is(omitVariables('KEY=1', ['KEY']), '')
})

test('files that would fill the memory or never end are refused', () => {
  const repeat = (count: number, format: (index: number) => string) =>
    Array.from({ length: count }, (_, index) => format(index)).join('')
  const aliases = `x-0: &a0 [a]\n${repeat(40, (n) => `x-${n + 1}: &a${n + 1} [*a${n}, *a${n}]\n`)}`
  const merges = `x-0: &a0 { a: 1 }\n${repeat(40, (n) => `x-${n + 1}: &a${n + 1} { <<: [*a${n}, *a${n}] }\n`)}`
  for (const text of [aliases, merges, `a: ${'['.repeat(10_000)}`])
    assert.equal(listRules({ 'compose.yaml': text }), ['yaml-too-much'])

  assert.equal(listRules({ '.env': `A=aa\n${'A=$A$A\n'.repeat(60)}` }), ['app-variable-invalid'])
  assert.equal(listRules({ '.env': `A=${'${B:-'.repeat(10_000)}${'}'.repeat(10_000)}` }), ['app-variable-invalid'])
  const includes = Array.from({ length: 40 }, (_, n) => [`${n}.yml`, `include: [${n + 1}.yml, ${n + 1}.yml]\n`])
  const diamond = { ...Object.fromEntries(includes), '40.yml': '', 'compose.yaml': 'include: [0.yml]\n' }
  assert.ok(listRules(diamond).includes('app-compose-invalid'))
  assert.equal(listRules({ 'compose.yaml': { base64: '//4=' } }), ['app-file-not-text'])
})

test('no damage to a project makes the check throw', async () => {
  const projects = [...Object.values(validProjects), ...Object.values(invalidProjects)]
  const pieces = ['', '$', '${', '"', '[', '{', ': ', '\n', '- ', '*one', '!reset ', '__proto__', '../', 'null', '<<: ']
  const damage = fc.record({ file: fc.nat(), at: fc.nat(), length: fc.nat(12), piece: fc.constantFrom(...pieces) })
  const property = fc.property(fc.constantFrom(...projects), damage, (files, { file, at, length, piece }) => {
    const [path, text] = Object.entries(files)[file % Object.keys(files).length]!
    const start = at % text.length
    locateProblems({ ...files, [path]: text.slice(0, start) + piece + text.slice(start + length) })
  })
  await fc.assert(property, { numRuns: 200 })
})

test.run()
