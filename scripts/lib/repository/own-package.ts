/** quorate as the file that npm installs it from. A new lab brings its own: so `npm install` finds it at the desk and in a workflow. */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { FailureError } from '../failure.ts'
import { packageRoot } from '../roots.ts'

/**
 * The running quorate, by the name that npm gives the file: packed from a checkout's sources, or from what is installed. Asks no network. Throws a
 * FailureError (exit 2).
 */
export async function ownPackage(): Promise<Readonly<Record<string, Uint8Array>>> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-package-'))
  const ofCheckout = join(packageRoot, 'scripts/build/package-file.js')
  const [program, ...words] = existsSync(ofCheckout)
    ? [process.execPath, ofCheckout, folder]
    : ['npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', folder]
  try {
    await promisify(execFile)(program, words, { cwd: packageRoot })
    const [file = ''] = await readdir(folder)
    return { [file]: await readFile(join(folder, file)) }
  } catch (error) {
    const { stderr = '', message } = error as Error & { readonly stderr?: string }
    const what = `quorate cannot be packed for the new repository: ${stderr.trim() || message}`
    const next = 'check that "npm --version" works; in a checkout of quorate, run npm ci'
    throw new FailureError({ code: 'pack-failed', what, where: packageRoot, now: 'nothing was written', next }, 2, {
      cause: error,
    })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
