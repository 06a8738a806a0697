/** Refuses a migration that Proxmox VE would reject or that would not fit on the target node. */
import { createRunRefusedError } from '../../failure.ts'
import { requireCommandSuccess, type HostCommandRunner } from '../host/command-runner.ts'
import { readPveConfigFiles } from '../proxmox-cluster/config/config-files.ts'
import { queryPveApi, listClusterGuests, querySpareMemoryBytes } from '../proxmox-cluster/pvesh-api.ts'
import { findViolatedAntiAffinityRules, parseAntiAffinityRules } from '../proxmox-guests/mobility/anti-affinity.ts'
import { parseGuestConfigSettings } from '../proxmox-guests/mobility/hardware-obstacles.ts'
import { queryProcessorDifference, usesHostProcessor } from '../proxmox-guests/mobility/processors.ts'
import type { DeploymentRun } from '../run/run.ts'
import type { GuestRenameOrMove } from '../state/guest-edits.ts'
import type { GuestMigrationOrRename } from './migrate-and-rename.ts'
import { findMigrationObstacles, type GuestMigrationPrecheckFacts } from './migration-obstacles.ts'

/** `earlier` are the relocations planned so far. Guests that migrate to the same node also need memory there. `all` includes the later ones. */
export async function refuseObstacles(
  { session, target }: Pick<DeploymentRun, 'session' | 'target'>,
  commands: HostCommandRunner,
  { host, guest, node, live }: GuestMigrationOrRename,
  earlier: readonly GuestMigrationOrRename[],
  all: readonly GuestRenameOrMove[],
): Promise<void> {
  const read = async (on: string, script: string, path: string) =>
    requireCommandSuccess(
      on,
      `reading ${path}`,
      await commands.query(on, ['sh', '-c', `${script} "\${QUORATE_ROOT-}$1"`, 'sh', path]),
    )
  const arriving = earlier.filter((each) => each.needsMove && each.guest.node === guest.node && each.live.isRunning)
  const reservedBytes = arriving.reduce((sum, each) => sum + each.live.memoryBytes, 0)
  const folder = guest.tool === 'pct' ? 'lxc' : 'qemu-server'
  const definition = await read(node, 'cat', `/etc/pve/nodes/${node}/${folder}/${guest.vmid}.conf`)
  const config = await readPveConfigFiles(session, node)
  const findConflicts = async (rules: Readonly<Record<string, readonly number[]>>, moved: typeof all) => {
    if (!Object.values(rules).some((vmids) => vmids.includes(guest.vmid))) return []
    const placement = (await listClusterGuests(commands, node)).map(({ vmid, node: current }) => ({
      vmid,
      node: moved.find((each) => each.needsMove && each.guest.vmid === vmid)?.guest.node ?? current,
    }))
    return findViolatedAntiAffinityRules(rules, placement, guest.vmid, guest.node)
  }
  // Guests may swap nodes under the lab's rules, but HA checks its own rules at each migration.
  const conflictingRules = new Set([
    ...(await findConflicts(target.antiAffinity ?? {}, all)),
    ...(await findConflicts(parseAntiAffinityRules(config['ha/rules.cfg']), earlier)),
  ])
  const needsSameProcessor = live.isRunning && usesHostProcessor(parseGuestConfigSettings(definition))
  const facts: GuestMigrationPrecheckFacts = {
    guest: live,
    definition,
    config,
    conflictingRules: [...conflictingRules],
    processorDifference: needsSameProcessor ? await queryProcessorDifference(commands, node, guest.node) : null,
    jobs: await queryPveApi(commands, node, `/nodes/${node}/replication`),
    target: {
      name: guest.node,
      storages: await queryPveApi(commands, guest.node, `/nodes/${guest.node}/storage`, '--enabled', '1'),
      interfaces: (await read(guest.node, 'ls', '/sys/class/net')).split('\n'),
      spareMemoryBytes: (await querySpareMemoryBytes(commands, guest.node)) - reservedBytes,
    },
  }
  const obstacles = findMigrationObstacles(facts)
  if (obstacles.length === 0) return
  const next = `restore  node: ${node}  in guests/${host}.yaml, fix the problem in a separate deployment, then migrate the guest`
  throw createRunRefusedError(
    'guest-migration-blocked',
    `${host} cannot migrate to ${guest.node}: ${obstacles.join('; ')}`,
    host,
    next,
  )
}
