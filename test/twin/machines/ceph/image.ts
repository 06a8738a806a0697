/** The image for nodes with Debian's Ceph. It is separate from the images of rehearsals, which never contain Ceph. */
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import {
  ensureRootfsImageWithPackages,
  rehearsalImageAptPackages,
  type RehearsalImageCache,
  type RehearsalRootfsImage,
} from '../../../../scripts/lib/twin/machines/image.ts'

/** nftables is for the firewall that a test adds later. */
const extraPackages = ['ceph-mds', 'ceph-mgr', 'ceph-mon', 'ceph-osd', 'nftables', 'python3-rados']

/** Returns the same image for every host. It always has Debian 13, whose Ceph is 18.2. */
export async function ensureCephImages(
  sides: readonly Pick<LabRendering, 'hosts'>[],
  cache: RehearsalImageCache,
): Promise<Readonly<Record<string, RehearsalRootfsImage>>> {
  const bundles = sides.flatMap(({ hosts }) => Object.values(hosts))
  const packages = [...new Set([...rehearsalImageAptPackages(bundles), ...extraPackages])].toSorted()
  const folder = await ensureRootfsImageWithPackages({ packages, debian: 13 }, cache)
  return Object.fromEntries(bundles.map(({ host }) => [host, { folder, packages }]))
}
