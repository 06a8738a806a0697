/** Describes bridges on which "VLAN aware" is turned on or off. */
import { defineEffect, selectServiceHosts, serviceDefinition, type Lab, type LabEffect } from '../renderer.ts'
import { unique } from '../shared/collections.ts'
import { describeNodeInterfaces, listBridges } from './node-interfaces.ts'
import type { InterfacesService } from './schema.ts'
import { isVlanAware } from './vlan-aware.ts'

const switched = defineEffect('vlan-mode-changed', 'notice', 'Changes the VLAN mode of', 'bridge')

/**
 * Proxmox VE decides how to attach a tagged NIC when the guest starts (pve-common 9.2.1, Network.pm, tap_plug). ifreload
 * leaves a device such as eno1.20 behind, which takes that VLAN's frames from the bridge (ifupdown2 3.0.0, measured).
 */
export function describeVlanModeChanges(before: Lab, after: Lab): readonly LabEffect[] {
  const { hosts = [] } = serviceDefinition<InterfacesService>(after, 'interfaces') ?? {}
  const bridges = selectServiceHosts(after, hosts).flatMap((host) => {
    const earlier = before.hosts[host.name]
    if (host.kind !== 'node' || earlier?.kind !== 'node') return []
    const [old, next] = [describeNodeInterfaces(before, earlier), describeNodeInterfaces(after, host)]
    return listBridges(old).filter(
      (bridge) =>
        listBridges(next).includes(bridge) &&
        isVlanAware(old.lines.get(bridge)) !== isVlanAware(next.lines.get(bridge)),
    )
  })
  return unique(bridges).map((bridge) =>
    switched(
      bridge,
      `VLANs that are in use on ${bridge} stop working until the node reboots. If guests have a VLAN tag, shut them down first.`,
    ),
  )
}
