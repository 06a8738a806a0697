import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { Group } from '../../renderers/renderer.ts'
import { findFailoverMasterNode } from '../../scripts/lib/rehearsal/inject-fault.ts'
import type { RehearsalMachine } from '../../scripts/lib/rehearsal/machines/machine.ts'

const member = (host: string) => ({ id: `router@${host}`, host, votes: 1, needs: [], provides: [], up: [] })
const group = (...hosts: readonly string[]): Pick<Group, 'agree' | 'members'> => ({
  agree: [{ title: 'the owner', run: ['who'], pick: '^mine$', across: 'one' }],
  members: hosts.map(member),
})
const groups = [group('front1', 'front2'), group('pve1', 'pve2')]

/** A fake twin in which `owners` have the address. */
const owned = (...owners: readonly string[]) => ({
  machine: (host: string) =>
    ({
      exec: () => Promise.resolve({ exit: 0, stdout: owners.includes(host) ? 'mine' : '', stderr: '' }),
    }) as unknown as RehearsalMachine,
})

test('the node that holds a VIP is chosen for the kill, and a guest that holds a VIP is not', async () => {
  assert.is(await findFailoverMasterNode(owned('front1', 'pve2'), groups, ['pve1', 'pve2']), 'pve2')
  assert.is(await findFailoverMasterNode(owned('front1'), groups, ['pve1', 'pve2']), null)
})

test.run()
