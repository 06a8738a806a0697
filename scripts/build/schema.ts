/** npm run schema: generates lab.schema.json, docs/services.md and the types of the lab's files from the JSON schemas. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { format, resolveConfig } from 'prettier'
import { renderers } from '../../renderers/index.ts'
import { buildSchemaDocs } from '../lib/definition/schema/key-docs.ts'
import { generateSchemaTypeModule, generateRawTypesModule } from '../lib/definition/schema/schema-to-typescript.ts'
import { serviceReferenceMarkdown } from '../lib/review/markdown/reference-markdown.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import { builtInSchema } from './built-in-schema.ts'
import { toEditorSchema } from './editor-schema.ts'

await writeFormatted('lab.schema.json', JSON.stringify(toEditorSchema(builtInSchema), null, 2))
writeFileSync(join(quoratePackageRoot, 'docs/services.md'), serviceReferenceMarkdown(buildSchemaDocs(builtInSchema)))
await writeFormatted('scripts/lib/definition/schema/raw-types.ts', generateRawTypesModule())
for (const { service, schema, isDefinedInLabFile } of renderers) {
  const place = isDefinedInLabFile === true ? `"${service}" in lab/lab.yaml` : undefined
  await writeFormatted(`renderers/${service}/schema.ts`, generateSchemaTypeModule(service, schema, place))
}

async function writeFormatted(path: string, text: string): Promise<void> {
  const file = join(quoratePackageRoot, path)
  writeFileSync(file, await format(text, { ...(await resolveConfig(file)), filepath: file }))
}
