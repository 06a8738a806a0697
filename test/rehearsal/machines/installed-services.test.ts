/** Services whose real Debian packages quorate installs itself. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import {
  ensureRootfsImage,
  rehearsalImageAptPackages,
  requiredServicePackages,
} from '../../../scripts/lib/rehearsal/machines/image.ts'
import { ensureDebianArchive } from '../../tools/debian-archive.ts'
import { findSystemProgram } from '../../tools/system-path.ts'
import { pebblePrograms } from './acme/pebble.ts'
import { withCertificate } from './installed/lab-edits.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

/**
 * quorate refuses to install a network manager, wireguard-go replaces the kernel module, and corosync-qnetd is for the
 * quorum device outside the lab.
 */
const preinstalled = ['corosync-qnetd', 'ifupdown2', 'wireguard-go']

const title = 'every service that quorate installs works after a reboot, and a disabled tinc.service is repaired'
const missing = pebblePrograms.filter((program) => findSystemProgram(program) === null)
if (missing.length > 0) twinTest.skip(`${title} (${missing.join(', ')} not installed)`, () => {})
else {
  twinTest(title, async () => {
    const lab = 'test/rehearsal/machines/installed/lab'
    const result = await runTwinProgram(lab, 'installed-services.ts', [], withCertificate, async (sides, cache) => {
      const bundles = sides.flatMap(({ hosts }) => Object.values(hosts))
      const debian = bundles[0]?.debian
      const base = [...rehearsalImageAptPackages([]), ...preinstalled].toSorted()
      const folder = await ensureRootfsImage({ packages: base, debian }, cache)
      // The twin prepares a machine for the packages that are listed here: corosync's key, and chrony without the clock.
      const packages = requiredServicePackages(bundles)
      const archive = { packages, folder: await ensureDebianArchive(packages, debian) }
      return { ...Object.fromEntries(bundles.map(({ host }) => [host, { folder, packages }])), archive }
    })
    assert.is(result, 'passed')
  })
}

twinTest.run()
