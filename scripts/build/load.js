// Lies beside a build's program.js and runs it, and the libraries that it requires. V8's compiled code of a verb's first run is kept there: to compile it
// takes longer than most verbs do. Node.js 20 keeps none by itself.
import { createRequire, isBuiltin } from 'node:module'

// An import of one of Node's modules loads all that it has, its rarest parts too.
const require = createRequire(import.meta.url)
const { readFileSync, renameSync, rmSync, writeFileSync } = /** @type {typeof import('node:fs')} */ (require('node:fs'))
const { dirname, join } = /** @type {typeof import('node:path')} */ (require('node:path'))
const { fileURLToPath } = /** @type {typeof import('node:url')} */ (require('node:url'))
const { Script } = /** @type {typeof import('node:vm')} */ (require('node:vm'))
/** Against damage and patches, not against an enemy: whoever can write here can write the program. Node.js 21 has no crc32. @type {(bytes: Buffer) => number} */
const sumOf =
  require('node:zlib').crc32 ?? ((bytes) => require('node:crypto').hash('sha1', bytes, 'buffer').readUInt32LE())

const url = new URL('./program.js', import.meta.url)
const program = fileURLToPath(url)
const [word = '', ...others] = process.argv.slice(2)
const isVerb = /^[a-z][a-z-]{0,30}$/.test(word) && !others.includes('--help') && !others.includes('-h')
const compiledFile = join(dirname(program), `${isVerb ? word : 'help'}.compiled`)
/** Before each script's code in that file: the sum of its source, the sum of the code, and its length. */
const headBytes = 16

/** By the sum of its source: code that is whole. */
const kept = keptCode()
/** By the same: what has been run. @type {Map<number, import('node:vm').Script>} */
const scripts = new Map()
/** By file. @type {Map<string, { exports: unknown }>} */
const libraries = new Map()

const module = { exports: {} }
// A script cannot import by itself.
run(program, (source) => source.toString('latin1'))(
  module,
  requireFrom(program),
  (/** @type {string} */ name) => import(name),
  url.href,
)

/** By their names: each gives what the entry exports. @type {Readonly<Record<string, () => object>>} */
export const entries = module.exports

/** After a run that went well. Where nothing can be written the next one compiles again. */
export function keepCompiled() {
  if ([...scripts].every(([sum, script]) => kept.has(sum) && script.cachedDataRejected !== true)) return
  const half = `${compiledFile}.${process.pid}`
  try {
    const parts = [...scripts].flatMap(([sum, script]) => {
      const code = script.createCachedData()
      return [new Uint8Array(Uint32Array.of(sum, sumOf(code), code.length, 0).buffer), code]
    })
    writeFileSync(half, Buffer.concat(parts), { mode: 0o644 })
    renameSync(half, compiledFile)
  } catch {
    rmSync(half, { force: true })
  }
}

/** V8 refuses the code of another version. That it is whole, and of this very source, it takes on trust. */
function keptCode() {
  /** @type {Map<number, Buffer>} */
  const codes = new Map()
  try {
    for (let rest = readFileSync(compiledFile); rest.length > 0;) {
      const [source = 0, sum, length = 0] = [0, 4, 8].map((at) => rest.readUInt32LE(at))
      const code = rest.subarray(headBytes, headBytes + length)
      if (length === 0 || sumOf(code) !== sum) break
      codes.set(source, code)
      rest = rest.subarray(headBytes + length)
    }
  } catch {
    // What is not there is compiled.
  }
  return codes
}

/** What a file comes to. @param {string} filename @param {(source: Buffer) => string} textOf */
function run(filename, textOf) {
  const source = readFileSync(filename)
  const sum = sumOf(source)
  const script = new Script(textOf(source), { filename, cachedData: kept.get(sum) })
  scripts.set(sum, script)
  return script.runInThisContext()
}

/** As Node's own `require`, for libraries that are CommonJS and need no more of it than that it can be called. @param {string} parent */
function requireFrom(parent) {
  return (/** @type {string} */ name) => {
    if (isBuiltin(name)) return require(name)
    const file = /^\..*\.js$/.test(name) ? join(dirname(parent), name) : createRequire(parent).resolve(name)
    return file.endsWith('.js') ? (libraries.get(file) ?? library(file)).exports : require(file)
  }
}

/** @param {string} file */
function library(file) {
  const own = { exports: {} }
  libraries.set(file, own)
  try {
    const body = run(
      file,
      (source) => `(function (exports, require, module, __filename, __dirname) {${source.toString()}\n})`,
    )
    body.call(own.exports, own.exports, requireFrom(file), own, file, dirname(file))
    return own
  } catch (error) {
    libraries.delete(file)
    // A later release of what a library needs may be a module.
    if (error instanceof SyntaxError) return { exports: require(file) }
    throw error
  }
}
