/** Decides for each key of services/corosync.yaml whether a change can be reloaded or needs the administrator. */
import type { PerHost } from '../renderer.ts'
import { corosyncManualReloadInstructions, corosyncFullRestartInstructions } from './manual-procedures.ts'
import { refuseUnsafeQdeviceChange } from './qdevice-change.ts'
import { refuseUnsafeCorosyncLinkChange } from './link-change.ts'
import type { CorosyncChangeRefusal } from './refusal.ts'
import type { CorosyncSettings } from './settings.ts'
import type { CorosyncService } from './schema.ts'

/**
 * Returns the reasons why `corosync-cfgtool -R` cannot take one host from its old to the new settings. Empty if a
 * reload is enough.
 */
export function findUnreloadableCorosyncChanges(
  old: CorosyncSettings,
  after: PerHost<CorosyncSettings>,
  isProxmox: boolean,
): readonly CorosyncChangeRefusal[] {
  const next = Object.values(after)[0]
  if (next === undefined) return []
  return [...Object.values(corosyncReloadChecksByKey), checkNodeIdChange].flatMap(
    (check) => check({ old, next, after, isProxmox }) ?? [],
  )
}

interface SettingsChange {
  readonly old: CorosyncSettings
  /** The new settings of any one host. The cluster settings are the same on all hosts. */
  readonly next: CorosyncSettings
  readonly after: PerHost<CorosyncSettings>
  readonly isProxmox: boolean
}

type ChangeCheck = (change: SettingsChange) => CorosyncChangeRefusal | null

/**
 * A running corosync reloads its timers (corosync 3.1.7, exec/cfg.c and totemconfig.c). Up to 3.1.9, the default ping
 * times adapt to a new token timeout only at the following reload (corosync issue 813).
 */
const reloadable: ChangeCheck = () => null

/**
 * For each key of services/corosync.yaml, checks whether a reload can apply a change. A test verifies that no key of
 * the schema is missing. A setting that a reload silently ignores needs a full cluster restart.
 */
export const corosyncReloadChecksByKey: Readonly<Record<keyof Required<CorosyncService>, ChangeCheck>> = {
  cluster: ({ old, next, isProxmox }) =>
    old.cluster.name === next.cluster.name
      ? null
      : {
          why: `the cluster name changes from "${old.cluster.name}" to "${next.cluster.name}", which requires a restart of corosync`,
          manual: corosyncFullRestartInstructions(isProxmox),
        },
  crypto: ({ old, next, isProxmox }) =>
    old.cluster.crypto === next.cluster.crypto
      ? null
      : {
          why: 'encryption is turned on or off, and nodes with different settings cannot communicate',
          manual: corosyncFullRestartInstructions(isProxmox),
        },
  twoNode: ({ old, next, isProxmox }) =>
    old.cluster.twoNode === next.cluster.twoNode
      ? null
      : {
          why: 'two_node changes, which affects how many votes are needed for quorum',
          manual: corosyncManualReloadInstructions(isProxmox),
        },
  device: ({ old, next, isProxmox }) => refuseUnsafeQdeviceChange(old.cluster, next.cluster, isProxmox),
  links: ({ old, after }) => refuseUnsafeCorosyncLinkChange(old, after),
  votes: ({ old, next, isProxmox }) => {
    const names = changedNodeNames(old, next, (node, previous) => node.votes !== previous.votes)
    return names.length === 0
      ? null
      : {
          why: `the votes of ${names.join(', ')} change, which affects how quorum is calculated`,
          manual: corosyncManualReloadInstructions(isProxmox),
        }
  },
  token: reloadable,
  tokenCoefficient: reloadable,
  consensus: reloadable,
  retransmits: reloadable,
  pingInterval: reloadable,
  pingTimeout: reloadable,
}

/** Checked separately, because the ID is set in nodes/<node>.yaml and not in services/corosync.yaml. */
const checkNodeIdChange: ChangeCheck = ({ old, next, isProxmox }) => {
  const names = changedNodeNames(old, next, (node, previous) => node.id !== previous.id || node.name !== previous.name)
  return names.length === 0
    ? null
    : {
        why: `the id or name of ${names.join(', ')} changes, which requires a restart of corosync`,
        manual: corosyncFullRestartInstructions(isProxmox),
      }
}

type Node = CorosyncSettings['cluster']['nodes'][number]

/** Returns the nodes that differ from the old node with the same name or ID. */
function changedNodeNames(
  old: CorosyncSettings,
  next: CorosyncSettings,
  differs: (node: Node, previous: Node) => boolean,
): readonly string[] {
  const isSameNode = (node: Node, previous: Node) => previous.name === node.name || previous.id === node.id
  return next.cluster.nodes
    .filter((node) => old.cluster.nodes.some((previous) => isSameNode(node, previous) && differs(node, previous)))
    .map(({ name }) => name)
}
