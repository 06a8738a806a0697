/**
 * Caches a base for the next rehearsal, then runs one pull request and one deployment on it (see
 * test/proxmox-api/guests/wiki.test.ts). The container is simulated by its node's test doubles.
 */
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import * as assert from 'uvu/assert'
import { withTempFolder } from '../../tools/folders.ts'
import type { WikiScenarioResult } from './inside/wiki.ts'
import { wikiFiles, wikiDnsRecord, type WikiPlacement } from '../../deployment/labs/wiki-lab.ts'
import type { LabEdit } from '../edited-lab.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

const surroundings: WikiPlacement = {
  network: 'services',
  front: ['dns1', '10.0.1.53'],
  node: 'pve1',
  address: '10.0.1.60',
}
const { 'services/custom.yaml': item = '', ...files } = wikiFiles(surroundings)
const lease = 'lease: 48h\n'
const named = `${lease}options: ['${wikiDnsRecord(surroundings)}']\n`

const beforeWiki: readonly LabEdit[] = [
  ['services/proxmox.yaml', null, 'version: 9\n'],
  ['lab.yaml', 'platform: proxmox', 'platform: proxmox\npackages: install'],
]

const withWiki: readonly LabEdit[] = [
  ['services/custom.yaml', 'forwarding:\n', `${item}forwarding:\n`],
  ['services/dnsmasq.yaml', lease, named],
  ...Object.entries(files).map(([file, text]): LabEdit => [file, null, text]),
]

const run = () => runTwinProgram('docs/examples/demo', 'wiki.ts', beforeWiki, withWiki)

twinTest(
  'a cached base equals a deployed one, a new wiki is served after one deployment, and a damaged base is dropped',
  () =>
    withTempFolder(async (bases) => {
      process.env['QUORATE_TEST_BASES'] = bases
      const first = JSON.parse(await run()) as WikiScenarioResult
      const { base, wiki } = JSON.parse(await run()) as WikiScenarioResult
      // Until the lab has a haproxy.cfg, the host has the one from Debian's package.
      const dns1 =
        'mixed: /etc/dnsmasq.conf old, /etc/dnsmasq.names old, /etc/haproxy/haproxy.cfg neither, /etc/haproxy/wiki.pem old'
      const held = { dns1, dns2: 'old', pve1: 'unchanged', pve2: 'unchanged', pve3: 'unchanged', wiki: 'old' }
      assert.equal(first.base, { wasKept: false, again: [0, 0], held, votes: ['3', '3', '3'] })
      assert.equal(base, { ...first.base, wasKept: true })

      assert.equal(wiki?.exits, [null, 0, 0], JSON.stringify(wiki?.why))
      assert.is(wiki?.left, 0, 'the same again has nothing to do')
      assert.is(wiki?.guest.filter((detail) => detail.startsWith('creating container 110 on pve1')).length, 1)
      assert.equal([wiki?.name, wiki?.page], ['10.0.1.53', 'all that we know'])
      assert.ok(wiki?.certificate, 'HAProxy shows a certificate')

      const [name = ''] = readdirSync(bases)
      writeFileSync(join(bases, name, 'pve2.tar'), 'no disk')
      assert.is(await run(), '', 'the run ends before any machine starts')
      assert.equal(readdirSync(bases), [], 'the damaged base is removed')
      assert.equal(rehearsalLeftovers(), [])
    }),
)

twinTest.run()
