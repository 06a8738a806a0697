/** Converts the properties of a disk or device, such as "ro=1", between the lab, its line and Proxmox VE. */
import { isPveTrue } from '../formats/parse-property-string.ts'
import { omitUndefined } from '../collections.ts'
import { parseWholeNumber } from './config-reader.ts'

type PropertyValue = string | number | boolean

/** By Proxmox VE's name. A property without a default identifies the hardware, and the entry converts it itself. */
export type GuestProperties = Readonly<Record<string, { readonly labKey: string; readonly default?: PropertyValue }>>

/** Returns the value of a line: `first`, and the properties of the lab's `item` that differ from their defaults. */
export function formatProperties(first: string, properties: GuestProperties, item: object): string {
  const values = new Map<string, PropertyValue>(Object.entries(item))
  const texts = Object.entries(properties).map(([name, { labKey }]) => [name, values.get(labKey) ?? ''] as const)
  return viewProperties(first, properties, new Map(texts))
}

/** Like `formatProperties`, for the properties that Proxmox VE has. */
export function viewProperties(
  first: string,
  properties: GuestProperties,
  found: ReadonlyMap<string, PropertyValue>,
): string {
  const others = Object.entries(properties).flatMap(([name, { default: fallback }]) => {
    const value = found.get(name) ?? ''
    const text = typeof fallback === 'boolean' ? formatFlag(value) : String(value)
    return fallback === undefined || text === '' || text === formatFlag(fallback) ? [] : [`${name}=${text}`]
  })
  return [first, ...others.toSorted()].join(',')
}

/** Returns the lab's keys for the properties that Proxmox VE has. A flag that has its default is left out. */
export function readProperties(properties: GuestProperties, found: ReadonlyMap<string, string>): object {
  const values: Record<string, PropertyValue | undefined> = {}
  for (const [name, { labKey, default: fallback }] of Object.entries(properties)) {
    const text = found.get(name)
    if (fallback === undefined || text === undefined) continue
    if (typeof fallback === 'string') values[labKey] = text
    else if (typeof fallback === 'number') values[labKey] = parseWholeNumber(text)
    else if (isPveTrue(text) !== fallback) values[labKey] = !fallback
  }
  return omitUndefined(values)
}

/** Spells a boolean as 1 or 0, and leaves any other value as it is. */
export function formatFlag(value: PropertyValue): string {
  return String(value)
    .replace(/^(?:on|yes|true)$/i, '1')
    .replace(/^(?:off|no|false)$/i, '0')
}
