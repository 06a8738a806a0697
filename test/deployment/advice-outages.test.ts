/** Follows the advice about outages and removed packages to the end of the run, on test doubles. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { useAndClose } from '../tools/closing.ts'
import { buildGitLabFiles, startGitLab } from './labs/git-lab.ts'
import { createFakeUpkeepHosts } from '../procedures/maintenance/cluster-double.ts'

const listSuggestedOutages = (text: string) => [...new Set(text.match(/(?<=--accept-outage )[^\s;]+/g))]

test('a port in use is closed with the suggested --accept-outage, and the next run does not need it', () => {
  const banner = 'banner: { title: A banner, hosts: [nodes], layer: monitoring, files: [/etc/banner] }\n'
  const files = {
    ...buildGitLabFiles(['n1', 'n2'], banner, { 'nodes/etc/banner': 'hello\n' }),
    'services/firewall.yaml': 'hosts: [n1]\n',
  }
  return useAndClose(startGitLab(files), async (lab) => {
    const folder = join(lab.hosts.folder('n1'), 'run/sim')
    mkdirSync(folder, { recursive: true })
    writeFileSync(
      join(folder, 'sockets'),
      'tcp LISTEN 0 64 0.0.0.0:2049 0.0.0.0:*\ntcp ESTAB 0 0 192.0.2.11:2049 192.0.2.12:815\n',
    )
    await lab.commit(files)
    const acceptOutage = listSuggestedOutages((await lab.deploy()).note)
    assert.equal(acceptOutage, ['ports@n1'])
    const accepted = await lab.deploy({ acceptOutage })
    assert.is(accepted.exit, 0, accepted.note)
    assert.ok(lab.read('n1', 'run/sim/nft'))
    assert.is((await lab.deploy()).exit, 0)
  })
})

for (const without of [[], ['pve3']])
  test(`upkeep reboots every node with the suggested --accept-outage, without [${without.join()}]`, async () => {
    const { run, guests, done } = createFakeUpkeepHosts({ corosync: '2', 'linux-image-2': '2', tinc: '2' })
    if (without.length === 0) guests[1]!.node = 'pve1'
    const acceptOutage = listSuggestedOutages(JSON.stringify((await run({ without })).failure).replaceAll('"', ' '))
    assert.not.equal(acceptOutage, [])
    assert.equal((await run({ without, acceptOutage })).failure, null)
    assert.is(done.filter((line) => line.includes(' restart ')).length, 3 - without.length)
  })

test('once the package sources no longer remove a service, upkeep does not reuse its earlier package plan', async () => {
  const archive: Record<string, string> = { tinc: '2', keepalived: 'gone' }
  const { run, hosts } = createFakeUpkeepHosts(archive)
  assert.match((await run()).failure?.what ?? '', 'apt would remove keepalived; check the package sources')
  delete archive['keepalived']
  assert.equal((await run()).failure, null)
  assert.equal(hosts['pve3']?.has, { tinc: '2' })
})

test.run()
