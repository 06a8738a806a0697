/** Whether the guest with a VMID is the lab's, from made-up reports of a node. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { skipReplacedGuests } from '../../../scripts/lib/deploy/replaced-guests.ts'
import type { DeploymentRun } from '../../../scripts/lib/engine/run.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import type { GuestCreationStatus, HostFacts, LabFacts } from '../../../scripts/lib/hosts/state/facts.ts'
import { haveCommonIdentifier } from '../../../scripts/lib/hosts/state/volume-record.ts'
import { identifyGuest } from '../../../scripts/lib/proxmox/guests/identity.ts'
import { addUncreatedGuests } from '../../../scripts/lib/proxmox/guests/missing-guests.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'

const wiki = { name: 'wiki', vmid: 110, tool: 'pct' } as const
const record = { vmid: 110, recordedState: 'made', recordedName: 'wiki', isCreating: false } as const

function report(changes: readonly Partial<GuestCreationStatus>[], manifest: object | null = null): LabFacts {
  const guests = changes.map((each) => ({ ...record, node: 'pve1', tool: 'pct', name: 'wiki', lock: null, ...each }))
  return new Map([['pve1', { host: 'pve1', manifest, guests } as unknown as HostFacts]])
}

const toInspection = (facts: LabFacts) => ({ facts, unreachable: new Map(), reachableErrors: new Map() })

test('a guest is identified by its name, or by an identifier in its own record', () => {
  const cases: readonly (readonly [Partial<GuestCreationStatus>, string])[] = [
    [{}, 'own'],
    [{ name: 'Wiki.example.lab' }, 'own'],
    [{ name: 'photos' }, 'other'],
    [{ name: 'photos', hasRecordedIdentifier: true }, 'own'],
    [{ name: 'photos', hasRecordedIdentifier: true, recordedState: 'released' }, 'own'],
    [{ tool: 'qm' }, 'other'],
    [{ recordedState: null, recordedName: null }, 'own'],
    [{ recordedState: null, recordedName: null, hasRecordedIdentifier: true }, 'own'],
    [{ name: 'photos', recordedState: null, recordedName: null, hasRecordedIdentifier: true }, 'other'],
    [{ name: 'blog', recordedName: 'blog' }, 'other'],
    [{ recordedName: 'blog', hasRecordedIdentifier: true }, 'other'],
    [{ name: null, recordedState: 'making', lock: 'create' }, 'own'],
    [{ name: 'photos', recordedState: 'making' }, 'other'],
    [{ node: null, tool: null, name: null }, 'absent'],
    [{ vmid: 111 }, 'unknown'],
  ]
  for (const [status, kind] of cases)
    assert.is(identifyGuest(report([status]), wiki).kind, kind, JSON.stringify(status))
})

test('a MAC address does not identify a VM that has another UUID', () => {
  assert.ok(haveCommonIdentifier('hwaddr=BC:24:11:0A:00:01', '"bc:24:11:0a:00:01"'))
  assert.not(haveCommonIdentifier('virtio=BC:24:11:0A:00:01,uuid=1a-2b', '"bc:24:11:0a:00:01","uuid=3c-4d"'))
  assert.not(haveCommonIdentifier('', ''))
})

test('a departing guest without "create" is not taken for the guest whose name it has in Proxmox VE', () => {
  const manifest = {
    kind: 'node',
    parts: [{ id: 'proxmox.guests', files: [{ path: '/etc/pve/nodes/pve1/lxc/111.conf' }] }],
  }
  const inspection = toInspection(report([{}, { vmid: 111, recordedName: 'old' }], manifest))
  const input = { target: renderGuestLab(), without: [], previousRoutes: {}, isCommitUnknown: false }
  assert.is(addUncreatedGuests(inspection, input), inspection)
})

test('a run is refused if a guest is replaced just before the lease', () => {
  const run = { target: renderGuestLab(), progress: {} } as DeploymentRun
  assert.throws(
    () => skipReplacedGuests(run, toInspection(report([{ name: 'photos' }])), false),
    (error: unknown) => error instanceof FailureError && error.failure.code === 'guest-state-changed',
  )
})

test.run()
