/** Imports the "repository" setting from the nodes' apt sources. */
import type { ImportRemark, RunningHost } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'

type Repository = NonNullable<ProxmoxService['repository']>

/** Detects from the apt sources which Proxmox repository the nodes use. */
export function readRepository(nodes: readonly RunningHost[], remarks: ImportRemark[]): Repository | null {
  const sources = nodes.map(findProxmoxAptSources)
  const common = proxmoxAptRepoUsedByAllNodes(sources)
  if (common !== null) return common
  for (const { host, path, repository } of sources.flat()) {
    const message = `this ${repository} repository is left unmanaged; the lab has no "repository", because the nodes' package sources differ`
    remarks.push({ at: { host, path, line: 0 }, message })
  }
  return null
}

export interface ProxmoxAptSource {
  readonly repository: Repository
  /** For example "pve" or "ceph-squid". */
  readonly product: string
  readonly host: string
  readonly path: string
}

/** Returns only the enabled entries. */
export function findProxmoxAptSources({ name: host, files }: RunningHost): readonly ProxmoxAptSource[] {
  const sources: ProxmoxAptSource[] = []
  for (const [path, { text }] of Object.entries(files)) {
    if (!path.startsWith('/etc/apt/sources.list')) continue
    const isList = path.endsWith('.list')
    for (const entry of text.replaceAll(/#.*\n?/g, isList ? '\n' : '').split(isList ? '\n' : /\n\s*\n/)) {
      const product = /\/(pve|ceph-[a-z]+)\/?(?:\s|$)/.exec(entry)?.[1]
      const repository = /\s(?:pve-)?(enterprise|no-subscription)(?:\s|$)/.exec(entry)?.[1] as Repository | undefined
      const isOff = /^Enabled:\s*(?:no|false|off|disable|0)\b/im.test(entry)
      if (product && repository && !isOff) sources.push({ repository, product, host, path })
    }
  }
  return sources
}

/**
 * Returns the Proxmox VE repository that every node uses. Null if a node has none, or if both the enterprise and the
 * no-subscription repository are in use.
 */
export function proxmoxAptRepoUsedByAllNodes(nodes: readonly (readonly ProxmoxAptSource[])[]): Repository | null {
  const kinds = new Set(nodes.flat().map(({ repository }) => repository))
  const isOnAll = nodes.every((found) => found.some(({ product }) => product === 'pve'))
  return isOnAll && kinds.size === 1 ? [...kinds][0]! : null
}
