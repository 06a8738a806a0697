/** Imports services/ceph.yaml from what Ceph reports, because ceph.conf lists neither OSDs nor managers. */
import type { ImportedService, Lab, PerHost } from '../../../renderers/renderer.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { deriveCephService } from '../proxmox/ceph/lab-file.ts'
import { readCephCluster, type CephReading } from '../proxmox/ceph/read-cluster.ts'
import { mapConcurrently } from '../map-concurrently.ts'
import type { SshHostConnector } from '../ssh/remote.ts'
import { inspectHost } from '../hosts/state/inspect.ts'
import { withHosts } from '../hosts/hosts.ts'
import { cephConfigPaths, type ScannedHost } from './scan-hosts.ts'

/** Contacts only the hosts that have a ceph.conf, and changes nothing on them. */
export async function readCephForImport(
  hosts: readonly ScannedHost[],
  routes: PerHost<SshRoute>,
  connect: SshHostConnector,
): Promise<CephReading> {
  const configured = hosts.filter((host) => findCephConfig(host) !== undefined)
  if (configured.length === 0) return { kind: 'none' }
  return await withHosts(routes, { connect }, async ({ session }) => {
    const inspected = await mapConcurrently(configured, ({ name }) => inspectHost(name, session))
    const others = hosts.filter((host) => !configured.includes(host)).map(({ name }) => ({ host: name }))
    return await readCephCluster(session, [...inspected, ...others])
  })
}

/** Pure. The service is null if the nodes are only clients. */
export function importCephService(reading: CephReading, hosts: readonly ScannedHost[], lab: Lab): ImportedService {
  if (reading.kind === 'none') return { service: null }
  const first = hosts.find((host) => findCephConfig(host) !== undefined)
  const at = { host: first?.name ?? '', path: (first && findCephConfig(first)) ?? cephConfigPaths[0], line: 0 }
  const skip = (why: string): ImportedService => ({
    service: null,
    remarks: [{ at, message: `services/ceph.yaml was not written, so plans do not know Ceph: ${why}` }],
  })
  if (reading.kind === 'no-answer')
    return skip(`${reading.why}; repair Ceph and import again, or write the file by hand`)
  const attachments = Object.values(lab.hosts).flatMap((host) => Object.values(host.addresses))
  const addresses = attachments.flatMap((each) => each.addresses.map(({ ip }) => ({ ip, network: each.network })))
  const service = deriveCephService(reading.report, addresses)
  if (service.network === null) return skip('its public network is not among the imported networks')
  if (service.monitors.length === 0) return skip('no imported node has a monitor')
  if (service.osds.length === 0) return skip('no imported node has an OSD')
  const { monitors, osds } = reading.report
  const outside = [...monitors, ...osds].filter(({ node }) => node === null).length
  const message = `${outside} of Ceph's monitors and OSDs are not on an imported node, so plans do not count them`
  return { service, remarks: outside === 0 ? [] : [{ at, message }] }
}

function findCephConfig({ missing }: ScannedHost): string | undefined {
  return cephConfigPaths.find((path) => missing?.includes(path) === false)
}
