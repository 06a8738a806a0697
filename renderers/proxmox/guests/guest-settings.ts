/** The configuration that quorate manages for each guest, from its file and from "guests" in services/proxmox.yaml. */
import { hostLabPath, serviceLabPath, type Lab, type LabPath } from '../../renderer.ts'
import { formatGuestConfigPath, parseGuestConfigPath } from '../../shared/guests/config-path.ts'
import { formatGuestLines, formatSubOptionLines } from '../../shared/guests/keys.ts'
import type { ProxmoxService } from '../schema.ts'
import {
  selectGuestsByNameOrTag,
  proxmoxService,
  listGuestNamesAndTags,
  type PveGuestOptionsDefinition,
  type VmOrContainerHost,
} from '../definition.ts'
import { formatDidYouMean } from '../../shared/did-you-mean.ts'
import { inflect } from '../../shared/words.ts'
import { findReplicatedGuests } from '../ha/ha-guests.ts'
import type { Reporter } from '../../shared/model/findings.ts'
import { listGuestsWithCreateOptions, toLabGuest, type GuestWithCreateOptions } from './guest-spec.ts'
import type { DhcpNic } from '../../shared/model/dhcp.ts'
import { findDhcpNics } from './nics.ts'
import { formatGuestPartId } from '../../shared/guests/part-id.ts'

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
  /** The NICs that use DHCP, by network. Absent if there are none. */
  readonly dhcp?: Readonly<Record<string, DhcpNic>>
  /** "key: value" lines. Keys that contain "/" are specific to quorate, and are explained in guest-config.sh. */
  readonly lines: readonly string[]
}

export function buildManagedPveGuestConfigs(lab: Lab, { guests = {} }: ProxmoxService): ManagedPveGuestConfig[] {
  const all = new Map<string, ManagedPveGuestConfig>()
  const add = ({ name, guest }: VmOrContainerHost, { lines, ...fields }: Omit<ManagedPveGuestConfig, 'path'>) => {
    const existing = all.get(name) ?? { path: formatGuestConfigPath(guest), lines: [] }
    const keys = new Set(lines.map(lineKey))
    const kept = existing.lines.filter((line) => !keys.has(lineKey(line)))
    const other = guest.os === 'other' && guest.type === 'lxc' ? { otherContainer: guest.vmid } : {}
    all.set(name, { ...existing, ...fields, ...other, lines: [...kept, ...lines].toSorted() })
  }
  for (const [named, options] of Object.entries(guests))
    for (const host of selectGuestsByNameOrTag(lab, [named])) add(host, { lines: formatOptionLines(options), named })
  for (const host of listGuestsWithCreateOptions(lab)) add(host, buildCreatedGuestConfig(lab, host))
  for (const { host, replication } of findReplicatedGuests(lab).values())
    add(host, { lines: [`copies: ${replication}`], survives: host.name })
  return [...all.values()]
}

/** The lines are in the order of the guest's file, and lack its replication. services/proxmox.yaml overrides the file. */
export function buildCreatedGuestConfig(lab: Lab, host: GuestWithCreateOptions): ManagedPveGuestConfig {
  const keys = toLabGuest(lab, host)
  const own = [...formatGuestLines(keys), ...formatSubOptionLines(keys)].map((line) => line.join(': '))
  const lines = new Map([...own, ...listServiceOptionLines(lab, host)].map((line) => [lineKey(line), line]))
  const { restart, options } = host.guest.create
  const dhcp = findDhcpNics(host)
  return {
    path: formatGuestConfigPath(host.guest),
    lines: [...lines.values()],
    made: host.name,
    ...(dhcp && { dhcp }),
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

/** Returns the node that normally runs the guest. */
export function guestHomeNode({ path }: Pick<ManagedPveGuestConfig, 'path'>): string {
  return parseGuestConfigPath(path)?.node ?? ''
}

export function guestConfigServicePartId({ made = '' }: Pick<ManagedPveGuestConfig, 'made'>): string {
  return formatGuestPartId(made)
}

/** Returns the "key: value" lines that the service sets for one guest. */
export function listServiceOptionLines(lab: Lab, host: VmOrContainerHost): readonly string[] {
  const guests = proxmoxService(lab)?.guests ?? {}
  return Object.entries(guests).flatMap(([selector, options]) =>
    selector === host.name || host.tags.includes(selector) ? formatOptionLines(options) : [],
  )
}

/**
 * For SPICE see pve-docs, qm(1): "Display", "Audio Device" and "SPICE Enhancements". The number of monitors is appended
 * to the display type, as in "qxl2".
 */
function formatOptionLines(options: PveGuestOptionsDefinition): readonly string[] {
  const { display, monitors = 1, audio, usb = 0, sharing, boot } = options
  const isSpice = display === 'spice'
  const lines: string[] = []
  if (audio === true) lines.push(`audio0: device=ich9-intel-hda,driver=${isSpice ? 'spice' : 'none'}`)
  if (boot !== undefined) lines.push(`onboot: ${boot ? 1 : 0}`)
  if (sharing === true) lines.push('spice_enhancements: foldersharing=1,videostreaming=all')
  for (let port = 0; port < usb; port += 1) lines.push(`usb${port}: spice`)
  if (display !== undefined) lines.push(`vga: ${isSpice ? `qxl${monitors > 1 ? monitors : ''}` : 'std'}`)
  return lines
}

const vmOnlyOptions = ['display', 'monitors', 'audio', 'usb', 'sharing'] as const
const spiceOnlyOptions = ['monitors', 'usb', 'sharing'] as const

export function checkServiceGuestOptions(report: Reporter, { guests = {} }: ProxmoxService, lab: Lab): void {
  const selectorByGuest = new Map<string, string>()
  for (const [selector, options] of Object.entries(guests)) {
    const item = report.at(selector)
    const selected = selectGuestsByNameOrTag(lab, [selector])
    if (selected.length === 0) {
      const help = formatDidYouMean(selector, listGuestNamesAndTags(lab), 'guest')
      item.keyError('unknown-guest', `there is no guest or guest tag "${selector}"`, help)
      continue
    }
    for (const { name } of selected) {
      const other = selectorByGuest.get(name)
      selectorByGuest.set(name, selector)
      if (other === undefined) continue
      const message = `"${other}" already sets the options of ${name}`
      item.keyError('guest-set-twice', message, 'set them in only one of the two entries')
    }
    const containers = selected.filter(({ guest }) => guest.type === 'lxc').map(({ name }) => name)
    checkDisplay(item, options, containers)
  }
}

function checkDisplay(report: Reporter, options: PveGuestOptionsDefinition, containers: readonly string[]): void {
  const screen = vmOnlyOptions.find((key) => options[key] !== undefined)
  const spice = spiceOnlyOptions.find((key) => options[key] !== undefined)
  if (containers.length > 0 && screen !== undefined) {
    const message = `${containers.join(', ')} ${inflect(containers, 'is a container', 'are containers')}, and "${screen}" applies only to VMs`
    report.at(screen).error('container-without-screen', message, 'select only VMs')
  } else if (options.display !== 'spice' && spice !== undefined) {
    report.at(spice).error('only-with-spice', `"${spice}" requires SPICE`, 'add  display: spice')
  }
}
