/** The settings of networks and volumes that Docker applies only when it creates them. */
import { computeContentDigest } from '../../shared/content-digest.ts'
import type { FixedSettings } from '../../shared/model/application.ts'
import type { LoadedProject } from './resources.ts'
import { getText, getValue, listEntries, toPlainValue } from './values.ts'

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
