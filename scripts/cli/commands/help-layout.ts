/** The layout of --help: commands in groups, each command's own options first, and at most 80 columns. */
import { Help, type Command, type HelpConfiguration, type Option } from 'commander'

export const helpColumns = 80

const commandGroups: Readonly<Record<string, readonly string[]>> = {
  Everyday: ['init', 'check', 'plan', 'deploy', 'status', 'drift', 'pull', 'secrets'],
  Start: ['demo', 'import', 'trust', 'explain', 'next'],
  Preview: ['render', 'diff', 'failures', 'rehearse', 'site'],
  Operate: ['upkeep', 'maintenance', 'shutdown', 'startup', 'notify', 'peer', 'release'],
  Recover: ['keep', 'restore-test', 'restore', 'replace', 'rebuild'],
  CI: ['comment', 'announce'],
  Other: ['upgrade', 'completion', 'bench'],
}

/** Options that many commands share. They are listed last, in this order. */
const sharedOptions = ['--lab', '--identity', '--known-hosts', '--json', '--debug', '--help']

const defaultHelp = new Help()

export const helpLayout: HelpConfiguration = {
  minWidthToWrap: 20,
  optionDescription,
  subcommandTerm: (command) => command.name(),
  // The footer and the command's own help say this.
  subcommandDescription: (command) => command.description().replace(/ \([^()]*--apply[^()]*\)/, ''),
  visibleOptions: (command) => sortByList(defaultHelp.visibleOptions(command), sharedOptions, ({ long }) => long ?? ''),
  visibleCommands(command) {
    const commands = defaultHelp.visibleCommands(command).filter((each) => each.name() !== 'help')
    if (command.parent !== null) return commands
    return sortByList(commands, Object.values(commandGroups).flat(), (each) => each.name())
  },
  // By default, groups appear in the order in which their commands were registered.
  groupItems: (_registered, visible, getGroup) => defaultHelp.groupItems(visible, visible, getGroup),
}

/** Call this after all commands are registered. */
export function assignHelpGroups(program: Command): void {
  for (const [heading, names] of Object.entries(commandGroups))
    for (const command of program.commands) if (names.includes(command.name())) command.helpGroup(`${heading}:`)
}

export const helpFooter = `
Commands that change hosts only do a dry run, unless you add --apply.
Run "quorate COMMAND --help" for a command's options and an example.

Exit codes:
  0  success                       3  failed and rolled back
  1  errors in the lab, or drift   4  refused, or stopped partway
  2  invalid usage                 5  another run holds the lock`

/** Breaks a long example with backslashes, so that it can still be pasted into a shell. */
export function formatExample(example: string): string {
  const oneLine = `  $ quorate ${example}`
  const text = oneLine.length <= helpColumns ? oneLine : oneLine.replaceAll(' --', ' \\\n      --')
  return `\nExample:\n${text}\n`
}

/** Items that are not in `order` come first, and keep their order. */
function sortByList<Item>(items: readonly Item[], order: readonly string[], nameOf: (item: Item) => string): Item[] {
  return items.toSorted((a, b) => order.indexOf(nameOf(a)) - order.indexOf(nameOf(b)))
}

/** Like commander's default, but omits empty default values. */
function optionDescription({ description, argChoices, defaultValue }: Option): string {
  const notes: string[] = []
  if (argChoices !== undefined) notes.push(argChoices.join(', '))
  if (typeof defaultValue === 'string') notes.push(`default: ${defaultValue}`)
  return notes.length === 0 ? description : `${description} (${notes.join('; ')})`
}
