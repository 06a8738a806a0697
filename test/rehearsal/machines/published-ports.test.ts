/** The firewall and the ports that Debian's Docker publishes. The test program makes its own assertions. */
import * as assert from 'uvu/assert'
import { ensureRootfsImage, rehearsalImageAptPackages } from '../../../scripts/lib/rehearsal/machines/image.ts'
import type { LabEdit } from '../edited-lab.ts'
import { runTwinProgram, twinTest } from './rehearse.ts'

twinTest('a port that the real Docker publishes is closed until it has a flow', async () => {
  const edits = ['nodes/n2', 'nodes/n3', 'services/haproxy', 'services/keepalived'].map((name): LabEdit => [
    `${name}.yaml`,
    '',
    null,
  ])
  const result = await runTwinProgram(
    'test/rehearsal/machines/acme/lab',
    'docker.ts',
    [...edits, ['services/firewall.yaml', 'hosts:', 'docker: false\nhosts:']],
    [],
    async (_sides, cache) => {
      const packages = [
        ...rehearsalImageAptPackages([]),
        'busybox-static',
        'crun',
        'curl',
        'docker-cli',
        'docker.io',
        'nftables',
      ]
      return { n1: { packages, folder: await ensureRootfsImage({ packages, debian: 13 }, cache) } }
    },
  )
  assert.is(result, 'passed')
})

twinTest.run()
