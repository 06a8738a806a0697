import { type MaintenanceRecord } from '../../../scripts/lib/hosts/open-work/records.ts'

export const maintenanceRecord: MaintenanceRecord = {
  node: 'pve1',
  state: 'active',
  since: 0,
  alertsHeldUntil: 0,
  down: [],
  usesHaMaintenance: false,
  managed: [],
  guests: [110],
  unmovable: [],
  dependants: [],
  units: [],
  cephDaemons: [],
  nooutOsds: [],
}
