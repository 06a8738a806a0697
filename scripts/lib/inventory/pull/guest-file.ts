/** Reads and changes the content of a guest's file, which may rely on defaults and on its networks. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Attachment, Host, Lab } from '../../../../renderers/renderer.ts'
import { applyGuestDefaults, toLongForm } from '../../definition/guest-defaults/apply-defaults.ts'
import { asMap, type GuestDefaults } from '../../definition/guest-defaults/read-defaults.ts'
import { isRecord } from '../../definition/is-record.ts'
import { serializeHost } from '../serialize-lab.ts'
import type { KeyValue } from './guest-values.ts'
import { getValue, setValue, updateList, type KeyPath } from './lab-edit.ts'

/** With each NIC in its long form. */
export function serializeGuest(lab: Lab, host: Host): unknown {
  const file = asMap(serializeHost(lab, host, host))
  return {
    ...file,
    addresses: Object.fromEntries(
      Object.entries(asMap(file['addresses'])).map(([name, nic]) => [name, toLongForm(nic)]),
    ),
  }
}

/** Leaves out the gateways that the NICs get from their networks, and stops them from inheriting what they lack. */
export function fitNicsToNetworks({ networks }: Lab, found: Host, view: string, old?: Host): Host {
  const nics = Object.values(found.addresses)
  const hasRoute = nics.some(({ gateways, byDhcp }) => gateways.length > 0 || byDhcp === true)
  const omitInheritedSettings = (nic: Attachment): Attachment => {
    const { gateway = [], router, mtu } = networks[nic.network]!
    const [networkGateways, earlier] = [[...gateway, ...router], old?.addresses[nic.network]]
    const hasMtu = mtu === null || nic.options?.['mtu'] !== undefined || view.includes(`mtu=${mtu}`)
    if (nic.inherit === false || !hasMtu || (!hasRoute && networkGateways.length > 0)) return { ...nic, inherit: false }
    const isInherited =
      (earlier === undefined ? nics.length === 1 : earlier.gateways.length === 0) &&
      nic.gateways.every((each) => networkGateways.includes(each))
    return isInherited ? { ...nic, gateways: [] } : nic
  }
  return { ...found, addresses: Object.fromEntries(nics.map((nic) => [nic.network, omitInheritedSettings(nic)])) }
}

/** Removes an inherited value with null. A NIC keeps its short form if it can. */
export function setGuestValue(defaults: GuestDefaults, file: unknown, [path, value]: KeyValue): unknown {
  const nicPath = path.slice(0, 2)
  const nic = getValue(file, nicPath)
  const isShort = path[0] === 'addresses' && !isRecord(nic)
  const expanded = isShort && nic !== undefined ? setValue(file, nicPath, toLongForm(nic), mayBeEmpty) : file
  const next = Array.isArray(value) ? (updateList(getValue(file, path), value) ?? []) : value
  const changed = setValue(expanded, path, next, mayBeEmpty)
  const isInherited =
    value === undefined && getValue(applyGuestDefaults('', changed, defaults).value, path) !== undefined
  const result = isInherited ? setValue(expanded, path, null, mayBeEmpty) : changed
  return isShort ? setValue(result, nicPath, toShortForm(getValue(result, nicPath)), mayBeEmpty) : result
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
  const listInherited = (merged: unknown, own: unknown, path: KeyPath): readonly KeyPath[] =>
    own === undefined
      ? [path]
      : Object.entries(asMap(merged)).flatMap(([key, inner]) =>
          listInherited(inner, getValue(path[0] === 'addresses' && path.length === 2 ? toLongForm(own) : own, [key]), [
            ...path,
            key,
          ]),
        )
  return listInherited(applyGuestDefaults('', file, defaults).value, file, [])
    .filter((path) => !['backup', 'after', 'timeoutFactor', 'create,restart'].includes(path.join()))
    .reduce((value, path) => setGuestValue(defaults, value, [path, undefined]), file)
}
