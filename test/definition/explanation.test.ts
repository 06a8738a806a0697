/** `quorate explain` matches the schema. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { runExplainCommand } from '../../scripts/commands/explain.ts'
import { buildSchemaDocs, type SchemaKeyDoc } from '../../scripts/lib/definition/schema/key-docs.ts'
import { assembleLabJsonSchema } from '../../scripts/lib/definition/schema/schema.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { assertContract } from '../contracts/contract.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { withTempFolder } from '../tools/folders.ts'

const all = buildSchemaDocs(assembleLabJsonSchema(renderers))

async function printed(
  positionals: readonly string[],
  json = false,
  lab = join(quoratePackageRoot, 'lab'),
): Promise<string> {
  const { printed: said, terminal } = recordingTerminal({ columns: 100 })
  assert.is(await runExplainCommand({ lab, json, positionals }, terminal), 0)
  return said.out
}

test('explain lists all topics without an argument, and shows the example and keys of a given topic', async () => {
  const list = await printed([])
  for (const { service } of renderers.filter(({ isDefinedInLabFile }) => isDefinedInLabFile !== true))
    assert.match(list, new RegExp(`^ ${service} +services/${service}.yaml`, 'm'))
  const text = await printed(['haproxy'])
  assert.match(text, /^haproxy: HAProxy, in services\/haproxy.yaml\n\nA load balancer/)
  assert.match(text, /^Example:\n {2}hosts: \[front2, front1\]\n/m)
  assert.match(text, /^ backends +map by name +required /m)
})

test("explain shows a key's type, default and subkeys, and NAME may be omitted from its path", async () => {
  const text = await printed(['haproxy.backends'])
  assert.match(text, /^ {2}backends:\n {4}web:\n/m)
  assert.match(text, /^ NAME.mode +http or tcp +http +The proxy mode/m)
  assert.is(await printed(['haproxy.backends.port']), await printed(['haproxy.backends.NAME.port']))
  assert.match(await printed(['lab.management.port']), /default: 22\)/)
})

test('every "Default:" in a description is extracted from the text', () => {
  const withKeys = (each: SchemaKeyDoc): readonly SchemaKeyDoc[] => [each, ...each.keys.flatMap(withKeys)]
  const missed = all.flatMap(withKeys).filter(({ description }) => /\bDefault: /.test(description))
  assert.equal(
    missed.map(({ key }) => key),
    [],
  )
})

test("explain --json matches its contract, and includes the repository's custom services", async () => {
  await withTempFolder(async (folder) => {
    mkdirSync(join(folder, 'renderers'))
    writeFileSync(join(folder, 'package.json'), '{}')
    writeFileSync(join(folder, 'renderers/index.ts'), `export const renderers = [{ service: 'own', schema: ${own} }]`)
    const document = JSON.parse(await printed(['own'], true, join(folder, 'lab'))) as { explanations: SchemaKeyDoc[] }
    assertContract('explain', document)
    assert.equal(
      document.explanations[0]?.keys.map(({ key, type, keys }) => [key, type, keys.map((each) => each.key)]),
      [['own.next', 'map', []]],
    )
  })
  assertContract('explain', JSON.parse(await printed([], true)))
})

/** A recursive schema, whose explanation must still terminate. */
const own = `{ title: 'Own', description: 'Mine.', type: 'object', properties: { next: { $ref: '#' } } }`

test.run()
