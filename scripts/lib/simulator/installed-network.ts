/** What the lab says about a host's network, but leaves to the administrator: cables, and unmanaged interfaces. */
import { join } from 'node:path'
import { serviceDefinition, type Host, type Lab, type PerHost } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { listCidrsInNetwork, nodeInterfaceName } from '../../../renderers/shared/network/attachments.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { readFileLines, simStateFolder, writeFileLines } from './host-folder.ts'

export interface InstalledNetwork {
  /** Each is "DEVICE CIDR". Empty if the lab configures the host's interfaces. */
  readonly addresses: readonly string[]
  /** A node's devices in the physical networks besides that for management. */
  readonly cabled: readonly string[]
}

/** A host has what each of the `labs` needs, because an administrator would prepare it for the change. */
export function listInstalledNetworks(labs: readonly Lab[], { hosts }: LabRendering): PerHost<InstalledNetwork> {
  const byHost: Record<string, { addresses: string[]; cabled: string[] }> = {}
  for (const lab of labs)
    for (const host of Object.values(lab.hosts)) {
      const { addresses, cabled } = (byHost[host.name] ??= { addresses: [], cabled: [] })
      const isConfiguredByLab = hosts[host.name]?.services['interfaces'] !== undefined
      for (const network of Object.keys(host.addresses)) {
        const device = findDevice(lab, host, network)
        if (device === null) continue
        if (!isConfiguredByLab) addresses.push(...listCidrsInNetwork(host, network).map((cidr) => `${device} ${cidr}`))
        if (host.kind === 'node' && network !== lab.management.network) cabled.push(device)
      }
    }
  return byHost
}

interface VirtualRouter {
  readonly network: string
  readonly interface?: string
  readonly priorities: PerHost<number>
}

/** Null if a service of the lab creates the device, as a VPN does. */
function findDevice(lab: Lab, host: Host, network: string): string | null {
  if (host.kind === 'node')
    return lab.networks[network]?.carrier === 'physical' ? nodeInterfaceName(lab, host, network) : null

  // Only a router says what a guest's system calls its NIC.
  const routers = serviceDefinition<{ readonly routers: Readonly<Record<string, VirtualRouter>> }>(
    lab,
    'keepalived',
  )?.routers
  const router = Object.values(routers ?? {}).find(
    (each) => each.network === network && Object.hasOwn(each.priorities, host.name),
  )
  return router?.interface ?? `eth${Object.keys(host.addresses).indexOf(network)}`
}

/** Call this after `installSimulatedDebian`. The management address stays the first, and moves to its device. */
export function provideInstalledNetwork(folder: string, network: InstalledNetwork | undefined): void {
  if (network === undefined) return
  const { addresses, cabled } = network
  const sim = join(folder, simStateFolder)
  const readIp = (line: string) => line.split(/[ /]/)[1]
  const move = (line: string) => addresses.find((each) => readIp(each) === readIp(line)) ?? line
  writeFileLines(join(sim, 'public'), unique([...readFileLines(join(sim, 'public')).map(move), ...addresses]))
  if (cabled.length > 0) writeFileLines(join(sim, 'cabled'), cabled)
}
