/** The manual's Compose recipe, with Debian's Docker. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import { ensureRootfsImage, rehearsalImageAptPackages } from '../../../scripts/lib/rehearsal/machines/image.ts'
import { ensureDebianArchive } from '../../tools/debian-archive.ts'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

/** One server, whose tag lets it take the place of the recipe's VM. */
const edits: readonly LabEdit[] = [
  ...['nodes/n2', 'nodes/n3', 'services/haproxy', 'services/keepalived'].map((name): LabEdit => [
    `${name}.yaml`,
    '',
    null,
  ]),
  ['nodes/n1.yaml', 'id: 1', 'id: 1\ntags: [docker]'],
  ['lab.yaml', 'platform:', 'packages: install\nplatform:'],
]

twinTest('the Compose recipe installs, updates, rolls back and removes an application', async () => {
  const result = await runTwinProgram('test/rehearsal/machines/acme/lab', 'compose.ts', edits, [], async (_, cache) => {
    const packages = [...rehearsalImageAptPackages([]), 'busybox-static', 'crun', 'nftables']
    const offered = ['at', 'curl', 'docker-cli', 'docker-compose', 'docker.io', 'htop']
    return {
      n1: { packages, folder: await ensureRootfsImage({ packages, debian: 13 }, cache) },
      archive: { packages: offered, folder: await ensureDebianArchive(offered) },
    }
  })
  assert.is(result, 'passed')
})

twinTest.run()
