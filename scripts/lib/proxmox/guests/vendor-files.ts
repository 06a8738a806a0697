/** Keeps each VM's cloud-init vendor file on all nodes, because a VM does not start without it. */
import type { GuestCreationPlan, PerHost } from '../../../../renderers/renderer.ts'
import { writeVendorFiles } from '../../hosts/client/proxmox-guests.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { unique } from '../../../../renderers/shared/collections.ts'

export async function writeNewVendorFile(session: Session, { vmid, vendorData }: GuestCreationPlan): Promise<void> {
  if (vendorData === undefined) return
  await mapConcurrently(vendorData.nodes, (node) => writeVendorFiles(session, node, 'new', [{ vmid, ...vendorData }]))
}

/** Gives the files of existing VMs to the nodes that lack them, such as a node that has just joined. */
export async function writeMissingVendorFiles(
  session: Session,
  hosts: Pick<ReadonlySet<string>, 'has'>,
  guests: PerHost<GuestCreationPlan>,
): Promise<void> {
  const files = Object.values(guests).flatMap(({ vmid, vendorData }) =>
    vendorData === undefined ? [] : [{ vmid, ...vendorData }],
  )
  const nodes = unique(files.flatMap((file) => file.nodes)).filter((node) => hosts.has(node))
  await mapConcurrently(nodes, (node) => writeVendorFiles(session, node, 'known', files))
}
