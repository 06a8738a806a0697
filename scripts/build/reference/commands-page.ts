/** The reference of the commands, from the same definitions as --help. */
import { unique } from '../../../renderers/shared/collections.ts'
import { createCliProgram } from '../../cli/command-line.ts'
import { failureCodeDescriptions } from '../../lib/failure-codes.ts'
import { markdownTable } from '../../lib/review/markdown/markdown.ts'
import { escapeMarkdown } from './escape-markdown.ts'
import { exitCodesByCommand, generalExitCodes, type ExitCodeMeanings } from './exit-codes.ts'

type Command = ReturnType<typeof createCliProgram>
type Option = Command['options'][number]

const intro = `Run the commands in your lab's repository. \`quorate COMMAND --help\` prints a command's options in the terminal.

A command that has \`--apply\` is a dry run without it. An override lets a command do something that it would otherwise refuse, so use one only after you have read the refusal.`

const jsonOutput = `\`--json\` prints one document on standard output, and everything else on standard error. The warnings there are also in the document, under \`warnings\`, except for those about the lab's files, which \`check --json\` lists. A command that fails early, for example because the lab has errors, may print no document, so test the exit code first.

If a document has a \`failure\`, its \`code\` is one of those below. Match on that in scripts, because messages may be reworded.`

const commonOption = /^--(?:json|debug|help)$/
const overrideOption = /^--(?:accept-.+|adopt|beside|create-empty|override|power-switch-tried|retry-kernel|without)$/

export function formatCommandsPage(): string {
  const terminal = { out() {}, note() {}, colour: false, columns: 80, live: false }
  const environment = { isWorkflow: false, onInterrupt() {}, onLeak() {}, readOutput: () => Promise.resolve([]) }
  const commands = listSubcommands(createCliProgram(terminal, environment, () => {}))
  const contents: string[] = []
  const sections: string[] = []
  for (const group of unique(commands.map((command) => command.helpGroup()))) {
    const members = commands.filter((command) => command.helpGroup() === group)
    contents.push(`- **${group}** ${members.map((each) => `[${each.name()}](#quorate-${each.name()})`).join(', ')}`)
    sections.push(`## ${group.replace(/:$/, '')}`, ...members.flatMap((each) => formatCommand(each, each.name())))
  }
  const failureCodes = Object.entries(failureCodeDescriptions).map(([code, text]) => formatRow(code, text))
  return [
    '# Commands',
    intro,
    contents.join('\n'),
    '## Common options',
    'Every command has these options, and can end with the [general exit codes](#exit-codes-and-json). Its section lists the exit codes that have a more specific meaning.',
    ...formatOptions('option', commands[0]!, (name) => commonOption.test(name)),
    ...sections,
    '## Exit codes and JSON',
    formatExitCodes(generalExitCodes),
    'A command that you abort with Ctrl-C can also exit with 130.',
    jsonOutput,
    markdownTable(['code', 'meaning'], failureCodes),
  ].join('\n\n')
}

/** `name` is the whole name, such as "secrets set". Throws if the command's exit codes are not described. */
function formatCommand(command: Command, name: string): readonly string[] {
  const summary = command.description().replace(/^./, (letter) => letter.toUpperCase())
  const head = [`${name.includes(' ') ? '####' : '###'} quorate ${name}`, escapeMarkdown(summary.replace(/\.?$/, '.'))]
  const subcommands = listSubcommands(command)
  if (subcommands.length > 0)
    return [...head, ...subcommands.flatMap((each) => formatCommand(each, `${name} ${each.name()}`))]

  const exitCodes = exitCodesByCommand[name]
  if (exitCodes === undefined) throw new Error(`scripts/build/reference/exit-codes.ts has no entry for "${name}"`)
  const help = command.createHelp()
  const positionals = help
    .visibleArguments(command)
    .map((each) => formatRow(each.name(), help.argumentDescription(each)))
  return [
    ...head,
    `\`\`\`text\nUsage: ${help.commandUsage(command)}\n\n${readHelpFooter(command)}\n\`\`\``,
    ...formatTable('argument', positionals),
    ...formatOptions('option', command, (option) => !commonOption.test(option) && !overrideOption.test(option)),
    ...formatOptions('override', command, (option) => overrideOption.test(option)),
    formatExitCodes(exitCodes),
  ]
}

function listSubcommands(command: Command): readonly Command[] {
  return command.createHelp().visibleCommands(command)
}

/** The text after the options, which includes the example. commander has no getter for it. */
function readHelpFooter(command: Command): string {
  let printed = ''
  command.configureOutput({ writeOut: (text) => void (printed += text) }).outputHelp()
  return printed.replace(command.helpInformation(), '').trim()
}

function formatOptions(title: string, command: Command, isWanted: (name: string) => boolean): readonly string[] {
  const help = command.createHelp()
  const describe = (option: Option) => {
    const variable = option.envVar === undefined ? '' : ` (environment variable: ${option.envVar})`
    return formatRow(
      option.flags,
      `${help.optionDescription(option)}${variable}${option.mandatory ? ' (required)' : ''}`,
    )
  }
  const options = help.visibleOptions(command).filter(({ long = '' }) => isWanted(long))
  return formatTable(title, options.map(describe))
}

function formatExitCodes(meanings: ExitCodeMeanings): string {
  return markdownTable(['exit code', 'meaning'], Object.entries(meanings))
}

function formatTable(title: string, rows: readonly (readonly string[])[]): readonly string[] {
  return rows.length === 0 ? [] : [markdownTable([title, 'description'], rows)]
}

function formatRow(term: string, description: string): readonly string[] {
  return [`\`${term}\``, escapeMarkdown(description).replaceAll(/\n */g, '<br>')]
}
