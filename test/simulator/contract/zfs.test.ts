/** Runs the ZFS contract rows on the test double. test/vm/storage-contract.test.ts runs the same rows on OpenZFS. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import double from '../../../scripts/lib/rehearsal/proxmox/zfs.py'
import { readSourceTree } from '../../conventions/source-tree.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { zfsContract } from '../../proxmox/contract/rows/zfs.ts'
import { runSection, type ContractTarget } from '../../proxmox/contract/runner.ts'
import { daemonSkipReason, inNamespace } from '../../renderers/daemons/namespace.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { withoutComments } from './scan.ts'

function installDouble(root: string): ContractTarget {
  for (const folder of ['bin', 'var/lib/zfs-double']) mkdirSync(join(root, folder), { recursive: true })
  for (const name of ['zfs', 'zpool', 'mount.zfs']) writeFileSync(join(root, 'bin', name), double.text, { mode: 0o755 })
  writeFileSync(join(root, 'var/lib/zfs-double/datasets'), 'tank/data\n')
  const run: ContractTarget['run'] = (_node, script) => {
    const { status, ...output } = inNamespace(`export QUORATE_ROOT="$1" PATH="$1/bin:$PATH"\n${script}`, root)
    return Promise.resolve({ exit: status, ...output })
  }
  return { name: 'zfs', prelude: '', run }
}

testUnlessSkipped(daemonSkipReason('python3', 'rsync'), test)(
  'the ZFS test double behaves as its contract rows say',
  async () => {
    const root = createMemoryFolder('quorate-zfs-')
    try {
      const target = installDouble(root)
      const differences: string[] = []
      for (const section of zfsContract) differences.push(...(await runSection(target, section)))
      assert.ok(differences.length === 0, `\n${differences.join('\n')}`)
    } finally {
      rmSync(root, { recursive: true })
    }
  },
)

/** Returns each subcommand, such as "zfs list", and each of its options, such as "zfs list -H". */
function findUses(code: string): readonly string[] {
  // Removes docstrings and the storage type "zfs" in a list, and turns a list of arguments into a command line.
  const text = code.replaceAll(/"""[^]*?"""|, 'zfs'/g, '').replaceAll(/["'], ["']/g, ' ')
  const calls = text.matchAll(/(?<![\w-])((?:zfs|zpool) [a-z][a-z-]+)(?=(.*?)(?:[|;&)\]`]|\bzfs|\bzpool|$))/gm)
  return [...calls].flatMap(([, command = '', rest = '']) => {
    const letters = (rest.match(/(?<= -)[A-Za-z]+/g) ?? []).join('').split('')
    return [command, ...letters.map((letter) => `${command} -${letter}`)]
  })
}

test('every call of zfs and zpool in the sources has a row, with each of its options', () => {
  const rows = zfsContract.flatMap((section) => section.rows)
  const covered = new Set(rows.flatMap(({ call, effect }) => findUses(`${call}\n${effect?.[0] ?? ''}`)))
  const uses = [...readSourceTree('scripts'), ...readSourceTree('renderers')]
    .filter(({ path }) => !/^scripts\/lib\/(?:rehearsal|simulator)\/|\.(?:md|json)$/.test(path))
    .flatMap(({ text }) => findUses(withoutComments(text)))
  assert.ok(uses.includes('zfs rename') && uses.includes('zpool status -P'))
  assert.equal(
    [...new Set(uses)].filter((use) => !covered.has(use)),
    [],
  )
})

test.run()
