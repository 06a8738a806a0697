/** Builds a container template from a Debian image, because rehearsal hosts cannot download one. */
import { randomBytes } from 'node:crypto'
import { rename, utimes } from 'node:fs/promises'
import type { DebianRelease } from '../../../../renderers/renderer.ts'
import { runProcessOrThrow } from '../run-process.ts'
import { ensureRootfsImageWithPackages, type RehearsalImageCache } from '../machines/image.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

/** Included because pct writes /etc/network/interfaces. Proxmox VE's own Debian template has it too. */
const networkPackage = 'ifupdown2'

/** Returns the path of the archive, which is cached beside the images. Throws a FailureError if the build fails. */
export async function buildLxcTemplateArchive(
  packages: readonly string[],
  debian: DebianRelease | undefined,
  images: RehearsalImageCache,
): Promise<string> {
  const image = await ensureRootfsImageWithPackages(
    { packages: unique([...packages, networkPackage]).toSorted(), debian },
    images,
  )
  const archive = `${image}.tar.gz`
  const isCached = await utimes(archive, new Date(), new Date()).then(
    () => true,
    () => false,
  )
  if (isCached) return archive
  const partial = `${archive}.${randomBytes(4).toString('hex')}`
  const options = ['--numeric-owner', '--use-compress-program=gzip -1', '--exclude=./dev/*']
  await runProcessOrThrow(['tar', '--create', ...options, '--file', partial, '--directory', image, '.'])
  await rename(partial, archive)
  return archive
}
