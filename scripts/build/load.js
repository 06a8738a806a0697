// Lies beside a build's program.js and runs it. V8's compiled code of a verb's first run is kept there: to compile it takes longer than most verbs do.
import { createRequire } from 'node:module'

// An import of one of Node's modules loads all that it has, its rarest parts too.
const require = createRequire(import.meta.url)
const { createHash } = /** @type {typeof import('node:crypto')} */ (require('node:crypto'))
const { readFileSync, renameSync, rmSync, writeFileSync } = /** @type {typeof import('node:fs')} */ (require('node:fs'))
const { fileURLToPath } = /** @type {typeof import('node:url')} */ (require('node:url'))
const { Script } = /** @type {typeof import('node:vm')} */ (require('node:vm'))

const url = new URL('./program.js', import.meta.url)
const source = readFileSync(url)
const [word = '', ...others] = process.argv.slice(2)
const isVerb = /^[a-z][a-z-]{0,30}$/.test(word) && !others.includes('--help') && !others.includes('-h')
const compiledFile = fileURLToPath(new URL(`./${isVerb ? word : 'help'}.compiled`, url))
const sumBytes = 32

const cachedData = keptCode()
const script = new Script(source.toString('latin1'), { filename: fileURLToPath(url), cachedData })
const module = { exports: {} }
// A script cannot import by itself.
script.runInThisContext()(module, require, (/** @type {string} */ name) => import(name), url.href)

/** By their names: each gives what the entry exports. @type {Readonly<Record<string, () => object>>} */
export const entries = module.exports

/** After a run that went well. Where nothing can be written the next one compiles again. */
export function keepCompiled() {
  if (cachedData !== undefined && script.cachedDataRejected !== true) return
  const half = `${compiledFile}.${process.pid}`
  try {
    const code = script.createCachedData()
    writeFileSync(half, Buffer.concat([sumOf(code), code]), { mode: 0o644 })
    renameSync(half, compiledFile)
  } catch {
    rmSync(half, { force: true })
  }
}

/** V8 refuses the code of another version. That it is whole, and of this very program, it takes on trust. */
function keptCode() {
  try {
    const kept = readFileSync(compiledFile)
    const code = kept.subarray(sumBytes)
    return sumOf(code).equals(kept.subarray(0, sumBytes)) ? code : undefined
  } catch {
    return undefined
  }
}

/** @param {Buffer} code */
function sumOf(code) {
  return createHash('sha256').update(source).update(code).digest()
}
