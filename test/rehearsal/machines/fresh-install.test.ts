import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import { collectInitAnswers } from '../../../scripts/lib/repository/collect-answers.ts'
import { generateNewLabYamlFiles } from '../../../scripts/lib/repository/lab-files.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { withTempFolder } from '../../tools/folders.ts'
import type { FreshInstallResult } from './inside/fresh.ts'
import { rehearsalLeftovers, runTwinProgram, twinTest } from './rehearse.ts'

const node = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24']

twinTest(
  'one deployment forms a cluster of three fresh servers, which survives reboots and the removal of a node',
  () =>
    withTempFolder(async (folder) => {
      for (const [path, text] of Object.entries(
        generateNewLabYamlFiles(await collectInitAnswers({ node, guests: 'none' }, 'lab', renderers, null), renderers),
      )) {
        mkdirSync(dirname(join(folder, path)), { recursive: true })
        // Without this setting, quorate reports the missing packages. They are installed later.
        writeFileSync(join(folder, path), text.replace('packages: install\n', ''))
      }
      const found = JSON.parse(await runTwinProgram(relative(repositoryRoot, folder), 'fresh.ts')) as FreshInstallResult
      assert.equal(found.typed, [
        'pve1: apt-get install tinc',
        'pve2: apt-get install tinc',
        'pve3: apt-get install tinc',
      ])
      assert.equal(found.sample, {
        byHand: 'default',
        deployed: 'ours enabled active',
        left: '/etc/sample.conf.dpkg-dist',
      })
      assert.equal(found.extra, ['enabled\nsample-extra', 'disabled'])
      assert.equal(found.exits, [4, 0, 0, 0, 0, 0], JSON.stringify(found.why))
      const conf = '/etc/corosync/corosync.conf'
      assert.equal(found.formed, Array(3).fill(`3 writable ${conf}`))
      assert.equal(found.restarted, Array(3).fill(`3 writable ${conf}`))
      assert.equal(found.left, [`2 writable ${conf}`, `2 writable ${conf}`, ''])
      assert.equal(rehearsalLeftovers(), [])
    }),
)

twinTest.run()
