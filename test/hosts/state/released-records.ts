/** The records of the container notes (140), as 0.3.0 wrote them, and what a node reports about them. */
import { toReportedDestruction } from '../../../scripts/lib/hosts/open-work/destructions.ts'
import { toGuestRecovery } from '../../../scripts/lib/hosts/open-work/records.ts'
import type { HostFacts, LabFacts } from '../../../scripts/lib/hosts/state/facts.ts'

export const finalBackup = 'safe:backup/vzdump-lxc-140-2026-11-20-10_00_07.tar.zst'
export const destroyedAt = '2026-11-20T10:00:00.000Z'

const attempt = `"name":"notes","tool":"pct","pveName":"notes","at":"${destroyedAt}","wasRunning":true,"attemptsSince":1795140001`
const references = '"references":{"pool":"apps"},"risks":["watchdog"]'

export const releasedRecords = {
  notBegun: `{"state":"returned","name":"notes","tool":"pct","at":"${destroyedAt}","risks":["watchdog"]}`,
  stopping: `{"state":"stopping",${attempt},${references}}`,
  calledOff: `{"state":"returned",${attempt},"risks":["watchdog"]}`,
  removing: `{"state":"removing",${attempt},${references},"backup":"${finalBackup}"}`,
  destroyed: `{"state":"destroyed",${attempt},${references},"backup":"${finalBackup}"}`,
  restored: `{"state":"returned",${attempt},${references},"backup":"${finalBackup}"}`,
  waived: `{"state":"destroyed",${attempt},"references":{}}`,
  recreated: `{"state":"returned",${attempt},"references":{}}`,
}

export interface StoredGuest {
  /** The name in Proxmox VE of the guest with the VMID. Absent if there is none. */
  readonly runsAs?: string
  /** The contents of the files in guests/, recovery/ and destroyed/. */
  readonly marker?: string
  readonly recovery?: string
  readonly destroyed?: string
}

export function reportGuest(stored: StoredGuest, manifest: object | null = null): LabFacts {
  const { runsAs: name = null, marker, recovery, destroyed } = stored
  const [recordedState = null, recordedName = null] = marker?.split(' ') ?? []
  const place = { vmid: 140, node: name === null ? null : 'pve1' }
  const status = { ...place, name, tool: name && 'pct', lock: null, isCreating: false, recordedState, recordedName }

  const fact = {
    host: 'pve1',
    manifest,
    guests: [status],
    recoveries: recovery === undefined ? [] : [toGuestRecovery({ ...place, json: recovery })],
    destructions:
      destroyed === undefined
        ? []
        : [toReportedDestruction({ ...place, name, marker: recordedState, json: destroyed })],
  }
  return new Map([['pve1', fact as unknown as HostFacts]])
}

export const notesFile = (keys: object = {}) =>
  JSON.stringify({ type: 'lxc', vmid: 140, node: 'pve1', addresses: { public: '192.0.2.140' }, create: {}, ...keys })
