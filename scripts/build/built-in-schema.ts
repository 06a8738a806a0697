/** The schema of a lab that uses only the built-in services. build.js imports this file by its path. */
import { renderers } from '../../renderers/index.ts'
import { assembleLabJsonSchema } from '../lib/definition/schema/schema.ts'

export const builtInSchema = assembleLabJsonSchema(renderers)
