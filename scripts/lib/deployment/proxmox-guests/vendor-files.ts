/** Keeps each VM's cloud-init vendor file on all nodes, because a VM does not start without it. */
import type { GuestCreationPlan, PerHost } from '../../../../renderers/renderer.ts'
import { FailureError } from '../../failure.ts'
import { writeVendorFiles } from '../host/client/proxmox-guests.ts'
import type { HostCommandRunner } from '../host/command-runner.ts'
import type { Session } from '../host/session.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import { refuseUnsuitableStorage } from './file-storage.ts'

/** `hosts` are those in the run. Throws a FailureError if a node is not among them or cannot keep the file. */
export async function writeNewVendorFile(
  session: Session,
  commands: HostCommandRunner,
  hosts: Pick<ReadonlySet<string>, 'has'>,
  host: string,
  { vmid, vendorData }: GuestCreationPlan,
): Promise<void> {
  if (vendorData === undefined) return
  const { nodes, volume } = vendorData
  const excluded = nodes.filter((node) => !hosts.has(node)).join(', ')
  if (excluded !== '') {
    const what = `${host} needs its cloud-init data on every node, but this run does not include ${excluded}`
    const next = `deploy again once ${excluded} can be included, or remove "cloudInit" from guests/${host}.yaml`
    throw new FailureError({ code: 'node-excluded', what, where: host, now: 'the guest was not created', next }, 4)
  }
  const storage = volume.slice(0, volume.indexOf(':'))
  await mapConcurrently(nodes, async (node) => {
    await refuseUnsuitableStorage(commands, host, node, { storage, content: 'snippets' })
  })
  await mapConcurrently(nodes, (node) => writeVendorFiles(session, node, 'new', [{ vmid, ...vendorData }]))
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
  const nodes = [...new Set(files.flatMap((file) => file.nodes))].filter((node) => hosts.has(node))
  await mapConcurrently(nodes, (node) => writeVendorFiles(session, node, 'known', files))
}
