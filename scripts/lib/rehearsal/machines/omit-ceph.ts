/** Adapts a rendering for rehearsal hosts and simulated hosts, which have no Ceph. Pure. */
import type { Json, Renderer } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { renderServiceAgain } from './render-service-again.ts'

type StorageSection = { readonly type: string; readonly id: string; readonly properties: readonly string[] }

/** The settings of the proxmox service that concern Ceph. */
type StorageSettings = {
  readonly storage: readonly StorageSection[]
  readonly cephKeys?: Json
  readonly promises?: Readonly<Record<string, Json>>
}

/** Whether the lab has services/ceph.yaml, or a storage in any Ceph cluster. */
export function usesCeph({ hosts }: LabRendering): boolean {
  return Object.values(hosts).some(
    ({ services }) =>
      services.ceph !== undefined ||
      (services.proxmox?.settings as Partial<StorageSettings> | undefined)?.storage?.some(isCephStorage) === true,
  )
}

/**
 * Removes the service, and turns rbd and cephfs storages into shared directories. Ceph's groups stay, so that the steps
 * keep the order of the real rollout. Their members have no probes, and count as up.
 */
export function omitCeph(rendering: LabRendering, renderers: readonly Renderer[]): LabRendering {
  if (!usesCeph(rendering)) return rendering
  const hosts = Object.entries(rendering.hosts).map(([host, bundle]) => {
    const { ceph: _ceph, ...services } = bundle.services
    return [host, { ...bundle, services }] as const
  })
  const rest = { ...rendering, hosts: Object.fromEntries(hosts) }
  const proxmox = renderers.find(({ service }) => service === 'proxmox')
  return proxmox === undefined
    ? rest
    : renderServiceAgain(rest, proxmox, (settings) => withoutCeph(settings as StorageSettings))
}

function withoutCeph({ cephKeys: _keys, promises, ...settings }: StorageSettings): StorageSettings {
  const storage = settings.storage.map((section) => (isCephStorage(section) ? asSharedDirectory(section) : section))
  if (promises === undefined) return { ...settings, storage }
  const { ceph: _ceph, ...monitored } = promises
  return { ...settings, storage, promises: monitored }
}

function isCephStorage({ type }: StorageSection): boolean {
  return type === 'rbd' || type === 'cephfs'
}

function asSharedDirectory({ id, properties }: StorageSection): StorageSection {
  const kept = properties.filter((line) => /^(content|nodes) /.test(line))
  return { type: 'dir', id, properties: [`path /mnt/pve/${id}`, ...kept, 'shared 1'] }
}
