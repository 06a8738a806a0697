/** Reads and changes the content of a guest's file, which may rely on defaults and on its networks. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Attachment, Host, Lab } from '../../../../renderers/renderer.ts'
import { hasCloudInitDrive } from '../../../../renderers/shared/guests/disks.ts'
import { findCreateKeyKind, listGuestItems } from '../../../../renderers/shared/guests/keys.ts'
import { nicKind } from '../../../../renderers/shared/guests/nics.ts'
import { locateGuestNic } from '../../../../renderers/shared/network/attachments.ts'
import { applyGuestDefaults, toLongForm, type GuestDefaults } from '../../definition/guest-defaults/defaults.ts'
import { asMap, isRecord, mapValues } from '../../../../renderers/shared/collections.ts'
import { resolveGuestCreateOptions } from '../../definition/resolve/resolve-creation.ts'
import { valueAtPath } from '../../definition/value-at-path.ts'
import { serializeHost } from '../serialize-lab.ts'
import { setValue, updateList, type KeyPath } from './lab-edit.ts'

/** One version of a guest, with its defaults. */
export interface GuestFile {
  /** With each NIC in its long form, and each list of devices as a map by the keys of their lines. */
  readonly content: unknown
  /** By the key of each line. A disk, NIC, device or option has a `path` in `content`, but the first disk only has options. */
  readonly lines: ReadonlyMap<string, LinePlace>
}

interface LinePlace extends Readonly<Record<'path' | 'optionsPath', KeyPath | undefined>> {
  /** The sub-options whose lines the item writes itself. */
  readonly ownOptions: readonly string[]
}

export function indexGuestFile(lab: Lab, host: Host): GuestFile {
  const { guest, memoryMiB, tags, addresses } = host
  const nics = Object.values(addresses).map((nic) => {
    const { bridge, vlan } = locateGuestNic(lab, nic)
    return { ...nic, bridge: bridge ?? '', ...(vlan !== undefined && { vlan }), at: [] }
  })
  const serialized = serializeHost(lab, host, host)
  let content: unknown = serialized
  // An import keeps Proxmox VE's spellings, such as capitals in a USB ID.
  const create = resolveGuestCreateOptions(asMap(asMap(serialized)['create']))
  const items = listGuestItems({ ...guest, ...create, memoryMiB, tags, nics }).map((item) => {
    const path = item.path?.map((step) => (typeof step === 'number' ? item.key : step))
    const value = item.path && valueAtPath(serialized, item.path)
    if (path !== undefined)
      content = setValue(content, path, item.kind === nicKind ? toLongForm(value) : value, mayBeEmpty)
    return [item.key, { path, optionsPath: item.optionsPath, ownOptions: Object.keys(item.optionLines ?? {}) }] as const
  })
  return { content, lines: new Map(items) }
}

/** Leaves out the gateways that the NICs get from their networks, and stops them from inheriting what they lack. */
export function fitNicsToNetworks({ networks }: Lab, found: Host, view: string, old?: Host): Host {
  const nics = Object.values(found.addresses)
  const hasRoute = nics.some(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)
  const omitInheritedSettings = (nic: Attachment): Attachment => {
    const { gateway = [], router, mtu } = networks[nic.network]!
    const networkGateways = [...gateway, ...router]
    const earlier = old?.addresses[nic.network]
    const hasMtu = mtu === null || nic.options?.['mtu'] !== undefined || view.includes(`mtu=${mtu}`)
    if (nic.inherit === false || !hasMtu || (!hasRoute && networkGateways.length > 0)) return { ...nic, inherit: false }
    const isInherited =
      (earlier === undefined ? nics.length === 1 : earlier.gateways.length === 0) &&
      nic.gateways.every((each) => networkGateways.includes(each))
    return isInherited ? { ...nic, gateways: [] } : nic
  }
  // Only the lab knows the addresses of a VM without cloud-init, and the address that a DHCP server reserves.
  const keepLabAddresses = (nic: Attachment): Attachment => {
    const { byDhcp, ...rest } = nic
    const earlier = old?.addresses[nic.network]
    if (earlier !== undefined && found.guest?.type === 'vm' && !hasCloudInitDrive(view)) {
      const { bridge: _bridge, vlan: _vlan, mac: _mac, options: _options, ...own } = earlier
      return { ...rest, ...own }
    }
    const reserved = byDhcp && earlier?.byDhcp ? earlier.addresses.filter(({ family }) => family === 4) : []
    return { ...nic, addresses: [...reserved, ...nic.addresses] }
  }
  return { ...found, addresses: mapValues(found.addresses, (nic) => keepLabAddresses(omitInheritedSettings(nic))) }
}

