/**
 * Packs quorate as an npm tarball. A new lab's repository includes the tarball, so that `npm install` finds it both
 * locally and in CI.
 */
import { execFile } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { failed } from '../failure.ts'
import { quoratePackageRoot } from '../roots.ts'

/**
 * Packs the running quorate from a checkout's sources or from the installed package, and returns it under npm's file
 * name. Needs no network. Throws a FailureError (exit 2).
 */
export async function packQuorateTarball(): Promise<Readonly<Record<string, Uint8Array>>> {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-package-'))
  const checkoutPackScript = join(quoratePackageRoot, 'scripts/build/package-file.js')
  const [program, ...args] = existsSync(checkoutPackScript)
    ? [process.execPath, checkoutPackScript, folder]
    : ['npm', 'pack', '--ignore-scripts', '--loglevel=error', '--pack-destination', folder]
  try {
    await promisify(execFile)(program, args, { cwd: quoratePackageRoot })
    const [file = ''] = await readdir(folder)
    return { [file]: await readFile(join(folder, file)) }
  } catch (error) {
    const { stderr = '', message } = error as Error & { readonly stderr?: string }
    const what = `quorate cannot be packaged for the new repository: ${stderr.trim() || message}`
    const next = 'check that "npm --version" works; in a checkout of quorate, run npm ci'
    throw failed('pack-failed', quoratePackageRoot, { what, now: 'nothing was written', next, exit: 2, cause: error })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
