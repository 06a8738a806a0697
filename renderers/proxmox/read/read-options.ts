/** datacenter.cfg → the options of the datacenter. */
import type { Lab } from '../../renderer.ts'
import type { Datacenter } from '../definition.ts'
import { partsOf } from './read-creation.ts'
import type { TextFile } from './read-sections.ts'
import type { Found } from './read.ts'

export function foundOptions({ path, text }: TextFile, lab: Lab): readonly Found[] {
  return text.split('\n').flatMap((raw, index): readonly Found[] => {
    const [, key = '', value = ''] = /^([a-z_]+):\s*(.*\S)\s*$/.exec(raw) ?? []
    if (key === '') return []
    const into: Found['into'] = (service) => {
      const option = optionOf(key, value, lab)
      return option === null ? null : { ...service, datacenter: { ...service.datacenter, ...option } }
    }
    return [{ path, line: index + 1, what: `the option "${key}" of the datacenter`, option: raw, into }]
  })
}

/** What it is not is refused by the schema, or not said the same way. */
function optionOf(key: string, value: string, lab: Lab): Datacenter | null {
  const names = {
    console: 'console',
    email_from: 'emailFrom',
    keyboard: 'keyboard',
    language: 'language',
    mac_prefix: 'macPrefix',
  } as const
  if (Object.hasOwn(names, key)) return { [names[key as keyof typeof names]]: value }
  const options = partsOf(value)
  const shutdown = options.get('shutdown_policy') as Datacenter['shutdown']
  if (key === 'ha') return shutdown === undefined ? null : { shutdown }
  if (key !== 'migration') return null
  const isInsecure = options.has('insecure') || options.get('type') === 'insecure'
  const subnet = options.get('network')
  const network = Object.values(lab.networks).find(({ subnets }) => subnets[0] === subnet)
  if (network === undefined) return null
  return { migration: { network: network.name, ...(isInsecure ? { encrypted: false } : {}) } }
}
