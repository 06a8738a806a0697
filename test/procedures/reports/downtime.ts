/** What each operation of `maintenance` and `upkeep` claims once it is done. maintenance/reports.test.ts compares that. */
interface DowntimeClaim {
  /** What has happened to the guests that its result or its subject names. */
  readonly guests?: 'moved' | 'stopped' | 'started'
  /** The line of the cluster's other state that has changed. */
  readonly stateLine?: string
  /** The HA state of the guests that its result names, while the node is down. */
  readonly haState?: string
  /** Why nothing is compared. */
  readonly without?: string
}

const query: DowntimeClaim = { without: 'it only waits or checks' }
const noout: DowntimeClaim = { without: 'the cluster in memory has no Ceph' }

export const downtimeClaims: Readonly<Record<string, DowntimeClaim>> = {
  'record-maintenance': { stateLine: 'records' },
  'forget-maintenance': { stateLine: 'records' },
  'hold-guests': { stateLine: 'holds' },
  'release-guests': { stateLine: 'holds' },
  'hand-over-router': { stateLine: 'routers' },
  'return-router': { stateLine: 'routers' },

  'release-from-ha': { haState: 'ignored' },
  'return-to-ha': { haState: 'started' },
  'enter-ha-maintenance': { guests: 'moved', stateLine: 'haMaintenance' },
  'leave-ha-maintenance': { stateLine: 'haMaintenance' },

  'drain-guest': { guests: 'moved' },
  'return-guest': { guests: 'moved' },
  'return-ha-guest': { guests: 'moved' },
  'stop-dependants': { guests: 'stopped' },
  'shut-down-guests': { guests: 'stopped' },
  'start-dependants': { guests: 'started' },
  'start-left-dependants': { guests: 'started' },
  'start-guests': { guests: 'started' },

  'confirm-maintenance': query,
  'wait-for-node': query,
  'wait-for-guests': query,
  'check-groups': query,
  'set-noout': noout,
  'unset-noout': noout,
}
