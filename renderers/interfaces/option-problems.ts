/** Finds extra lines that would not reach the node or the bridge that they are meant for. */
import {
  listNodes,
  selectServiceHosts,
  serviceLabPath,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import type { ExtraIfupdownOptions } from './extra-options.ts'
import { describeNodeInterfaces, isBridgeName } from './node-interfaces.ts'
import type { InterfacesService } from './schema.ts'

/** These are warnings, because the lab deploys without the lines. */
export function findUnusedInterfaceOptions(lab: Lab, { hosts, options = {} }: InterfacesService): readonly Finding[] {
  const selected = new Map(selectServiceHosts(lab, hosts).map((host) => [host.name, host]))
  return Object.entries(options).flatMap(([name, lines]) => {
    const host = selected.get(name)
    const findings = host === undefined ? [unusedOptionsWarning(lab, name)] : checkBridgeNames(lab, host, lines)
    return findings.map((finding) => ({ ...finding, onKey: true }))
  })
}

function unusedOptionsWarning(lab: Lab, name: string): Finding {
  const at = serviceLabPath('interfaces', 'options', name)
  const warn = (rule: string, reason: string, help: string) =>
    warningFinding(rule, at, `these options are ignored, because ${reason}`, help)
  const nodes = listNodes(lab).map((node) => node.name)
  if (nodes.includes(name))
    return warn('no-effect', `"hosts" does not include ${name}`, `add ${name} to "hosts", or remove its options`)
  const members = selectServiceHosts(lab, [name]).flatMap((host) => (host.kind === 'node' ? [host.name] : []))
  return members.length > 0
    ? warn(
        'unknown-host',
        `"${name}" is a group and not a node`,
        `move them under the name of each node: ${members.join(', ')}`,
      )
    : warn('unknown-host', `there is no node "${name}"`, formatDidYouMeanHelp(name, nodes, 'node'))
}

function checkBridgeNames(lab: Lab, host: Host, options: ExtraIfupdownOptions): readonly Finding[] {
  const { created } = describeNodeInterfaces(lab, host)
  return Object.keys(options).flatMap((name) => {
    if (created.has(name) || !isBridgeName(name)) return []
    const message = `no untagged network of ${host.name} has the bridge ${name}, and these lines give it no ports`
    const help = 'correct the name, or define the bridge with a line such as "bridge-ports eno2" or "bridge-ports none"'
    return [warningFinding('unknown-bridge', serviceLabPath('interfaces', 'options', host.name, name), message, help)]
  })
}
