/** Imports the options in datacenter.cfg. */
import type { Lab } from '../../renderer.ts'
import type { PveDatacenterOptions } from '../definition.ts'
import { parsePvePropertyString } from '../../shared/formats/parse-property-string.ts'
import type { ImportableEntry, PveConfigFile } from './importable-entry.ts'

export function importPveDatacenterOptions({ path, text }: PveConfigFile, lab: Lab): readonly ImportableEntry[] {
  return text.split('\n').flatMap((raw, index): readonly ImportableEntry[] => {
    const [, key = '', value = ''] = /^([a-z_]+):\s*(.*\S)\s*$/.exec(raw) ?? []
    if (key === '') return []
    const addToService: ImportableEntry['addToService'] = (service) => {
      const option = parseOption(key, value, lab)
      return option === null ? null : { ...service, datacenter: { ...service.datacenter, ...option } }
    }
    return [{ path, line: index + 1, description: `the datacenter option "${key}"`, option: raw, addToService }]
  })
}

/** Does not validate the value. A bad value is rejected later, by the schema or because it renders differently. */
function parseOption(key: string, value: string, lab: Lab): PveDatacenterOptions | null {
  if (['console', 'keyboard', 'language'].includes(key)) return { [key]: value }
  if (key === 'email_from') return { emailFrom: value }
  if (key === 'mac_prefix') return { macPrefix: value }
  const options = parsePvePropertyString(value)
  const shutdown = options.get('shutdown_policy') as PveDatacenterOptions['shutdown']
  if (key === 'ha') return shutdown === undefined ? null : { shutdown }
  if (key !== 'migration') return null
  const isInsecure = options.has('insecure') || options.get('type') === 'insecure'
  const subnet = options.get('network')
  const network = Object.values(lab.networks).find(({ subnets }) => subnets[0] === subnet)
  if (network === undefined) return null
  return { migration: { network: network.name, ...(isInsecure ? { encrypted: false } : {}) } }
}
