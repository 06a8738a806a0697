import { selectHosts, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import { accessTargetHosts, accessRuleTraffic } from './definition.ts'
import type { ZerotierService } from './schema.ts'

/** ZeroTier's default port. */
const port = 9993

/**
 * ZeroTier members may connect from anywhere. Visitors reach services from their own ZeroTier addresses, and the
 * gateway has already checked which of them are allowed.
 */
export function zerotierFlows(lab: Lab): readonly Flow[] {
  const service = serviceDefinition<ZerotierService>(lab, 'zerotier')
  if (service === null) return []
  const { hosts, subnets, access = {} } = service
  const gateways = selectHosts(lab, hosts).map(({ name }) => name)
  const services = Object.keys(access)
    .toSorted()
    .flatMap((name): readonly Flow[] => {
      const rule = access[name]
      if (rule === undefined) return []
      const to = accessTargetHosts(lab, rule).map((host) => host.name)
      return [{ title: `visitors of ${name}`, from: subnets, network: null, to, traffic: accessRuleTraffic(rule) }]
    })
  return [
    { title: 'zerotier', from: null, network: null, to: gateways, traffic: [{ protocol: 'udp', ports: [port] }] },
    ...services,
  ]
}