/** Undefined removes the key. */
export type KeyValue = readonly [path: KeyPath, value: unknown]

/** `values` are for one key of `working`. A list of devices is written whole, because it replaces an inherited one. */
export function setGuestValues(
  defaults: GuestDefaults,
  working: GuestFile,
  file: unknown,
  values: readonly KeyValue[],
): unknown {
  const [section = '', key = ''] = values[0]?.[0] ?? []
  if (section !== 'create' || findCreateKeyKind(key)?.type !== 'list')
    return values.reduce((value, each) => setGuestValue(defaults, value, each), file)
  const content = values.reduce((all, [path, value]) => setValue(all, path, value, mayBeEmpty), working.content)
  const list = Object.values(asMap(valueAtPath(content, [section, key])))
  return setGuestValue(defaults, file, [[section, key], list.length === 0 ? undefined : list])
}

/** Removes an inherited value with null. A NIC keeps its short form if it can. */
function setGuestValue(defaults: GuestDefaults, file: unknown, [path, value]: KeyValue): unknown {
  const nicPath = path.slice(0, 2)
  const nic = valueAtPath(file, nicPath)
  const isShort = path[0] === 'addresses' && !isRecord(nic)
  const expanded = isShort && nic !== undefined ? setValue(file, nicPath, toLongForm(nic), mayBeEmpty) : file
  const next = Array.isArray(value) ? (updateList(valueAtPath(file, path), value) ?? []) : value
  const changed = setValue(expanded, path, next, mayBeEmpty)
  const isInherited =
    value === undefined && valueAtPath(applyGuestDefaults('', changed, defaults).value, path) !== undefined
  const result = isInherited ? setValue(expanded, path, null, mayBeEmpty) : changed
  return isShort ? setValue(result, nicPath, toShortForm(valueAtPath(result, nicPath)), mayBeEmpty) : result
}

function mayBeEmpty(path: KeyPath): boolean {
  return path.join() === 'create' || path.at(-2) === 'devices'
}

function toShortForm(nic: unknown): unknown {
  if (isDeepStrictEqual(nic, { dhcp: true })) return 'dhcp'
  return Object.keys(asMap(nic)).join() === 'address' ? asMap(nic)['address'] : nic
}

/** Turns off the defaults that would change a guest that exists. It keeps `backup`. */
export function omitDefaults(defaults: GuestDefaults, file: unknown): unknown {
  const listInherited = (merged: unknown, own: unknown, path: KeyPath): readonly KeyPath[] => {
    if (own === undefined) return [path]
    const long = path[0] === 'addresses' && path.length === 2 ? toLongForm(own) : own
    const entries = Object.entries(asMap(merged))
    return entries.flatMap(([key, inner]) => listInherited(inner, valueAtPath(long, [key]), [...path, key]))
  }
  return listInherited(applyGuestDefaults('', file, defaults).value, file, [])
    .filter((path) => !['backup', 'after', 'timeoutFactor', 'create,restart'].includes(path.join()))
    .reduce((value, path) => setGuestValue(defaults, value, [path, undefined]), file)
}
