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
      return typeof option === 'string' ? option : { ...service, datacenter: { ...service.datacenter, ...option } }
    }
    return [{ path, line: index + 1, description: `the datacenter option "${key}"`, option: raw, addToService }]
  })
}

/** Returns a reason if the lab has no key for the value. A bad value is rejected later, by the schema or because it renders differently. */
function parseOption(key: string, value: string, lab: Lab): PveDatacenterOptions | string {
  if (['console', 'keyboard', 'language'].includes(key)) return { [key]: value }
  if (key === 'email_from') return { emailFrom: value }
  if (key === 'mac_prefix') return { macPrefix: value }
  const options = parsePvePropertyString(value)
  const shutdown = options.get('shutdown_policy') as PveDatacenterOptions['shutdown']
  if (key === 'ha') return shutdown === undefined ? 'the lab has a key only for its shutdown_policy' : { shutdown }
  if (key === 'bwlimit') {
    const bandwidth = Number(options.get('default')) / 1024
    return Number.isInteger(bandwidth) ? { bandwidth } : 'the lab has a key only for a default limit in whole MiB/s'
  }
  if (key !== 'migration') return 'the lab has no key for it'
  const isInsecure = options.has('insecure') || options.get('type') === 'insecure'
  const subnet = options.get('network')
  if (subnet === undefined) return 'it names no network, which the lab requires'
  const network = Object.values(lab.networks).find(({ subnets }) => subnets[0] === subnet)
  if (network === undefined) return `no network of the lab has ${subnet} as its first subnet`
  return { migration: { network: network.name, ...(isInsecure ? { encrypted: false } : {}) } }
}
