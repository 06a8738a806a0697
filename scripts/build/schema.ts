/**
 * Writes anew what follows from the base kinds and the services: lab.schema.json, docs/services.md and the types of what services hold; for maintainers
 * (npm run schema).
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { format, resolveConfig } from 'prettier'
import { renderers } from '../../renderers/index.ts'
import { explanations } from '../lib/definition/schema/explanation.ts'
import { schemaModule } from '../lib/definition/schema/schema-type.ts'
import { assembleSchema } from '../lib/definition/schema/schema.ts'
import { referenceMarkdown } from '../lib/review/markdown/reference-markdown.ts'
import { packageRoot } from '../lib/roots.ts'

const schema = assembleSchema(renderers)
await write('lab.schema.json', JSON.stringify(schema, null, 2))
writeFileSync(join(packageRoot, 'docs/services.md'), referenceMarkdown(explanations(schema)))
for (const { service, schema: own } of renderers) {
  await write(`renderers/${service}/schema.ts`, schemaModule(service, own))
}

async function write(path: string, text: string): Promise<void> {
  const file = join(packageRoot, path)
  writeFileSync(file, await format(text, { ...(await resolveConfig(file)), filepath: file }))
}
