// Part of every build: runs a script that code-cache.js has written, from cached bytecode if possible. The cache lies next to the script, because
// another user could plant code in a shared folder.
import { createHash, randomUUID } from 'node:crypto'
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Script } from 'node:vm'

/** V8 rejects the bytecode of another version, but would run damaged bytecode. @param {Uint8Array} bytecode */
const digest = (bytecode) => createHash('sha256').update(bytecode).digest()
const digestLength = 32

/** By the path of their cache. @type {Map<string, Script>} */
const uncachedScripts = new Map()

// By then, the bytecode includes every function that the command has called.
process.once('exit', () => uncachedScripts.forEach((script, path) => writeCache(path, script)))

/** @param {URL} url a file of the build, which never changes @returns {unknown} the script's value */
export function runCached(url) {
  const filename = fileURLToPath(url)
  const cache = `${filename}.${process.version}.cache`
  const cachedData = readCache(cache)
  const script = new Script(readFileSync(filename, 'utf8'), { filename, cachedData })
  if (cachedData === undefined || script.cachedDataRejected === true) uncachedScripts.set(cache, script)
  return script.runInThisContext()
}

/** @param {string} path */
function readCache(path) {
  try {
    const content = readFileSync(path)
    const bytecode = content.subarray(digestLength)
    return digest(bytecode).equals(content.subarray(0, digestLength)) ? bytecode : undefined
  } catch {
    return undefined
  }
}

/** @param {string} path @param {Script} script */
function writeCache(path, script) {
  const tempFile = `${path}.${randomUUID()}`
  try {
    // In a read-only installation, this fails before any time is spent.
    writeFileSync(tempFile, '')
  } catch {
    return
  }
  try {
    const bytecode = script.createCachedData()
    writeFileSync(tempFile, Buffer.concat([digest(bytecode), bytecode]))
    renameSync(tempFile, path)
  } catch {
    rmSync(tempFile, { force: true })
  }
}
