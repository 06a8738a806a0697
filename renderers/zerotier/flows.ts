import { selectServiceHosts, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import { zerotierRuleTargetHosts, zerotierRuleAllowedPorts } from './definition.ts'
import type { ZerotierService } from './schema.ts'

/** ZeroTier's default port. */
const port = 9993

/**
 * ZeroTier's own port is open to any source. External users reach the lab's services from their ZeroTier addresses,
 * after the gateway has checked that they are allowed to.
 */
export function zerotierNetworkFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<ZerotierService>(lab, 'zerotier')
  if (service === null) return []
  const { hosts, subnets, access = {} } = service
  const gateways = selectServiceHosts(lab, hosts).map(({ name }) => name)
  const services = Object.keys(access)
    .toSorted()
    .flatMap((name): readonly Flow[] => {
      const rule = access[name]
      if (rule === undefined) return []
      const to = zerotierRuleTargetHosts(lab, rule).map((host) => host.name)
      return [
        { title: `visitors of ${name}`, from: subnets, network: null, to, traffic: zerotierRuleAllowedPorts(rule) },
      ]
    })
  return [
    { title: 'zerotier', from: null, network: null, to: gateways, traffic: [{ protocol: 'udp', ports: [port] }] },
    ...services,
  ]
}
