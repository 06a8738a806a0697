/** The settings of networks and volumes that Docker applies only when it creates them. */
import { compareStrings } from '../../shared/collections.ts'
import { computeContentDigest } from '../../shared/content-digest.ts'
import type { FixedSettings } from '../../shared/model/application.ts'
import type { LoadedProject } from './resources.ts'
import { getText, getValue, listEntries, listItems, type Value } from './values.ts'

const fixedKeys = ['attachable', 'driver', 'driver_opts', 'enable_ipv4', 'enable_ipv6', 'internal', 'ipam']
const defaults: Readonly<Record<string, readonly string[]>> = { driver: ['bridge', 'local'], internal: ['false'] }

/** Leaves out those with Docker's defaults. */
export function listFixedSettings({ model, name: project }: LoadedProject): readonly FixedSettings[] {
  return (['network', 'volume'] as const).flatMap((kind) =>
    listEntries(getValue(model, `${kind}s`)).flatMap(([key, definition]) => {
      const settings = fixedKeys
        .filter((each) => getValue(definition, each) !== undefined)
        .filter((each) => defaults[each]?.includes(getText(definition, each)?.text ?? '') !== true)
        .map((each) => [each, toPlainValue(getValue(definition, each))])
      if (settings.length === 0) return []

      const name = getText(definition, 'name')?.text || `${project}_${key}`
      return { kind, name, digest: computeContentDigest(settings) }
    }),
  )
}

function toPlainValue(value: Value | undefined): unknown {
  if (value?.kind === 'text') return value.text
  if (value?.kind === 'list') return listItems(value).map(toPlainValue)

  const entries = listEntries(value).toSorted(([a], [b]) => compareStrings(a, b))
  return entries.map(([key, each]) => [key, toPlainValue(each)])
}
