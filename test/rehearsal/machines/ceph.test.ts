/** Tests against Debian 13's real Ceph on three twin nodes. Each test program makes its own assertions. */
import * as assert from 'uvu/assert'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import {
  ensureRootfsImage,
  rehearsalImageAptPackages,
  type ImageCache,
  type RootfsImage,
} from '../../../scripts/lib/rehearsal/machines/image.ts'
import { realCephLab } from './ceph/lab-edits.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

/** nftables is for the firewall that a test adds later. */
const extraPackages = ['ceph-mds', 'ceph-mgr', 'ceph-mon', 'ceph-osd', 'nftables', 'python3-rados']

/**
 * Returns the same image for every host, separate from the images of rehearsals, which never contain Ceph. It always
 * has Debian 13, whose Ceph is 18.2.
 */
async function ensureCephImages(
  sides: readonly Pick<LabRendering, 'hosts'>[],
  cache: ImageCache,
): Promise<Readonly<Record<string, RootfsImage>>> {
  const bundles = sides.flatMap(({ hosts }) => Object.values(hosts))
  const packages = [...new Set([...rehearsalImageAptPackages(bundles), ...extraPackages])].toSorted()
  const folder = await ensureRootfsImage({ packages, debian: 13 }, cache)
  return Object.fromEntries(bundles.map(({ host }) => [host, { folder, packages }]))
}

function cephTest(title: string, program: string): void {
  twinTest(title, async () => {
    assert.is(await runTwinProgram(realCephLab, program, [], [], ensureCephImages), 'passed')
    assert.equal(rehearsalLeftovers(), [])
  })
}

cephTest('a Ceph client loses no write during a firewall change, network restarts and reboots', 'ceph-rollout.ts')
cephTest('Ceph is imported, shown in status and gates steps, even if the lab has no ceph.yaml', 'ceph-faults.ts')
cephTest('the lab shuts down and starts with Ceph', 'ceph-shutdown.ts')
cephTest('the ceph test double answers like the real program', 'ceph-double.ts')

twinTest.run()
