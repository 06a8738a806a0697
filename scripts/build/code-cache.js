// Lets V8 cache the bytecode of the build's large chunks, so that a command parses neither the code that it runs nor the renderers that it does not use.
//
// The cache of Node.js for ES modules omits every function that is compiled on its first call. A script can be cached
// completely. So a chunk keeps only its imports and exports, and its code becomes a function in a script, which run-cached.js runs.
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** A smaller chunk is parsed faster than two more files are read. */
const minChunkLength = 50_000

/** @param {string} folder a finished build */
export async function prepareCodeCache(folder) {
  const lexer = await import('es-module-lexer')
  await lexer.init()

  for (const name of readdirSync(folder).filter((each) => each.endsWith('.js'))) {
    const text = readFileSync(join(folder, name), 'utf8')
    if (text.length < minChunkLength) continue

    const scriptName = name.replace(/\.js$/, '.code.js')
    const { module, script } = splitChunk(text, lexer.parse(text, name), scriptName)
    writeFileSync(join(folder, name), module)
    writeFileSync(join(folder, scriptName), script)
  }
  copyFileSync(new URL('./run-cached.js', import.meta.url), join(folder, 'run-cached.js'))
}

/**
 * Imports and exports are passed as values, which is why the linter forbids `export let`.
 * @param {string} text ends with its only export statement, as esbuild writes it
 * @param {ReturnType<typeof import('es-module-lexer').parse>} lexed @param {string} scriptName
 */
function splitChunk(text, [imports, exports], scriptName) {
  let [statements, bindings, code, position] = ['', '', '', 0]
  const namespaces = []
  const replace = (/** @type {number} */ start, /** @type {number} */ end, /** @type {string} */ replacement) => {
    code += text.slice(position, start) + replacement
    position = end
  }

  for (const [index, each] of imports.entries()) {
    if (each.type === 'dynamic') replace(each.importStart, each.dynamicStart, '$import')
    else if (each.type === 'import-meta') replace(each.start, each.end, '$meta')
    else {
      const namespace = `$namespace${index}`
      namespaces.push(namespace)
      statements += `import*as ${namespace} from${JSON.stringify(each.specifier)};`
      for (const pattern of listPatterns(text.slice(each.importStart, each.start - 1)))
        bindings += `const ${pattern}=${namespace};`
      replace(each.importStart, each.importEnd, '')
    }
  }
  code += text.slice(position, exports[0]?.exportStart)

  const exported = exports.filter((each) => each.type === 'direct')
  const values = exported.map(({ name, localName }) => (name === localName ? name : `${name}:${localName}`))
  const run = `$runCached(new URL("./${scriptName}",import.meta.url))`
  return {
    module: `${statements}import{runCached as $runCached}from"./run-cached.js";
export const{${exported.map(({ name }) => name).join()}}=${run}(import.meta,specifier=>import(specifier),${namespaces.join()});\n`,
    script: `(function($meta,$import,${namespaces.join()}){"use strict";${bindings}${code}\nreturn{${values.join()}}})\n`,
  }
}

/** `import a,{b,c as d}from` gives `{default:a}` and `{b,c:d}`. @param {string} clause an import statement up to its specifier */
function listPatterns(clause) {
  const parts = clause.replace(/^import|from\s*$/g, '').matchAll(/(\{.*\})|\*\s*as ([\w$]+)|([\w$]+)/g)
  return [...parts].map(([, named, all, first]) => named?.replaceAll(' as ', ':') ?? all ?? `{default:${first}}`)
}
