/** npm run schema: generates the editors' schemas, the types of the lab's files, and the reference of keys and commands. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { format, resolveConfig } from 'prettier'
import { renderers } from '../../renderers/index.ts'
import { generateSchemaTypeModule, generateRawTypesModule } from '../lib/definition/schema/schema-to-typescript.ts'
import { fileSchemasFolder } from '../lib/repository/editor-settings.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import { builtInSchema } from './built-in-schema.ts'
import { generateFileSchemas, toEditorSchema } from './editor-schema.ts'
import { generateReferencePages, keyPagesFolder } from './reference/pages.ts'

await writeFormatted('lab.schema.json', JSON.stringify(toEditorSchema(builtInSchema), null, 2))
await writeFormatted('scripts/lib/definition/schema/raw-types.ts', generateRawTypesModule())
for (const { service, schema, isDefinedInLabFile } of renderers) {
  const place = isDefinedInLabFile === true ? `"${service}" in lab/lab.yaml` : undefined
  await writeFormatted(`renderers/${service}/schema.ts`, generateSchemaTypeModule(service, schema, place))
}

const files = [...generateReferencePages(), ...generateFileSchemas(builtInSchema)]
for (const folder of [keyPagesFolder, fileSchemasFolder]) {
  rmSync(join(quoratePackageRoot, folder), { recursive: true, force: true })
  mkdirSync(join(quoratePackageRoot, folder), { recursive: true })
}
for (const [path, text] of files) writeFileSync(join(quoratePackageRoot, path), text)

async function writeFormatted(path: string, text: string): Promise<void> {
  const file = join(quoratePackageRoot, path)
  writeFileSync(file, await format(text, { ...(await resolveConfig(file)), filepath: file }))
}
