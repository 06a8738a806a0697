// The code that a build has in the place of prepared-checks.ts beside this.
import { Ajv2020 } from 'ajv/dist/2020.js'
import standalone from 'ajv/dist/standalone/index.js'

/** Words for editors, which mean nothing to a validator. */
const annotations = ['defaultSnippets', 'enumDescriptions', 'markdownDescription', 'markdownEnumDescriptions']

/**
 * Checks of every part of the schema that a lab's file is held against. They tell whether a value is sound, and no more: what is wrong with one that is
 * not is found by ajv itself. @param {{ $defs: object }} schema of quorate's own services @returns {string}
 */
export function preparedChecksCode(schema) {
  const names = Object.keys(schema.$defs).filter((name) => !name.startsWith('base.'))
  const code = { source: true, esm: true, lines: true }
  const ajv = new Ajv2020({
    allowUnionTypes: true,
    messages: false,
    validateSchema: false,
    meta: false,
    inlineRefs: false,
    code,
  })
  ajv.addVocabulary(annotations)
  ajv.addSchema(schema, 'lab')
  const checks = standalone.default(
    ajv,
    Object.fromEntries(names.map((name, at) => [`check${at}`, `lab#/$defs/${name}`])),
  )
  // Mistakes are only counted: to say what each is takes a third of the code.
  const counted = checks.replaceAll(/(?<=\.errors = \[)\{instancePath.*\}(?=\];$)/gm, '0')
  const byName = names.map((name, at) => `${JSON.stringify(name)}: check${at}`).join(', ')
  return `import { renderers } from './renderers/index.ts'
${counted}
export const preparedChecks = { renderers, checks: { ${byName} } }
`
}
