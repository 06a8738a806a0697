/** Follows the advice about migrations on simulated hosts. */
import { execFileSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, startTestBench } from './bench.ts'
import { guestLabFiles, renderGuestLab } from './labs/guest-lab.ts'

const renderWithWikiOn = (node: string) =>
  renderGuestLab({
    'guests/wiki.yaml': guestLabFiles['guests/wiki.yaml'].replace('pve1', node),
    'services/hosts.yaml': null,
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
  })

test('a refused migration is undone, and a postponed one is finished with the suggested command', () => {
  const [before, moved] = [renderWithWikiOn('pve1'), renderWithWikiOn('pve2')]
  const request = { relocatesGuests: true, adopt: true }
  return useAndClose(
    startTestBench(before, 20, renderers, { proxmox: 'clustered', unmade: ['wiki'] }),
    async (bench) => {
      const setBridge = (name: string) => writeFileSync(hostFilePath(bench, 'pve2', 'run/sim/bridges'), `${name}\n`)
      await expectSuccess(bench.deploy(before, request))
      setBridge('vmbr9')
      assert.match((await bench.deploy(moved, request)).failure?.next ?? '', 'restore  node: pve1')
      assert.equal((await expectSuccess(bench.deploy(before, request))).steps, [])

      setBridge('vmbr0')
      await expectSuccess(bench.deploy(moved, { ...request, postponeRestarts: true }))
      const [command = 'false'] = /(?<=run on pve1: )pct migrate[^"]*/.exec(JSON.stringify(bench.events)) ?? []
      const root = bench.lab.folder('pve1')
      execFileSync('/bin/sh', ['-c', command], {
        env: { PATH: `${join(root, '../.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: root },
      })
      assert.ok(existsSync(join(root, 'etc/pve/nodes/pve2/lxc/110.conf')))
      await expectSuccess(bench.deploy(moved, request))
      assert.equal((await expectSuccess(bench.deploy(moved, request))).steps, [])
    },
  )
})

test.run()
