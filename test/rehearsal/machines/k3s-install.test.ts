/** Installs a test double of k3s with real curl, apt and systemd. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import { ensureRootfsImage, rehearsalImageAptPackages } from '../../../scripts/lib/rehearsal/machines/image.ts'
import { ensureDebianArchive } from '../../tools/debian-archive.ts'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

const lab = 'test/rehearsal/machines/acme/lab'
const unused = ['nodes/n2', 'nodes/n3', 'services/haproxy', 'services/keepalived']
const edits: readonly LabEdit[] = [
  ...unused.map((name): LabEdit => [`${name}.yaml`, '', null]),
  ['lab.yaml', 'platform:', 'packages: install\nplatform:'],
]

twinTest('a deployment installs k3s, which starts at boot, can be updated, and stops after a revert', async () => {
  const result = await runTwinProgram(lab, 'k3s-install.ts', edits, [], async (_, cache) => {
    const packages = [...rehearsalImageAptPackages([]), 'nftables']
    const offered = ['ca-certificates', 'curl']
    return {
      n1: { packages, folder: await ensureRootfsImage({ packages, debian: 13 }, cache) },
      archive: { packages: offered, folder: await ensureDebianArchive(offered) },
    }
  })
  assert.is(result, 'passed')
})

twinTest.run()
