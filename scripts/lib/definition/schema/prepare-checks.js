// The code that a build has in the place of prepared-checks.ts beside this.
import { Ajv2020 } from 'ajv/dist/2020.js'
import standalone from 'ajv/dist/standalone/index.js'

/** Keywords for readers and editors. The validators embed parts of the schema, which are much smaller without them. */
const annotations = [
  'title',
  'description',
  'examples',
  'defaultSnippets',
  'enumDescriptions',
  'markdownDescription',
  'markdownEnumDescriptions',
]

/** A lab key may have the name of an annotation, but its schema is never a text or a list. @param {string} key @param {unknown} value */
const omitAnnotation = (key, value) =>
  annotations.includes(key) && (typeof value === 'string' || Array.isArray(value)) ? undefined : value

/**
 * Generates a validator for each kind of lab file. It only tells whether a value is valid; ajv itself then finds what is wrong.
 * @param {{ $defs: object }} schema of quorate's own services @returns {string}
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
  ajv.addSchema(JSON.parse(JSON.stringify(schema, omitAnnotation)), 'lab')
  const checks = standalone.default(
    ajv,
    Object.fromEntries(names.map((name, at) => [`check${at}`, `lab#/$defs/${name}`])),
  )
  // Errors are only counted, because describing each one would take half of the code.
  const counted = checks.replaceAll(/(?<=\.errors = \[|^const err\d+ = )\{instancePath.*\}(?=\]?;$)/gm, '0')
  const byName = names.map((name, at) => `${JSON.stringify(name)}: check${at}`).join(', ')
  return `import { renderers } from './renderers/index.ts'
${counted}
export const preparedChecks = { renderers, checks: { ${byName} } }
`
}
