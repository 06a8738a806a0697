/** Checks the NICs that have a bridge or VLAN of their own. */
import { hostLabPath, keyErrorFinding, listNodes, type Attachment, type Finding, type Lab } from '../../renderer.ts'
import { formatNicId } from '../../shared/guests/nics.ts'
import { findUntaggedNetwork, locateGuestNic, nodeBridgeName } from '../../shared/network/guest-networks.ts'
import type { VmOrContainerHost } from './select-guests.ts'

export function findNicProblems(lab: Lab, host: VmOrContainerHost): readonly Finding[] {
  const nics = Object.values(host.addresses)
  const id = (nic: Attachment) => formatNicId(locateGuestNic(lab, nic))
  return nics
    .filter(({ bridge, vlan }) => (bridge ?? vlan) !== undefined)
    .flatMap((nic) => {
      const other = nics.find((each) => each !== nic && id(each) === id(nic))
      const problem = other === undefined ? findTakenPort(lab, nic) : `its NIC in "${other.network}" has the same ones`
      if (problem === undefined) return []
      const at = hostLabPath(host, 'addresses', nic.network, nic.vlan === undefined ? 'bridge' : 'vlan')
      return [
        keyErrorFinding(
          'nic-conflict',
          at,
          `${host.name} cannot use this bridge and VLAN, because ${problem}`,
          'use another bridge or VLAN',
        ),
      ]
    })
}

/** Proxmox VE moves PORT.TAG into a bridge of its own when a tagged guest starts (pve-common 9.2.1, Network.pm). */
function findTakenPort(lab: Lab, nic: Attachment): string | undefined {
  const network = locateGuestNic(lab, nic)
  return listNodes(lab).flatMap(({ name, addresses }) => {
    const port = `${addresses[findUntaggedNetwork(lab, network)?.name ?? '']?.port}.${network.vlan}`
    const isTaken = Object.values(addresses).some(
      (each) =>
        each.port === port && nodeBridgeName(lab.networks[each.network]!, port) !== nodeBridgeName(network, port),
    )
    return isTaken ? [`Proxmox VE would take the port ${port} away from ${name}`] : []
  })[0]
}
