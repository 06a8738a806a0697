/** A container template made from a Debian image, because rehearsal hosts cannot download one. */
import { randomBytes } from 'node:crypto'
import { rename, utimes } from 'node:fs/promises'
import type { Release } from '../../../../renderers/renderer.ts'
import { command } from '../command.ts'
import { imageOf, type Images } from '../machines/image.ts'

/** Proxmox VE's own Debian template has it, and pct writes /etc/network/interfaces. */
const networking = 'ifupdown2'

/** The path of the archive, which is cached beside the images. Throws a FailureError if it cannot be built. */
export async function buildTemplate(
  packages: readonly string[],
  debian: Release | undefined,
  images: Images,
): Promise<string> {
  const image = await imageOf({ packages: [...new Set([...packages, networking])].toSorted(), debian }, images)
  const archive = `${image}.tar.gz`
  const isCached = await utimes(archive, new Date(), new Date()).then(
    () => true,
    () => false,
  )
  if (isCached) return archive
  const partial = `${archive}.${randomBytes(4).toString('hex')}`
  const options = ['--numeric-owner', '--use-compress-program=gzip -1', '--exclude=./dev/*']
  await command(['tar', '--create', ...options, '--file', partial, '--directory', image, '.'])
  await rename(partial, archive)
  return archive
}
