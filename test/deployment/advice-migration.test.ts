/** Follows the advice about migrations on simulated hosts. */
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { useAndClose } from '../tools/closing.ts'
import { expectSuccess } from '../tools/succeeded.ts'
import { hostFilePath, startTestBench, type TestBench } from './bench.ts'
import { guestLabFiles, renderGuestLab } from './labs/guest-lab.ts'

const renderWithWikiOn = (node: string, more: Readonly<Record<string, null>> = {}) =>
  renderGuestLab({
    'guests/wiki.yaml': guestLabFiles['guests/wiki.yaml'].replace('pve1', node),
    'services/hosts.yaml': null,
    'services/corosync.yaml': 'cluster: guests\nlinks: [public]\n',
    ...more,
  })

function runOnNode({ lab }: TestBench, node: string, script: string): void {
  const root = lab.folder(node)
  const env = { PATH: `${join(root, '../.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: root }
  execFileSync('/bin/sh', ['-ec', script], { env, cwd: root })
}

test('the advice works for a refused migration (restore the node key) and a postponed one (run pct migrate)', () => {
  const [before, moved] = [renderWithWikiOn('pve1'), renderWithWikiOn('pve2')]
  const request = { relocatesGuests: true, adopt: true }
  return useAndClose(
    startTestBench(before, 20, renderers, { proxmox: 'clustered', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      const setBridge = (name: string) => writeFileSync(hostFilePath(bench, 'pve2', 'run/sim/bridges'), `${name}\n`)
      await expectSuccess(bench.deploy(before, request))
      setBridge('vmbr9')
      assert.match((await bench.deploy(moved, request)).failure?.next ?? '', 'restore  node: pve1')
      assert.equal((await expectSuccess(bench.deploy(before, request))).steps, [])

      setBridge('vmbr0')
      await expectSuccess(bench.deploy(moved, { ...request, postponeRestarts: true }))
      const [command = 'false'] = /(?<=run on pve1: )pct migrate[^"]*/.exec(JSON.stringify(bench.events)) ?? []
      runOnNode(bench, 'pve1', command)
      assert.ok(existsSync(hostFilePath(bench, 'pve1', 'etc/pve/nodes/pve2/lxc/110.conf')))
      await expectSuccess(bench.deploy(moved, request))
      assert.equal((await expectSuccess(bench.deploy(moved, request))).steps, [])
    },
  )
})

test('a guest moves between unclustered nodes by backup and restore, as the advice suggests', () => {
  const render = (node: string) => renderWithWikiOn(node, { 'services/corosync.yaml': null })
  const request = { relocatesGuests: true, adopt: true }
  return useAndClose(
    startTestBench(render('pve1'), 20, renderers, { proxmox: 'as-installed', uncreatedGuests: ['wiki'] }),
    async (bench) => {
      await expectSuccess(bench.deploy(render('pve1'), request))
      assert.match(
        (await bench.deploy(render('pve2'), request)).failure?.next ?? '',
        'restore it on pve2 and remove it from pve1',
      )
      runOnNode(bench, 'pve1', 'vzdump 110 --storage local')
      runOnNode(
        bench,
        'pve2',
        'pct restore 110 local:backup/$(ls ../pve1/run/backups | cut -d. -f2-) --rootfs local-lvm:8',
      )
      runOnNode(bench, 'pve1', 'pct stop 110; pct destroy 110')
      runOnNode(bench, 'pve2', 'pct start 110')
      await bench.lab.clock.sleep(15_000)
      await expectSuccess(bench.deploy(render('pve2'), request))
      assert.is(readFileSync(hostFilePath(bench, 'pve2', 'etc/pve/quorate/guests/110'), 'utf8'), 'made wiki\n')
      assert.equal((await expectSuccess(bench.deploy(render('pve2'), request))).steps, [])
    },
  )
})

test.run()
