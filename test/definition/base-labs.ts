/** Nodes in one network, at 192.0.2.11, 192.0.2.12 and so on. Tests add the rest with merge patches, keyed by file. */
import type { LabRendering } from '../../scripts/lib/bundle/rendering.ts'
import type { Json } from '../../renderers/renderer.ts'
import { applyMergePatch, type LabValues } from '../settings/lab-files.ts'
import { renderLabFiles } from './valid-lab.ts'

/** The nodes are n1, n2 and so on, with the default Debian release. Their network "public" declares no subnet. */
export function renderDebianLab(nodeCount: number, ...patches: readonly Json[]): LabRendering {
  const files: Record<string, Json> = {
    'lab.yaml': { name: 'small', platform: 'debian', management: { network: 'public' } },
    'networks.yaml': { public: { carrier: 'physical' } },
  }
  for (let id = 1; id <= nodeCount; id++)
    files[`nodes/n${id}.yaml`] = { id, addresses: { public: { port: 'eno1', address: `192.0.2.${10 + id}/24` } } }
  return renderLabFiles(patches.reduce<LabValues>(applyMergePatch, files))
}

interface LanLabOptions {
  readonly name: string
  readonly platform: 'proxmox' | 'debian'
  /** The default is pve1 to pve3. */
  readonly nodes?: readonly string[]
  readonly gateway?: string
  /** Returns a merge patch for a node's file. */
  readonly patchNode?: (id: number) => Json
}

/** Nodes with Debian 13 in the network "lan", which has a bridge on Proxmox VE. */
export function buildLanLab(options: LanLabOptions, ...patches: readonly Json[]): LabValues {
  const { name, platform, nodes = ['pve1', 'pve2', 'pve3'], gateway, patchNode } = options
  const network = { carrier: 'physical', subnets: ['192.0.2.0/24'], ...(platform === 'proxmox' && { bridge: 'vmbr0' }) }
  const files: Record<string, Json> = {
    'lab.yaml': { name, platform, debian: 13, management: { network: 'lan' } },
    'networks.yaml': { lan: network },
  }
  for (const [index, node] of nodes.entries()) {
    const id = index + 1
    const lan = { port: 'eno1', address: `192.0.2.${10 + id}`, ...(gateway !== undefined && { gateway }) }
    files[`nodes/${node}.yaml`] = applyMergePatch({ id, addresses: { lan } }, patchNode?.(id) ?? {})
  }
  return patches.reduce<LabValues>(applyMergePatch, files)
}
