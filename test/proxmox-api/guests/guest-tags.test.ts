/** Tags that Proxmox VE writes in lower case, and guests that do not fit their network, on simulated hosts. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { runDriftCommand } from '../../../scripts/commands/drift.ts'
import type { StatusCommandOptions } from '../../../scripts/cli/query-status.ts'
import { pveKeyValueConfigFormat } from '../../../scripts/lib/bundle/entries/pve-formats.ts'
import { threeWayMergeConfigEntry } from '../../../scripts/lib/bundle/entries/merge.ts'
import type { PullDocument } from '../../../scripts/lib/review/text/pull-text.ts'
import { runPullCommand, type PullCommandOptions } from '../../../scripts/commands/pull.ts'
import { wikiConfig, wikiFile, withBackedUpLab } from '../../procedures/restore/recovery-bench.ts'

for (const [rule, current, previous, wanted, expected] of [
  ['a tag in lower case counts as deployed', 'a;web', 'Web', 'Web', 'a;web'],
  ['a tag in lower case is removed with its source', 'a;b;web', 'Web;b', 'b', 'a;b'],
  ['a new tag is sent as typed', 'a', '', 'Web', 'Web;a'],
  ['a tag with other capitals belongs to another writer', 'WEB;Web;b;web', 'b;web', 'b', 'WEB;Web;b'],
  ['only the exact tag is removed if both exist', 'Web;b;web', 'Web;b', 'b', 'b;web'],
] as const)
  test(rule, () => {
    const line = (tags: string) => `tags: ${tags}\n`
    const merged = threeWayMergeConfigEntry(pveKeyValueConfigFormat, line(current), [line(previous)], line(wanted))
    assert.is(merged, line(expected))
  })

test('after a deployment and a pull, neither tags nor unusual addresses are drift', () =>
  withBackedUpLab(async (bench) => {
    const pull = () => bench.run<PullCommandOptions, PullDocument>(runPullCommand, { positionals: [] })
    const readTags = () => /^tags: (.*)/m.exec(bench.read('pve1', wikiConfig))?.[1]
    // Scripts write tags with capitals directly into the file.
    bench.write('pve1', wikiConfig, bench.read('pve1', wikiConfig).replace('tags: app', 'tags: app;Own'))
    await bench.commit({ 'guests/wiki.yaml': wikiFile({ tags: ['app', 'Zone', '_x', '24.04'] }) })
    assert.equal([(await bench.deploy()).failure, readTags()], [null, '24.04;_x;app;own;zone'])

    const root = 'ostype: debian\nrootfs: fast:subvol,size=8G\n'
    const nic = 'net0: name=eth0,bridge=vmbr0,gw=192.0.2.1,ip=192.0.2.130/32\n'
    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/130.conf', `hostname: narrow\n${nic}${root}`)
    bench.write('pve1', 'etc/pve/nodes/pve1/lxc/131.conf', `hostname: offline\n${root}`)
    const { files } = (await pull()).document
    assert.match(JSON.stringify(files), /guests\/narrow.yaml.*guests\/offline.yaml.*guests\/wiki.yaml/)
    assert.match(bench.sh('pve1', `cat ${bench.folders.repository}/lab/guests/wiki.yaml`), /"Zone","_x","24.04", own\]/)

    const readGuests = () => bench.sh('pve1', 'cat etc/pve/nodes/*/*/*.conf')
    const before = readGuests()
    await bench.commit({})
    assert.equal([(await bench.deploy()).failure, readGuests()], [null, before])
    const { exit, document } = await pull()
    assert.equal([exit, document.files, document.notes], [0, [], []])
    assert.is((await bench.run<StatusCommandOptions, unknown>(runDriftCommand, { host: [] })).exit, 0)
  }))

test.run()
