import { errorFinding, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { findContainingSubnet } from '../shared/network/subnet.ts'
import { unknownNetworkError } from '../shared/unknown-name.ts'
import { inflect } from '../shared/words.ts'
import { proxmoxNodes } from './nodes.ts'
import type { ProxmoxService } from './schema.ts'

/** From pve-common 9.2.1, Tools.pm kvmkeymaplist. */
const keyboards =
  'da de de-ch en-gb en-us es fi fr fr-be fr-ca fr-ch hu is it ja lt mk nl no pl pt pt-br sl sv tr'.split(' ')
/** From pve-cluster 9.1.6, DataCenterConfig.pm. */
const languages = 'ar ca da de en es eu fa fr he hr it ja ka kr nb nl nn pl pt_BR ru sl sv tr ukr zh_CN zh_TW'.split(
  ' ',
)

export function validatePveDatacenterOptions(lab: Lab, service: ProxmoxService): readonly Finding[] {
  const { keyboard, language } = service.datacenter ?? {}
  return [
    ...unknownCodeProblems('keyboard', keyboard, keyboards),
    ...unknownCodeProblems('language', language, languages),
    ...migrationProblems(lab, service),
  ]
}

/** Proxmox VE ignores a line with an unknown value, and the next change in the web interface removes the line. */
function unknownCodeProblems(
  key: 'keyboard' | 'language',
  code: string | undefined,
  validCodes: readonly string[],
): readonly Finding[] {
  if (code === undefined || validCodes.includes(code)) return []
  const splitCode = (text: string) => text.toLowerCase().split(/[-_]/)
  // Suggests codes that share a segment ("us" gives en-us, "pt" gives pt_BR), because two letters are too short for
  // fuzzy matching.
  const related = validCodes.filter((candidate) =>
    splitCode(candidate).some((segment) => splitCode(code).includes(segment)),
  )
  const help = related.length > 0 ? `write ${related.join(' or ')}` : `choose one of ${validCodes.join(', ')}`
  const message = `Proxmox VE does not support the ${key} "${code}", and would ignore it`
  return [errorFinding(`unknown-${key}`, serviceLabPath('proxmox', 'datacenter', key), message, help)]
}

/** A node picks its migration address from the subnet. Guests cannot migrate to a node that has no address there. */
function migrationProblems(lab: Lab, { datacenter }: ProxmoxService): readonly Finding[] {
  const name = datacenter?.migration?.network
  if (name === undefined) return []
  const at = serviceLabPath('proxmox', 'datacenter', 'migration', 'network')
  const network = lab.networks[name]
  if (network === undefined) return [unknownNetworkError(lab, name, at)]
  const [subnet] = network.subnets
  const hasSubnetAddress = (host: string) =>
    subnet !== undefined &&
    lab.hosts[host]?.addresses[name]?.addresses.some(({ ip }) => findContainingSubnet(ip, [subnet]) !== null) === true
  const nodesWithoutAddress = proxmoxNodes(lab)
    .filter((node) => !hasSubnetAddress(node.name))
    .map((node) => node.name)
  if (nodesWithoutAddress.length === 0) return []
  const message = `"${name}" is the migration network, but ${nodesWithoutAddress.join(', ')} ${inflect(nodesWithoutAddress, 'has', 'have')} no address in ${subnet ?? 'any of its subnets'}`
  return [errorFinding('migration-without-address', at, message, 'choose a network in which every node has an address')]
}
