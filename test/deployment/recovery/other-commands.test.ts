/** `restore` and `rebuild` meet what another command has left on the nodes. */
import { test } from 'uvu'
import { rebuildLab } from '../../../scripts/lib/deployment/proxmox-recovery/rebuild.ts'
import type { RecoveryTools } from '../../../scripts/lib/deployment/proxmox-recovery/recovery.ts'
import { assertRefused } from '../../tools/assert-refused.ts'

test('a rebuild stops if a guest has appeared before it takes the lease', () => {
  const empty = { nodes: ['pve1'], guests: [], foreign: [] }
  const tools: RecoveryTools = {
    survey: () => Promise.resolve(empty),
    deploy: () => Promise.resolve(0),
    onNodes: (work) => work({} as never, { ...empty, foreign: [{ vmid: 140, node: 'pve1' } as never] }),
  }
  const request = { apply: true, offForGood: true, createEmpty: [], archives: [] }
  return assertRefused(rebuildLab(tools, request), 'node-has-guests', ['140 on pve1'])
})

test.run()
