import { fullMeshFlow, serviceDefinition, type Flow, type Lab } from '../renderer.ts'
import type { KeepalivedService } from './schema.ts'

/** Allows VRRP adverts between the hosts of each router. */
export function keepalivedNetworkFlows(lab: Lab): readonly Flow[] {
  const { routers } = serviceDefinition<KeepalivedService>(lab, 'keepalived') ?? { routers: {} }
  const sorted = Object.entries(routers).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return sorted.map(([name, { network, priorities }]) => {
    const hosts = Object.values(lab.hosts).filter((host) => Object.hasOwn(priorities, host.name))
    return fullMeshFlow(lab, `keepalived ${name}`, hosts, network, [{ protocol: 'vrrp' }])
  })
}
