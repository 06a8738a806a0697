/** Detects from the apt sources which Proxmox repository the nodes use. */
import type { RunningHost } from '../../renderer.ts'
import type { ProxmoxService } from '../schema.ts'

type Repository = NonNullable<ProxmoxService['repository']>

export const aptSourcePaths = [
  '/etc/apt/sources.list',
  '/etc/apt/sources.list.d/*.list',
  '/etc/apt/sources.list.d/*.sources',
]

export interface ProxmoxAptSource {
  readonly repository: Repository
  /** For example "pve" or "ceph-squid". */
  readonly product: string
  readonly host: string
  readonly path: string
}

/** Returns only the enabled entries. */
export function findProxmoxAptSources({ name: host, files }: RunningHost): readonly ProxmoxAptSource[] {
  const sources = Object.entries(files).filter(([path]) => path.startsWith('/etc/apt/sources.list'))
  return sources.flatMap(([path, { text }]) => {
    const entries = text
      .replaceAll(/#.*\n?/g, path.endsWith('.list') ? '\n' : '')
      .split(path.endsWith('.list') ? '\n' : /\n\s*\n/)
    return entries.flatMap((entry): readonly ProxmoxAptSource[] => {
      const product = /\/(pve|ceph-[a-z]+)\/?(?:\s|$)/.exec(entry)?.[1]
      const repository = /\s(?:pve-)?(enterprise|no-subscription)(?:\s|$)/.exec(entry)?.[1] as Repository | undefined
      const isOff = /^Enabled:\s*(?:no|false|off|disable|0)\b/im.test(entry)
      return product === undefined || repository === undefined || isOff ? [] : [{ repository, product, host, path }]
    })
  })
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
