/** Adapts a rehearsal so that its Proxmox VE nodes boot from a node image instead of using test doubles. */
import type { HostConfigBundle, LabRendering } from '../../bundle/rendering.ts'
import { failed } from '../../failure.ts'
import {
  ensureRootfsImageForEachHost,
  rehearsalImageAptPackages,
  requiredServicePackages,
  type RehearsalImageCache,
} from '../machines/image.ts'
import type { RehearsalRequest } from '../request.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import { inspectPveNodeRootfsImage } from './read-node-image.ts'
import {
  rehearsalStorageConfig,
  rehearsalLxcTemplatePath,
  adaptGuestsForRealPveRehearsal,
  zfsDatasetsByStorage,
} from './adapt-guests.ts'
import { buildLxcTemplateArchive } from './container-template.ts'

type Machines = Pick<RehearsalRequest, 'before' | 'after' | 'topology'>

/**
 * Builds any missing images and templates. Throws a FailureError (exit 2) if the lab cannot be rehearsed on this image.
 */
export async function usePveNodeImageInRehearsal(
  path: string,
  machines: Machines,
  cache: RehearsalImageCache,
): Promise<Machines & Pick<RehearsalRequest, 'images' | 'realNodes' | 'uncreatedVms'>> {
  const bundles = [machines.before, machines.after].flatMap(({ hosts }) => Object.values(hosts))
  const nodes = bundles.filter(isProxmoxNode)
  if (nodes.length === 0)
    throw failed('usage', '--node-image', {
      what: 'a node image cannot be used, because the lab has no Proxmox VE node',
      now: 'nothing was built',
      next: 'omit --node-image',
      exit: 2,
    })
  const image = await inspectPveNodeRootfsImage(path, requiredServicePackages(nodes))
  const before = adaptGuestsForRealPveRehearsal(machines.before, image.missing)
  const after = adaptGuestsForRealPveRehearsal(machines.after, image.missing)
  const created = { ...before.guests, ...after.guests }
  const containers = Object.entries(created)
    .filter(([, { tool }]) => !image.missing.includes(tool))
    .map(([name, { node, vmid }]) => ({ name, node, vmid }))
  const isContainer = (host: string) => containers.some(({ name }) => name === host)
  const otherHosts = ({ hosts }: LabRendering) => ({
    hosts: Object.fromEntries(
      Object.entries(hosts).filter(([host, bundle]) => !isProxmoxNode(bundle) && !isContainer(host)),
    ),
  })
  const guestPackages = rehearsalImageAptPackages(bundles.filter(({ kind }) => kind === 'guest'))
  const files: Record<string, string> = {}
  for (const { name } of containers) {
    const { debian } = bundles.findLast(({ host }) => host === name) ?? {}
    files[rehearsalLxcTemplatePath(name)] = await buildLxcTemplateArchive(guestPackages, debian, cache)
  }
  const datasets = unique([before, after].flatMap((rendering) => [...zfsDatasetsByStorage(rendering).values()]))
  return {
    before,
    after,
    topology: {
      ...machines.topology,
      guests: machines.topology.guests.filter(({ name }) => !isContainer(name)),
      containers,
    },
    images: {
      ...(await ensureRootfsImageForEachHost([otherHosts(before), otherHosts(after)], cache)),
      ...Object.fromEntries(nodes.map(({ host }) => [host, image])),
    },
    realNodes: { image, storage: rehearsalStorageConfig, datasets, files },
    uncreatedVms: Object.keys({ ...machines.before.guests, ...machines.after.guests }).filter(
      (host) => !Object.hasOwn(created, host),
    ),
  }
}

function isProxmoxNode({ kind, platform }: HostConfigBundle): boolean {
  return kind === 'node' && platform === 'proxmox'
}
