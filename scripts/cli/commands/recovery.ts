import type { Command } from 'commander'
import { type RegisterHostCliCommand, addSshAccessCliOptions } from './add-command.ts'

/** Registers `restore` and `rebuild`. */
export function registerRecoveryCliCommands(add: RegisterHostCliCommand): void {
  const loadRestore = async () => (await import('../../commands/restore.ts')).runRestoreCommand
  addRecoveryOptions(
    add('restore', 'restore missing guests (a dry run without --apply)', 'restore wiki --apply', loadRestore),
  )
    .argument('<guest...>', 'the guests to restore; one that exists is never overwritten')
    .option('--backup <volume>', 'restore this backup, whatever its name, size or verification')
    .option('--without <host...>', 'treat these hosts as down', [])

  const loadRebuild = async () => (await import('../../commands/rebuild.ts')).runRebuildCommand
  addRecoveryOptions(
    add(
      'rebuild',
      'rebuild the lab on new nodes (a dry run without --apply)',
      'rebuild --off-for-good --apply',
      loadRebuild,
    ),
  )
    .option(
      '--off-for-good',
      'confirm that the old servers are off and will never boot from their old disks again',
      false,
    )
    .option('--from <dir>', 'first restore storages, keys, snippets and mappings from the node backups of "keep"')
    .option('--create-empty <guest...>', 'create these guests without their data, instead of restoring them', [])
}

function addRecoveryOptions(command: Command): Command {
  return addSshAccessCliOptions(command)
    .option('--apply', 'make the changes', false)
    .option('--before <time>', 'use the newest backups from before this time, such as 2026-12-24T18:00')
    .option('--storage <id>', 'put all disks on this storage (default: where each was)')
    .option('--beside <guest...>', 'restore these guests although some of their volumes have survived', [])
    .option(
      '--accept-incomplete <guest...>',
      'start these guests although they lack a disk, bind-mounted data or their firewall',
      [],
    )
    .option('--override <host:path...>', 'overwrite edited files, as in deploy', [])
    .option('--accept-outage <group...>', 'allow outages, as in deploy', [])
    .option('--accept-ceph-check <name...>', 'continue despite these Ceph health checks, as in deploy', [])
    .option('--accept-loss <what...>', 'allow data loss, as in deploy', [])
}
