/** Finds entries under `interrupts` that no group knows. A rollout would protect nothing from such an interruption. */
import {
  networkAttachmentId,
  selectServiceHosts,
  serviceDefinition,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Group,
  type Host,
  type Id,
  type Lab,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { unique } from '../shared/collections.ts'
import type { CustomService } from './schema.ts'

/** An entry is valid if at least one of the item's hosts has it. */
export function findUnknownInterruptions(lab: Lab, groups: readonly Group[]): readonly Finding[] {
  const service = serviceDefinition<CustomService>(lab, 'custom') ?? {}
  return Object.entries(service).flatMap(([name, { hosts, interrupts = [] }]) => {
    if (interrupts.length === 0) return []
    const known = listInterruptibleNames(selectServiceHosts(lab, hosts), groups)
    return interrupts.flatMap((entry, index) => {
      if (known.includes(entry)) return []
      const message = `the hosts of "${name}" have no service, group or network "${entry}", so this entry protects nothing`
      const help = formatDidYouMeanHelp(entry, known, 'service, group or network')
      return [
        warningFinding('unknown-interruption', serviceLabPath('custom', name, 'interrupts', index), message, help),
      ]
    })
  })
}

/** Returns the IDs of the hosts' networks and of whatever a group counts or needs there, without "@HOST". */
function listInterruptibleNames(hosts: readonly Host[], groups: readonly Group[]): readonly string[] {
  const ids: readonly Id[] = [
    ...hosts.flatMap(({ name, addresses }) => Object.keys(addresses).map((net) => networkAttachmentId(net, name))),
    ...groups.flatMap(({ members }) =>
      members.flatMap(({ id, needs, needsWhile = {}, provides }) =>
        [id, ...needs, ...Object.values(needsWhile), ...provides].flat(),
      ),
    ),
  ]
  const hostNames = new Set(hosts.map(({ name }) => name))
  const names = ids.map((id) => id.split('@')).flatMap(([name = '', host = '']) => (hostNames.has(host) ? [name] : []))
  return unique(names)
}
