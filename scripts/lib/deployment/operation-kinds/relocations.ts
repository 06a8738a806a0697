/** Renames and migrates guests before the first step, one at a time. */
import { migrateOrRenameGuest, type GuestMigrationOrRename } from '../proxmox-migration/migrate-and-rename.ts'
import { planGuestMigrationsAndRenames } from '../proxmox-migration/plan-relocations.ts'
import type { OperationKind } from '../run/operation-kind.ts'

export const relocations: OperationKind = {
  async plan({ run, facts }) {
    const planned = await planGuestMigrationsAndRenames(run, facts)
    return planned
      .filter(({ needsMove, needsRename }) => needsMove || needsRename)
      .map((relocation) => ({
        kind: 'relocate-guest',
        subject: relocation.host,
        title: `${describe(relocation, 'rename', 'migrate')}${relocation.restarts ? ', with a restart' : ''}`,
        done: describe(relocation, 'renamed', 'migrated'),
        hosts: [relocation.host],
        when: 'before-rollout',
        interrupts: relocation.restarts ? [relocation.host] : [],
        queue: 'relocations',
        needsFreshFacts: true,
        run: (context) => migrateOrRenameGuest(context.run, context.commands, facts, relocation),
      }))
  },
}

function describe(
  { guest, node, needsMove, needsRename }: GuestMigrationOrRename,
  rename: string,
  migrate: string,
): string {
  return [
    ...(needsRename ? [`${rename} in Proxmox VE`] : []),
    ...(needsMove ? [`${migrate} from ${node} to ${guest.node}`] : []),
  ].join(' and ')
}
