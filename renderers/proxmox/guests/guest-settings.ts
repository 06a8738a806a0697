import { hostLabPath, serviceLabPath, type Lab, type LabPath } from '../../renderer.ts'
import { formatGuestConfigPath } from '../../shared/guests/config-path.ts'
import { formatGuestLines, formatSubOptionLines } from '../../shared/guests/keys.ts'
import { listGuestsWithCreateOptions, toLabGuest, type GuestWithCreateOptions } from './guest-spec.ts'
import { formatOptionLines, listServiceOptionLines } from './service-options.ts'
import { selectGuestsByNameOrTag, type VmOrContainerHost } from './select-guests.ts'
import type { ProxmoxService } from '../schema.ts'
import { formatGuestReplicationJobs, listHaGuests } from '../ha/replication-jobs-and-ha-guests.ts'

/**
 * The configuration keys that quorate manages for a guest. Disks, NICs and snapshots are left to Proxmox VE and the
 * administrator. The exception is a guest with `create`, whose lab file may specify disks and NICs.
 */
export type ManagedPveGuestConfig = {
  readonly path: string
  /**
   * The key under "guests" in services/proxmox.yaml that selects this guest: its name or a tag. Absent if there is
   * none.
   */
  readonly named?: string
  /** The guest's name, if its file has `create`. */
  readonly made?: string
  /** The guest's name, if its file has `survives` and its disks are replicated. */
  readonly survives?: string
  /** Set if only the administrator may restart the guest. Absent if a deployment may. */
  readonly byHand?: true
  /** The VMID of a container with `os: other`. container-mtu.sh looks for it in the node's manifest. */
  readonly otherContainer?: number
  /** The keys of `create.options`. Absent if there are none. */
  readonly options?: readonly string[]
  /** "key: value" lines. Keys that contain "/" are specific to quorate, and are explained in guest-config.sh. */
  readonly lines: readonly string[]
}

export function buildManagedPveGuestConfigs(
  lab: Lab,
  { guests = {} }: ProxmoxService,
): readonly ManagedPveGuestConfig[] {
  const replication = new Map(
    listHaGuests(lab).map((haGuest) => [haGuest.host.name, formatGuestReplicationJobs(haGuest)]),
  )
  const all = new Map<string, ManagedPveGuestConfig>()
  const add = (
    guest: VmOrContainerHost,
    lines: readonly string[],
    fields: Omit<ManagedPveGuestConfig, 'path' | 'lines'>,
  ) => {
    const existing = all.get(guest.name) ?? { path: formatGuestConfigPath(guest.guest), lines: [] }
    const keys = new Set(lines.map(lineKey))
    const kept = existing.lines.filter((line) => !keys.has(lineKey(line)))
    const other = guest.guest.os === 'other' && guest.guest.type === 'lxc' ? { otherContainer: guest.guest.vmid } : {}
    all.set(guest.name, { ...existing, ...fields, ...other, lines: [...kept, ...lines].toSorted() })
  }
  for (const [named, options] of Object.entries(guests))
    for (const guest of selectGuestsByNameOrTag(lab, [named])) add(guest, formatOptionLines(options), { named })
  for (const guest of listGuestsWithCreateOptions(lab)) {
    const { path: _, lines, ...fields } = buildCreatedGuestConfig(lab, guest)
    add(guest, lines, fields)
  }
  for (const guest of selectGuestsByNameOrTag(lab, Object.keys(lab.hosts))) {
    const configured = replication.get(guest.name) ?? null
    if (configured !== null) add(guest, [`copies: ${configured}`], { survives: guest.name })
  }
  return [...all.values()]
}

/** The lines are in the order of the guest's file, and lack its replication. services/proxmox.yaml overrides the file. */
export function buildCreatedGuestConfig(lab: Lab, host: GuestWithCreateOptions): ManagedPveGuestConfig {
  const keys = toLabGuest(lab, host)
  const own = [...formatGuestLines(keys), ...formatSubOptionLines(keys)].map((line) => line.join(': '))
  const lines = new Map([...own, ...listServiceOptionLines(lab, host)].map((line) => [lineKey(line), line]))
  const { restart, options } = host.guest.create
  return {
    path: formatGuestConfigPath(host.guest),
    lines: [...lines.values()],
    made: host.name,
    ...(restart === false ? { byHand: true } : {}),
    ...(options === undefined ? {} : { options: Object.keys(options).toSorted() }),
  }
}

/** Returns the lab paths that define these settings. */
export function guestConfigYamlLocations({ named, made, survives }: ManagedPveGuestConfig): readonly LabPath[] {
  return [
    ...(named === undefined ? [] : [serviceLabPath('proxmox', 'guests', named)]),
    ...(made === undefined ? [] : [hostLabPath({ name: made, kind: 'guest' }, 'create')]),
    ...(survives === undefined ? [] : [hostLabPath({ name: survives, kind: 'guest' }, 'survives')]),
  ]
}

function lineKey(line: string): string {
  return line.slice(0, line.indexOf(':'))
}
