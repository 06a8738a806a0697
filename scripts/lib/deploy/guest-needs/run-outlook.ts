/** What the nodes will have once the run's steps and joins are done, as far as that can be known beforehand. */
import { basename } from 'node:path/posix'
import type { HostAction } from '../../../../renderers/renderer.ts'
import { parsePveSectionsById, type PveSection } from '../../../../renderers/shared/formats/parse-pve-sections.ts'
import { isSharedStorageSection, isStorageOnNode } from '../../../../renderers/shared/formats/parse-storage-cfg.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { readPmxcfsFiles } from '../../hosts/read-pmxcfs.ts'
import type { Session } from '../../hosts/session.ts'
import type { ExpectedStorage, NodeOutlook } from '../../proxmox/guests/needs/unmet-needs.ts'
import type { PveQueryRunner } from '../../proxmox/pvesh.ts'
import { readGuestViews, type GuestView } from '../../proxmox/storage-users.ts'
import { listNodeStorages } from '../../proxmox/storages.ts'
import { planPveConfigChanges, type PlannedConfigChange } from '../refusals/config-changes.ts'
import { listPlannedChanges } from '../step-writes.ts'

/** `commands` should cache its replies. Asks no node until a method is called. */
export function createRunOutlook(session: Session, commands: PveQueryRunner, state: RolloutState): NodeOutlook {
  const { facts, rollout, membershipPlan } = state
  const writesStorages = listPlannedChanges(rollout).some(({ path }) => path === '/etc/pve/storage.cfg')
  const findClusterNode = (node: string) =>
    membershipPlan?.joiningNodes.some(({ host }) => host === node) === true ? membershipPlan.peer.host : node
  const readConfig = async (node: string) =>
    (await readPmxcfsFiles(commands, node, ['storage.cfg'])).get('storage.cfg') ?? ''

  let changes: Promise<readonly PlannedConfigChange[]> | undefined
  const guests = new Map<string, Promise<readonly GuestView[]>>()
  return {
    commands,
    isInRun: (node) => facts.has(node),
    listGuests: (node) => guests.getOrInsertComputed(node, () => readGuestViews(commands, findClusterNode(node))),

    async listStorages(node) {
      const live = await listNodeStorages(commands, node)
      const planned = writesStorages ? await (changes ??= planPveConfigChanges(session, state)) : []
      const change = planned.find(({ nodes }) => nodes.includes(node))
      if (findClusterNode(node) === node)
        return applyStorageChanges(live, node, change?.before['storage.cfg'], change?.after['storage.cfg'])

      // A joining node keeps the storages whose IDs the cluster does not have.
      const own = await readConfig(node)
      const cluster = change?.after['storage.cfg'] ?? (await readConfig(findClusterNode(node)))
      const merged = new Map([...parsePveSectionsById(own), ...parsePveSectionsById(cluster)])
      return applyStorageChanges(live, node, own, [...merged.values()].map(({ text }) => text).join('\n'))
    },
  }
}

/** `before` and `after` are texts of storage.cfg. */
function applyStorageChanges(live: readonly ExpectedStorage[], node: string, before = '', after = '') {
  const old = parsePveSectionsById(before)
  const next = parsePveSectionsById(after)
  const storages = new Map(live.map((storage) => [storage.id, storage]))

  for (const id of old.keys()) if (!next.has(id) && id !== 'local') storages.delete(id)

  for (const [id, section] of next) {
    if (old.get(id)?.text.trim() === section.text.trim()) continue
    const isEnabled = (id === 'local' || isStorageOnNode(section, node)) && !section.isSet('disable')
    if (isEnabled) storages.set(id, toPlannedStorage(section, storages.get(id)))
    else storages.delete(id)
  }
  return [...storages.values()]
}

function toPlannedStorage(section: PveSection, live: ExpectedStorage | undefined): ExpectedStorage {
  const { id, type, get, list } = section
  const content = get('content') === undefined ? (live?.content ?? ['images', 'rootdir']) : list('content')
  const { freeBytes = NaN, totalBytes = NaN } = live?.isActive === true ? live : {}
  const isShared = isSharedStorageSection(section)
  return { id, type, content, isShared, freeBytes, totalBytes, isActive: true, isPlanned: true }
}

/** A custom item's action on a node or a storage server may add anything, such as a storage, an image or a bridge. */
export function runsCustomActions({ rollout, target }: RolloutState): boolean {
  const servers = (target.guestOrder ?? []).filter(({ serves }) => serves !== undefined).map(({ name }) => name)
  const writes = rollout.waves.flat().flatMap((step) => (isCustomPart(step.part) ? step.writes : []))
  return writes.some(
    ({ host, acts }) => acts.some(mayAddResources) && (target.hosts[host]?.kind === 'node' || servers.includes(host)),
  )
}

const unrelatedPrograms = /^(?:nft|ip6?tables(?:-restore)?|sysctl|sshd|update-(?:grub|initramfs|ca-certificates))$/
const unrelatedUnits =
  /^(?:nftables|sshd?|systemd-(?:sysctl|journald)|chrony|fail2ban|postfix|rsyslog)(?:\.service|\.socket)?$/

/** A program or unit that is not known may do anything. */
export function mayAddResources(action: HostAction): boolean {
  const [program = '', verb = '', ...rest] = 'unit' in action ? ['systemctl', action.do, action.unit] : action.run
  if (basename(program) !== 'systemctl') return !unrelatedPrograms.test(basename(program))

  const startsNothing =
    ['daemon-reload', 'disable', 'stop'].includes(verb) || (verb === 'enable' && !rest.includes('--now'))
  return !startsNothing && rest.some((word) => !word.startsWith('-') && !unrelatedUnits.test(word))
}
