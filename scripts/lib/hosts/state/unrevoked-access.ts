/** Finds the access that a host still grants, because it lacks a change of the lab. Pure. */
import type { Renderer } from '../../../../renderers/renderer.ts'
import { sortedEntries } from '../../../../renderers/shared/collections.ts'
import type { HostConfigBundle } from '../../bundle/rendering.ts'
import type { GuestFiles } from '../client/guest-files.ts'
import type { LabFacts } from './facts.ts'
import { summarizeGuestFiles } from './guest-files.ts'

export interface PendingChange {
  readonly path: string
  readonly service: string
  readonly kind: 'new' | 'changed' | 'removed'
}

export interface PendingWork {
  /** Sorted by path. */
  readonly pendingChanges: readonly PendingChange[]
  /** The access that the host still grants although the lab has revoked it, one sentence each. */
  readonly pendingRevocations: readonly string[]
}

/** For a host that is not a stopped guest. A member of a cluster gets the files in /etc/pve from the other nodes. */
export function describeUnrevokedAccess(
  deployed: HostConfigBundle | null | undefined,
  wanted: HostConfigBundle | undefined,
  facts: LabFacts,
  renderers: readonly Renderer[],
): readonly string[] {
  if (deployed == null || wanted === undefined || wanted.leaves === true) return []
  const isMember = [...facts.values()].some(({ pve }) => pve?.cluster != null && pve.nodes.includes(wanted.host))
  const summarize = (bundle: HostConfigBundle) => {
    const parts = bundle.parts.map((part) => ({ ...part, files: part.files.filter(({ store }) => store === 'disk') }))
    return summarizeGuestFiles(isMember ? { ...bundle, parts } : bundle, null, renderers)
  }
  const { pendingRevocations } = comparePendingFiles(summarize(deployed), summarize(wanted), renderers)
  return pendingRevocations.map((text) => formatUnrevokedAccess(wanted.host, text))
}

export function formatUnrevokedAccess(host: string, text: string): string {
  return `access is not revoked yet on ${host}: ${text}`
}

/** The user's own files that say who may log in or connect. quorate cannot tell what a change to one of them means. */
const accessFilePattern =
  /authorized_keys|htpasswd|^\/etc\/(?:ssh\/|sudoers|passwd$|shadow$|group$|pam\.d\/|security\/|hosts\.(?:allow|deny)$|wireguard\/|openvpn\/|nftables|iptables\/|ufw\/|exports)/

export function comparePendingFiles(
  deployed: GuestFiles,
  wanted: GuestFiles,
  renderers: readonly Renderer[],
): PendingWork {
  const pendingChanges: PendingChange[] = []
  for (const [path, { service }] of sortedEntries({ ...deployed.files, ...wanted.files })) {
    const old = deployed.files[path]
    const next = wanted.files[path]
    const kind = old === undefined ? 'new' : next === undefined ? 'removed' : 'changed'
    if (old?.hash !== next?.hash) pendingChanges.push({ path, service, kind })
  }
  const pendingRevocations = [...Map.groupBy(pendingChanges, ({ service }) => service)].flatMap(
    ([service, changes]) => {
      const renderer = renderers.find((each) => each.service === service)
      const old = deployed.services[service]
      // Settings of another version may have another form.
      if (renderer?.revokedAccess !== undefined && (old ?? renderer).version === renderer.version)
        return renderer.revokedAccess(old?.settings, wanted.services[service]?.settings)
      return changes
        .filter(({ path, kind }) => kind !== 'new' && (old !== undefined || accessFilePattern.test(path)))
        .map(({ path, kind }) => `${path} ${kind === 'removed' ? 'is removed' : 'changes'}, which may revoke access`)
    },
  )

  for (const [part, { path, digest }] of sortedEntries(wanted.actions ?? {})) {
    const hasNewActions = (deployed.actions?.[part]?.digest ?? digest) !== digest
    if (hasNewActions && !pendingChanges.some((change) => change.path === path))
      pendingChanges.push({ path, service: 'custom', kind: 'changed' })
  }
  return { pendingChanges, pendingRevocations }
}
