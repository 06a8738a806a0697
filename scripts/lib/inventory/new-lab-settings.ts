/** Gives an imported lab what `quorate init` gives a new one, so that the manual's examples work in it. Pure. */
import { isDeepStrictEqual } from 'node:util'
import {
  listNodes,
  type Host,
  type ImportRemark,
  type Json,
  type Lab,
  type Renderer,
  type RunningHost,
} from '../../../renderers/renderer.ts'
import {
  findStorageDefinition,
  proxmoxService,
  type PveStorageDefinition,
} from '../../../renderers/proxmox/definition.ts'
import { acceptsContent } from '../../../renderers/shared/guests/storage-servers.ts'
import { asMap, mapValues, sortedEntries } from '../../../renderers/shared/collections.ts'
import { runsProxmox } from '../../../renderers/shared/model/lab.ts'
import { listInheritedGateways } from '../../../renderers/shared/network/attachments.ts'
import { ipFamily } from '../../../renderers/shared/network/subnet.ts'
import { chooseStorage, listNodeStorages, storageCfgPath } from './guest-storages.ts'
import type { LanPredicate } from './networks/assign-network-names.ts'
import { chooseLanGateways, findSharedSubnet, isOnPrivateLan } from './networks/lan.ts'
import type { LabComparer } from './reconcile-guests.ts'

export interface NewLabSettings {
  readonly name: string
  /** Replaces the domain that the hosts have. */
  readonly domain: string | undefined
  /** Applies only if the hosts have none. */
  readonly defaultDomain: string
  /** By default, nodes that share a private subnet are on a LAN. */
  readonly shape: 'lan' | 'rented' | undefined
  /** The default gateways that the hosts' kernels report. */
  readonly gateways: readonly string[]
}

/** Without settings, no network is a LAN, because the results of `quorate import` are released. */
export function createLanPredicate(settings: NewLabSettings | undefined): LanPredicate {
  if (settings === undefined || settings.shape === 'rented') return () => false
  return settings.shape === 'lan' ? (uplink) => findSharedSubnet(uplink) !== null : isOnPrivateLan
}

/** Call this before the services are imported, because their files depend on the domain and the gateway. */
export function applyNewLabSettings(found: Lab, lan: string | null, settings: NewLabSettings): Lab {
  const lab: Lab = { ...found, name: settings.name, domain: settings.domain ?? found.domain, packages: 'install' }
  const network = lan === null ? undefined : lab.networks[lan]
  if (network === undefined) return lab
  const written = listNodes(lab).flatMap(({ addresses }) => addresses[network.name]?.gateways ?? [])
  const gateway = chooseLanGateways([...written, ...settings.gateways], network.subnets).filter((ip) =>
    network.router.every((router) => ipFamily(router) !== ipFamily(ip)),
  )
  return { ...lab, networks: { ...lab.networks, [network.name]: { ...network, gateway } } }
}

interface CompletionContext {
  readonly hosts: readonly RunningHost[]
  readonly renderers: readonly Renderer[]
  readonly compare: LabComparer
  readonly remarks: ImportRemark[]
}

const guestContentTypes = ['images', 'rootdir', 'vztmpl'] as const

/** Skips any default with which the lab would be invalid, or would match fewer of the hosts' files. */
export function addNewLabDefaults(found: Lab, settings: NewLabSettings, context: CompletionContext): Lab {
  const additions: readonly ((lab: Lab) => Lab)[] = [
    (lab) => ({ ...lab, domain: lab.domain ?? settings.defaultDomain }),
    (lab) => provideGuestStorages(lab, context),
    (lab) => ({ ...lab, hosts: mapValues(lab.hosts, (host) => omitInheritedGateways(lab, host)) }),
  ]
  const countDifferences = (lab: Lab) =>
    context.compare(lab)?.filter(({ same }) => same === 'other' || same === 'absent').length ?? Infinity
  const allowed = countDifferences(found)
  let lab = found
  for (const add of additions) {
    const next = add(lab)
    if (countDifferences(next) <= allowed) lab = next
  }
  const at = { host: listNodes(lab)[0]?.name ?? '', path: storageCfgPath, line: 0 }
  for (const id of Object.keys(proxmoxService(found)?.storage ?? {}))
    if (findStorageDefinition(lab, id) === undefined)
      context.remarks.push({ at, message: `the storage "${id}" is left unmanaged, because it is disabled` })
  return lab
}

/**
 * A new guest's disk and template go to the alphabetically first storage in the lab that takes them. This leaves such
 * a storage out if it is disabled, as "local" is on Btrfs, and adds one as `existing` if the import has found none.
 */
function provideGuestStorages(found: Lab, { hosts, renderers }: CompletionContext): Lab {
  const nodes = listNodes(found).filter(runsProxmox)
  if (nodes.length === 0) return found
  const hosting = renderers.find((renderer) => renderer.hosting !== undefined)?.hosting
  const service = asMap(proxmoxService(found) ?? hosting?.('proxmox', undefined, nodes[0]?.debian))
  const listUsable = (node: string) =>
    listNodeStorages(hosts.find(({ name }) => name === node)?.files[storageCfgPath]?.text ?? '', node)
  const storage: Record<string, unknown> = { ...asMap(service['storage']) }

  for (const { name } of nodes)
    for (const kind of guestContentTypes) {
      const usable = listUsable(name)
      const findDefault = () =>
        sortedEntries(storage).find(([, each]) => acceptsContent(each as PveStorageDefinition, name, kind))?.[0]
      for (let id = findDefault(); id !== undefined && !usable.some((each) => each.id === id); id = findDefault())
        delete storage[id]

      const best = usable.find(({ id }) => id === chooseStorage(usable, kind))
      if (findDefault() !== undefined || best === undefined) continue
      const users = nodes.map((node) => node.name).filter((node) => listUsable(node).some(({ id }) => id === best.id))
      const content = guestContentTypes.filter((each) => best.content.includes(each))
      storage[best.id] ??= { existing: best.type, content, ...(users.length < nodes.length && { nodes: users }) }
    }
  return { ...found, services: { ...found.services, proxmox: { ...service, storage } as Json } }
}

/** With several NICs, the written gateway also says which of them has the default route. */
function omitInheritedGateways(lab: Lab, host: Host): Host {
  const [nic, ...others] = Object.values(host.addresses)
  if (host.guest === null || nic === undefined || others.length > 0) return host
  const isInherited = isDeepStrictEqual(nic.gateways, listInheritedGateways(lab, nic))
  return isInherited ? { ...host, addresses: { [nic.network]: { ...nic, gateways: [] } } } : host
}
