/** Lists the guests of a cluster for a report, from the files that "pvesh get /cluster/resources" is also based on. */
import { nullForFailure } from '../failure.ts'
import { readPmxcfsFiles } from '../hosts/read-pmxcfs.ts'
import { kindOf } from './guest-kinds.ts'
import { parseGuestPower, type GuestPower } from './guest-power.ts'
import { listClusterGuests, type GuestSummary } from './guests.ts'
import type { PveQueryRunner } from './pvesh.ts'

export interface PublishedGuest extends GuestPower, Pick<GuestSummary, 'vmid' | 'type' | 'node'> {
  /** The state that HA has reached. It may be empty until HA has seen the guest. */
  readonly ha: string
}

const managerStatusPath = 'ha/manager_status'

/** The keys of Proxmox VE 8 and 9. The later one counts (pve-manager 9.2.11, get_rrd_key). */
const statusKeys = ['pve2.3-vm', 'pve-vm-9.0']

/** As in `listClusterGuests`, the status can be ten seconds old. That function answers if a file has an unknown form. */
export async function listPublishedGuests(commands: PveQueryRunner, node: string): Promise<readonly PublishedGuest[]> {
  const files = await readPmxcfsFiles(commands, node, ['.vmlist', '.rrd', managerStatusPath]).catch(nullForFailure)
  return (files && parseGuests(files)) ?? (await listClusterGuests(commands, node))
}

function parseGuests(files: ReadonlyMap<string, string>): readonly PublishedGuest[] | null {
  const list = parseObject(files.get('.vmlist') ?? '')
  const manager = parseObject(files.get(managerStatusPath) || '{}')
  const statuses = parseStatuses(files.get('.rrd'))
  if (list === null || manager === null || statuses === null) return null
  if (Object.keys(list).some((key) => key !== 'version' && key !== 'ids')) return null

  const guests: PublishedGuest[] = []
  for (const [id, entry] of Object.entries(list['ids'] ?? {})) {
    const { node, type } = entry ?? {}
    if (!/^\d+$/.test(id) || typeof node !== 'string' || !/^\w[\w.-]*$/.test(node)) return null
    // No program can start the leftovers of OpenVZ.
    if (type === 'openvz') continue
    if (type !== 'lxc' && type !== 'qemu') return null

    const ha = manager['service_status']?.[`${kindOf({ type }).haPrefix}:${id}`]?.['state'] ?? ''
    if (typeof ha !== 'string') return null
    guests.push({ vmid: Number(id), type, node, ha, ...parseGuestPower(statuses.get(id) ?? 'unknown') })
  }
  return guests
}

/** By VMID. pvestatd publishes a line "KEY/VMID:UPTIME:NAME:STATUS:…" for each guest. */
function parseStatuses(rrd: string | undefined): ReadonlyMap<string, string> | null {
  if (rrd === undefined) return null
  const lines = [...rrd.matchAll(/^([^/\n]+)\/(\d+):[^:\n]*:[^:\n]*:([^:\n]*)/gm)]
    .map(([, key = '', id = '', status = '']) => ({ key, id, status }))
    .filter(({ key }) => !/node|storage/.test(key))
  if (lines.some(({ key, status }) => !statusKeys.includes(key) || !/^[a-z-]+$/.test(status))) return null

  const oldestFirst = lines.toSorted((a, b) => statusKeys.indexOf(a.key) - statusKeys.indexOf(b.key))
  return new Map(oldestFirst.map(({ id, status }) => [id, status]))
}

/** Both JSON files have a map of guests below one of their keys. */
type GuestMaps = Readonly<Partial<Record<string, Readonly<Record<string, Readonly<Record<string, unknown>> | null>>>>>

function parseObject(json: string): GuestMaps | null {
  try {
    const value: unknown = JSON.parse(json)
    return typeof value === 'object' && !Array.isArray(value) ? (value as GuestMaps | null) : null
  } catch {
    return null
  }
}
