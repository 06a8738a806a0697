/** A local apt archive with Debian's own libc6, systemd and a second kernel. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { resolveImageSources } from '../../../scripts/lib/rehearsal/machines/image.ts'
import { archiveIndexScript } from '../../tools/debian-archive.ts'
import { execute } from './execute.ts'

/** Its name sorts after that of the installed kernel, so it counts as the newer one. It is also the smallest. */
export const secondKernel = 'linux-image-cloud-amd64'

export async function createArchive(folder: string): Promise<void> {
  const { suite, sources } = await resolveImageSources(13)
  const keep = `--extract-hook=cd "$1"/var/cache/apt/archives && cp libc6_* systemd_* linux-image-* '${folder}'`
  await mkdir(folder)
  const download = ['--variant=extract', '--architectures=amd64', `--include=libc6,systemd,${secondKernel}`, keep]
  await execute(['mmdebstrap', '--quiet', ...download, suite, '/dev/null', ...sources])
  await writeFile(join(folder, 'index.sh'), archiveIndexScript)
  await execute(['env', `--chdir=${folder}`, 'sh', 'index.sh'])
}

/**
 * A script for the VM that makes dpkg treat libc6, systemd and the kernel metapackage as outdated, so that apt installs
 * the archive's versions.
 */
export const markOutdatedScript = String.raw`sed -i -E '/^Package: (libc6|systemd)$/,/^$/s/^Version: .*/&~old/' /var/lib/dpkg/status
printf 'Package: ${secondKernel}\nStatus: install ok installed\nArchitecture: amd64\nVersion: 1\nMaintainer: test\nDescription: test\n\n' >>/var/lib/dpkg/status
: >/var/lib/dpkg/info/${secondKernel}.list`
