import { mistake, servicePlace, type Finding, type Lab } from '../renderer.ts'
import { subnetOf } from '../shared/network/subnet.ts'
import { unknownNetwork } from '../shared/unknown-name.ts'
import { proxmoxNodes } from './nodes.ts'
import type { ProxmoxService } from './schema.ts'

/** Read in pve-common 9.2.1, Tools.pm kvmkeymaplist. */
const keyboards =
  'da de de-ch en-gb en-us es fi fr fr-be fr-ca fr-ch hu is it ja lt mk nl no pl pt pt-br sl sv tr'.split(' ')
/** Read in pve-cluster 9.1.6, DataCenterConfig.pm. */
const languages = 'ar ca da de en es eu fa fr he hr it ja ka kr nb nl nn pl pt_BR ru sl sv tr ukr zh_CN zh_TW'.split(
  ' ',
)

export function datacenterProblems(lab: Lab, service: ProxmoxService): readonly Finding[] {
  const { keyboard, language } = service.datacenter ?? {}
  return [
    ...unknownCode('keyboard', keyboard, keyboards),
    ...unknownCode('language', language, languages),
    ...migrationProblems(lab, service),
  ]
}

/** Proxmox VE leaves out a line whose value it does not know, and the next change in its web interface takes it out of the file. */
function unknownCode(
  key: 'keyboard' | 'language',
  code: string | undefined,
  known: readonly string[],
): readonly Finding[] {
  if (code === undefined || known.includes(code)) return []
  const words = (text: string) => text.toLowerCase().split(/[-_]/)
  // "us" is en-us, "pt" is pt_BR: nothing else can be told from two letters.
  const related = known.filter((one) => words(one).some((word) => words(code).includes(word)))
  const help = related.length > 0 ? `write ${related.join(' or ')}` : `choose one of ${known.join(', ')}`
  const message = `Proxmox VE has no ${key} "${code}", and would leave it out`
  return [mistake(`unknown-${key}`, servicePlace('proxmox', 'datacenter', key), message, help)]
}

/** A node takes its address for migrations from the subnet; where it has none, no guest comes to it. */
function migrationProblems(lab: Lab, { datacenter }: ProxmoxService): readonly Finding[] {
  const name = datacenter?.migration?.network
  if (name === undefined) return []
  const at = servicePlace('proxmox', 'datacenter', 'migration', 'network')
  const network = lab.networks[name]
  if (network === undefined) return [unknownNetwork(lab, name, at)]
  const [subnet] = network.subnets
  const isIn = (host: string) =>
    subnet !== undefined &&
    lab.hosts[host]?.addresses[name]?.addresses.some(({ ip }) => subnetOf(ip, [subnet]) !== null) === true
  const without = proxmoxNodes(lab)
    .filter((node) => !isIn(node.name))
    .map((node) => node.name)
  if (without.length === 0) return []
  const message = `guests are to migrate through "${name}", and ${without.join(', ')} ${without.length === 1 ? 'has' : 'have'} no address in ${subnet ?? 'a subnet of it'}`
  return [mistake('migration-without-address', at, message, 'choose a network in which every node has an address')]
}
