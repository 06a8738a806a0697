import { type RegisterHostCliCommand, addSshAccessCliOptions } from './add-command.ts'

/** Registers `shutdown` and `startup`. */
export function registerPowerCliCommands(add: RegisterHostCliCommand): void {
  const loadShutdown = async () => (await import('../../commands/shutdown.ts')).runShutdownCommand
  const summary = 'switch the whole lab off (a dry run without --apply)'
  addSshAccessCliOptions(add('shutdown', summary, 'shutdown --apply --confirm home', loadShutdown))
    .option('--apply', 'shut down the guests, and power off the nodes', false)
    .option('--confirm <lab>', "the lab's name, which --apply needs")
    .option('--without <host...>', 'nodes that are already off', [])

  const loadStartup = async () => (await import('../../commands/startup.ts')).runStartupCommand
  addSshAccessCliOptions(add('startup', 'finish starting the lab, or undo a shutdown', 'startup --apply', loadStartup))
    .option('--apply', 'start the guests that were running, and arm HA', false)
    .option('--without <host...>', 'do not wait for these nodes, and let HA recover their guests', [])
}
