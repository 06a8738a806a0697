import type { Command } from 'commander'
import type { MaintenanceAction } from '../../lib/procedures/maintenance/run-maintenance.ts'
import { type RegisterHostCliCommand, addSshAccessCliOptions } from './add-command.ts'

export function registerMaintenanceCliCommands(add: RegisterHostCliCommand): void {
  addAction(add, 'start', 'empty a node so that it can be powered off')
    .option(
      '--accept-outage <group...>',
      'allow these groups to fall below their minimum. To override other safety checks, pass ceph (continue although Ceph is unhealthy or does not answer), guest@NAME (shut down an HA guest that fits on no other node) or way@NAME (shut down a guest that is a router)',
      [],
    )
    .option('--accept-ceph-check <name...>', 'continue despite these Ceph health checks, such as OSD_NEARFULL', [])
    .option('--hold-alerts <hours>', "hold back the node's alerts for this long, instead of 24 hours")
  addAction(add, 'end', 'bring back a node and its guests').option(
    '--accept-outage <group...>',
    "do not wait for these groups to be healthy; the node's name stands for its own services and pools",
    [],
  )
}

function addAction(add: RegisterHostCliCommand, action: MaintenanceAction, summary: string): Command {
  const load = async () => (await import('../../commands/maintenance.ts')).runMaintenanceCommand.bind(null, action)
  const name = `maintenance ${action}`
  return addSshAccessCliOptions(add(name, `${summary} (a dry run without --apply)`, `${name} pve2 --apply`, load))
    .argument('<node>', 'the node')
    .option('--apply', 'make the changes', false)
    .option('--without <host...>', 'treat these other hosts as down', [])
}
