/** Real Compose reads every value from the .env that a host gets. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as fc from 'fast-check'
import * as assert from 'uvu/assert'
import { buildFileBytes } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { createSecretSource } from '../../scripts/lib/secrets/sources.ts'
import { renderLabFiles } from '../definition/valid-lab.ts'
import { buildSmallLab } from '../renderers/small-lab.ts'
import { composeSkipReason } from '../tools/compose-skip.ts'
import { suiteWithFolder } from '../tools/folders.ts'
import { testUnlessSkipped } from '../tools/unless.ts'

const test = suiteWithFolder('secrets in Compose')

const pieces = [
  ...'\\\\\\"\'`$${}#= \t\n\rnrt0c7aü€😀\u0001\u001B\u007F\u0085\u00A0\u2028\uFEFF'.match(/./gsu)!,
  '${S0}',
  '${UNSET:?}',
  '$HOME',
  '\r\n',
  ' #',
  '\nS1=',
]
const known = ['\\', 'a\\', '\\"', '"', "'", '$', '$$', '\\$', '\\n', ' a ', '\n', 'a\n\nb\n', '\\0101']
const generated = fc.string({ unit: fc.constantFrom(...pieces), minLength: 1, maxLength: 12 })
const values = [...known, ...(await fc.sample(generated, { seed: 140, numRuns: 400 }))]
const names = values.map((_, index) => `S${index}`)

function writeProject(folder: string): void {
  const environment = Object.fromEntries(names.map((name) => [name, `\${${name}}`]))
  const services = { interpolated: { image: 'box:1', environment }, loaded: { image: 'box:1', env_file: '.env' } }
  const { hosts, contents } = renderLabFiles({
    ...buildSmallLab(),
    'services/apps.yaml': { shop: { hosts: ['web'], secrets: names } },
    'apps/shop/compose.yaml': JSON.stringify({ services }),
    'apps/shop/.env': `S0=example\n${names.map((name) => `IN_${name}=<\${${name}}>`).join('\n')}`,
  })
  const secrets = createSecretSource((id) => values[names.indexOf(id.replace('apps.shop.', ''))]!)
  for (const { path, content } of hosts['web']!.parts.flatMap(({ files }) => files)) {
    if (!path.startsWith('/opt/shop/')) continue
    writeFileSync(join(folder, path.replace('/opt/shop/', '')), buildFileBytes(contents[content]!, secrets, {}))
  }
}

type Config = { readonly services: Record<string, { readonly environment: Record<string, string> }> }

testUnlessSkipped(composeSkipReason, test)('a secret arrives unchanged by every way', ({ folder }) => {
  writeProject(folder)
  const options = { cwd: folder, env: { PATH: process.env['PATH'], HOME: folder }, encoding: 'utf8' } as const
  const { services } = JSON.parse(execFileSync('docker-compose', ['config', '--format', 'json'], options)) as Config
  // The output is a Compose file, in which "$$" stands for "$".
  const read = (service: string, name: string) => services[service]!.environment[name]?.replaceAll('$$', () => '$')

  for (const [index, name] of names.entries()) {
    assert.is(read('interpolated', name), values[index], name)
    assert.is(read('loaded', name), values[index], name)
    assert.is(read('loaded', `IN_${name}`), `<${values[index]}>`, name)
  }
})

test.run()
