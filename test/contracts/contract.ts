/**
 * Validates a JSON document against its contract, <name>.schema.json. The schema is in this folder, or in
 * scripts/lib/review/contracts if quorate itself reads the document back.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { Ajv2020 } from 'ajv/dist/2020.js'

const folders = ['.', '../../scripts/lib/review/contracts/'].map((path) => new URL(path, import.meta.url))
const ajv = new Ajv2020({ allErrors: true, strict: true, allowUnionTypes: true })
for (const folder of folders) {
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.schema.json'))) {
    ajv.addSchema(JSON.parse(readFileSync(new URL(file, folder), 'utf8')) as object, file.replace('.schema.json', ''))
  }
}

/** Throws with all validation errors if the document violates its contract. */
export function assertContract(name: string, document: unknown): void {
  const validate = ajv.getSchema(name)
  if (validate === undefined) throw new Error(`there is no ${name}.schema.json`)
  // The contract applies to the printed JSON, so the document is serialized first.
  if (validate(JSON.parse(JSON.stringify(document)))) return
  const errors = (validate.errors ?? []).map(
    (error) => `${error.instancePath || '/'} ${error.message} ${JSON.stringify(error.params)}`,
  )
  throw new Error(`the document breaks the contract "${name}":\n${errors.join('\n')}`)
}
