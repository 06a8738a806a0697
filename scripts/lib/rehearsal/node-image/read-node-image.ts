/**
 * Inspects a node image, which is a root file system with Proxmox VE installed. Rehearsal nodes can boot from it
 * instead of Debian with test doubles.
 */
import { lstat, readFile, realpath } from 'node:fs/promises'
import { join } from 'node:path'
import { failed, type FailureError } from '../../failure.ts'
import type { RehearsalRootfsImage } from '../machines/image.ts'

export interface PveNodeRootfsImage extends RehearsalRootfsImage {
  /** The pve-manager version, such as "9.2.11". Null if it cannot be determined. */
  readonly version: string | null
  /** Programs that the image lacks and that test doubles replace, such as "qm". */
  readonly missing: readonly string[]
}

const requiredPrograms = ['pmxcfs', 'pvecm', 'sshd', 'perl']
const replaceablePrograms = ['pct', 'pveam', 'pvesh', 'qm']

/**
 * `packages` are those that the lab needs on its nodes. Does not modify the folder. Throws a FailureError (exit 2) if
 * nodes cannot boot from the image.
 */
export async function inspectPveNodeRootfsImage(
  path: string,
  packages: readonly string[],
): Promise<PveNodeRootfsImage> {
  const install = 'specify the root directory of a Debian system with Proxmox VE installed'
  const folder = await realpath(path).catch(() => null)
  if (folder === null) throw unusableImageFailure(path, 'does not exist', install)
  if (folder === '/')
    throw unusableImageFailure(path, 'is the running system', 'specify a copy of the system that is not in use')
  // These characters have a special meaning in the options of an overlay mount.
  if (/[,:\\]/.test(folder))
    throw unusableImageFailure(path, 'has a comma, a colon or a backslash in its path', 'rename the directory')
  const absent = await findMissingPrograms(folder, [...requiredPrograms, ...replaceablePrograms])
  const required = requiredPrograms.filter((program) => absent.includes(program))
  if (required.length > 0) throw unusableImageFailure(path, `does not contain ${required.join(', ')}`, install)
  const installed = installedPackages(await readFile(join(folder, 'var/lib/dpkg/status'), 'utf8').catch(() => ''))
  const missingPackages = packages.filter((name) => !installed.includes(name))
  if (missingPackages.length > 0) {
    const what = `lacks packages that the lab needs (${missingPackages.join(', ')}), and rehearsal hosts cannot download any`
    throw unusableImageFailure(path, what, `systemd-nspawn -D ${folder} apt-get install ${missingPackages.join(' ')}`)
  }
  const config = await readFile(join(folder, 'usr/share/perl5/PVE/pvecfg.pm'), 'utf8').catch(() => '')
  const [, version = null] = /sub version \{\s*return '([\w.~+-]+)'/.exec(config) ?? []
  return { folder, packages: installed, version, missing: absent }
}

async function findMissingPrograms(folder: string, programs: readonly string[]): Promise<readonly string[]> {
  const isInstalled = async (program: string) => {
    const lookups = ['usr/bin', 'usr/sbin'].map((bin) => lstat(join(folder, bin, program)))
    return (await Promise.allSettled(lookups)).some(({ status }) => status === 'fulfilled')
  }
  const found = await Promise.all(programs.map(isInstalled))
  return programs.filter((_, index) => found[index] !== true)
}

function installedPackages(dpkgStatus: string): readonly string[] {
  const installed = dpkgStatus.split('\n\n').filter((stanza) => /^Status: \S+ ok installed$/m.test(stanza))
  return installed.flatMap((stanza) => /^Package: (\S+)$/m.exec(stanza)?.[1] ?? [])
}

function unusableImageFailure(path: string, what: string, next: string): FailureError {
  return failed('node-image-invalid', '--node-image', {
    what: `the node image ${path} ${what}`,
    now: 'nothing was built',
    next,
    exit: 2,
  })
}
