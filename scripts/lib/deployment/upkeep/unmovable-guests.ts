/** Finds the running guests that cannot leave a node during its update, from their configuration on that node. */
import { requireCommandSuccess } from '../host/command-runner.ts'
import { parsePveSectionsById } from '../proxmox-cluster/config/config-files.ts'
import { isSharedStorageSection, isStorageOnNode, parsePveStorageCfg } from '../proxmox-cluster/config/storages.ts'
import { listClusterGuests, type PveClusterGuestSummary } from '../proxmox-cluster/pvesh-api.ts'
import { findViolatedAntiAffinityRules, parseAntiAffinityRules } from '../proxmox-guests/mobility/anti-affinity.ts'
import {
  findHardwareObstacles,
  guestDiskKeyPattern,
  parseGuestConfigSettings,
} from '../proxmox-guests/mobility/hardware-obstacles.ts'
import { queryProcessorDifference, usesHostProcessor } from '../proxmox-guests/mobility/processors.ts'
import type { RollingUpdateRequest } from './request.ts'
import { hostRunsProxmox } from './survey-updates.ts'

export interface GuestMigrationCheck {
  /** Returns why the guest must not migrate to the node, or null if it may. */
  findObstacle(guest: PveClusterGuestSummary, to: string): Promise<string | null>
  /** Whether the guest has a disk on Ceph, and none that a migration to the node would have to copy. */
  hasCephDisksSharedWith(guest: PveClusterGuestSummary, to: string): boolean
  listBridges(guest: PveClusterGuestSummary): readonly string[]
  /** Returns the other nodes that HA may choose for the guest. */
  listHaTargets(guest: PveClusterGuestSummary): Promise<readonly string[]>
}

/** Prints each file below /etc/pve that exists, after a line with its name. */
const printFilesScript =
  'cd "${QUORATE_ROOT-}/etc/pve" && for file; do [ ! -e "$file" ] || { printf "\\n==> %s\\n" "$file"; cat "$file"; } || exit; done'

/** `guests` must be on `node`. Reads their configuration in one call. */
export async function createMigrationCheck(
  request: RollingUpdateRequest,
  node: string,
  guests: readonly PveClusterGuestSummary[],
): Promise<GuestMigrationCheck> {
  const { commands, lab, target, without } = request
  const configPath = ({ type, vmid }: PveClusterGuestSummary) =>
    `nodes/${node}/${type === 'lxc' ? 'lxc' : 'qemu-server'}/${vmid}.conf`
  const paths = ['storage.cfg', 'ha/rules.cfg', 'ha/groups.cfg', 'ha/resources.cfg', ...guests.map(configPath)]
  const result = await commands.query(node, ['sh', '-c', printFilesScript, 'sh', ...paths])
  const files = requireCommandSuccess(node, "reading the guests' configuration", result).split('\n==> ')
  const read = (path: string) => files.find((text) => text.startsWith(`${path}\n`))?.slice(path.length + 1) ?? ''
  const haRules = parseAntiAffinityRules(read('ha/rules.cfg'))
  const violated = async (rules: typeof haRules, { vmid }: PveClusterGuestSummary, to: string) =>
    Object.values(rules).some((vmids) => vmids.includes(vmid))
      ? findViolatedAntiAffinityRules(rules, await listClusterGuests(commands, node), vmid, to)
      : []
  return {
    async findObstacle(guest, to) {
      const settings = parseGuestConfigSettings(read(configPath(guest)))
      const [hardware] = findHardwareObstacles(guest, settings, read('storage.cfg'))
      if (hardware !== undefined) return hardware
      const [rule] = await violated({ ...haRules, ...target.antiAffinity }, guest, to)
      if (rule !== undefined) return `the rule "${rule}" keeps it apart from a guest on ${to}`
      const needsSameProcessor = guest.isRunning && usesHostProcessor(settings)
      const difference = needsSameProcessor ? await queryProcessorDifference(commands, node, to) : null
      return difference === null ? null : `it has "cpu: host" and ${difference}`
    },
    hasCephDisksSharedWith(guest, to) {
      const storages = parsePveStorageCfg(read('storage.cfg'))
      const disks = parseGuestConfigSettings(read(configPath(guest))).flatMap(({ key, value }) => {
        const id = /^(?:(?:file|volume)=)?([\w.-]+):/.exec(value)?.[1]
        // Proxmox VE generates a cloud-init drive again on the target.
        const isGenerated = /-cloudinit\b/.test(value)
        return guestDiskKeyPattern.test(key) && id !== undefined ? [{ storage: storages.get(id), isGenerated }] : []
      })
      return (
        disks.some(({ storage }) => storage?.type === 'rbd') &&
        disks.every(
          ({ storage, isGenerated }) =>
            storage !== undefined && isStorageOnNode(storage, to) && (isGenerated || isSharedStorageSection(storage)),
        )
      )
    },
    listBridges: (guest) =>
      parseGuestConfigSettings(read(configPath(guest))).flatMap(({ key, value }) =>
        /^net\d/.test(key) ? (/(?:^|,)bridge=([^,]+)/.exec(value)?.[1] ?? []) : [],
      ),
    async listHaTargets(guest) {
      const group = parsePveSectionsById(read('ha/resources.cfg')).get(String(guest.vmid))?.get('group')
      const placement =
        [...parsePveSectionsById(read('ha/rules.cfg')).values()].find(
          ({ type, list, isSet }) =>
            type === 'node-affinity' &&
            !isSet('disable') &&
            list('resources').some((id) => id.endsWith(`:${guest.vmid}`)),
        ) ?? parsePveSectionsById(read('ha/groups.cfg')).get(group ?? '')
      const isRestricted = placement?.isSet('strict') === true || placement?.isSet('restricted') === true
      const listed = placement?.list('nodes').map((entry) => entry.split(':')[0]) ?? []
      const targets: string[] = []
      for (const to of Object.keys(lab.hosts)) {
        const isAvailable = to !== node && hostRunsProxmox(request, to) && !without.includes(to)
        if (!isAvailable || (isRestricted && !listed.includes(to))) continue
        if ((await violated(haRules, guest, to)).length === 0) targets.push(to)
      }
      return targets
    },
  }
}

/** HA chooses the target itself, so a guest is left to HA only if every possible target is safe. */
export async function findUnmovableHaGuests(
  request: RollingUpdateRequest,
  node: string,
  guests: readonly PveClusterGuestSummary[],
): Promise<readonly PveClusterGuestSummary[]> {
  if (guests.length === 0) return []
  const check = await createMigrationCheck(request, node, guests)
  const unmovable: PveClusterGuestSummary[] = []
  for (const guest of guests.filter(({ ha }) => ha === 'started')) {
    const targets = await check.listHaTargets(guest)
    let obstacle = targets.length === 0 ? 'the HA rules allow no other node' : null
    for (const to of targets) obstacle ??= await check.findObstacle(guest, to)
    if (obstacle === null) continue
    request.reportProgress(node, `${guest.vmid} stays on ${node}, and HA ignores it during the update: ${obstacle}`)
    unmovable.push(guest)
  }
  return unmovable
}
