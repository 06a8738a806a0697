/** `quorate completion`: prints a shell completion script, which is derived from the CLI's own definition. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { LabJsonSchema } from '../lib/definition/schema/schema.ts'
import { listExplainCommandTopics } from '../lib/definition/schema/explain-topics.ts'
import type { ExitCode } from '../lib/failure.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import type { TerminalOutput } from '../cli/terminal.ts'
import { printJsonLine } from '../cli/print-result.ts'

export interface ShellCompletionCommandOptions {
  /** Positional argument: the shell. */
  readonly positionals: readonly string[]
  readonly json: boolean
}

/** `program` is the root command, with all subcommands registered. */
export async function runCompletionCommand(
  program: CliCommandTreeNode,
  options: ShellCompletionCommandOptions,
  terminal: TerminalOutput,
): Promise<ExitCode> {
  // The argument parser has already rejected any other value.
  const [shell] = options.positionals as ['bash' | 'zsh' | 'fish']
  const script = { bash, zsh, fish }[shell](listSpecs(program))
  if (options.json) printJsonLine(terminal, { format: 1, shell, script })
  else terminal.out(script)
  return 0
}

/** A command or a command group, as commander describes it. */
export interface CliCommandTreeNode {
  name(): string
  description(): string
  readonly commands: readonly CliCommandTreeNode[]
  readonly options: readonly {
    readonly long?: string | undefined
    readonly description: string
    readonly required: boolean
    readonly argChoices?: readonly string[] | undefined
  }[]
  readonly registeredArguments: readonly { readonly argChoices?: readonly string[] | undefined }[]
}

interface ShellCompletionSpec {
  /** The command's path: "" for the program itself, "secrets" for a group, "secrets set" for a command in it. */
  readonly commandPath: string
  /** The subcommands and argument choices that may follow, mapped to their descriptions. */
  readonly words: Readonly<Record<string, string>>
  /** `value` is null if the option takes none. */
  readonly options: readonly { readonly name: string; readonly summary: string; readonly value: OptionValue | null }[]
}

/** A list of choices, "host" for a host of the lab, or "other" for free text such as a file or a number. */
type OptionValue = readonly string[] | 'host' | 'other'

/** Options that take host names. */
const hostOptions = ['--host', '--only', '--without']

/** Lists the command and all its subcommands in the order of the help text. `commandPath` is the command's full name. */
function listSpecs(command: CliCommandTreeNode, commandPath = ''): readonly ShellCompletionSpec[] {
  // Skip hidden commands, which only quorate itself starts.
  const subcommands = command.commands.filter((subcommand) => subcommand.description() !== '')
  const words = Object.fromEntries(subcommands.map((subcommand) => [subcommand.name(), subcommand.description()]))
  const choices = command.registeredArguments.flatMap(({ argChoices = [] }) => argChoices)
  for (const choice of commandPath === 'explain' ? readExplainTopics() : choices) words[choice] = ''
  const options = command.options.flatMap(({ long, description, required, argChoices }) => {
    if (long === undefined) return []
    const value: OptionValue = argChoices ?? (hostOptions.includes(long) ? 'host' : 'other')
    return [{ name: long, summary: description, value: required ? value : null }]
  })
  const below = subcommands.flatMap((subcommand) => listSpecs(subcommand, `${commandPath} ${subcommand.name()}`.trim()))
  return [{ commandPath, words, options }, ...below]
}

/** They are not declared as argument choices, because `explain` also accepts nested keys and a lab's custom services. */
function readExplainTopics(): readonly string[] {
  const schema = JSON.parse(readFileSync(join(quoratePackageRoot, 'lab.schema.json'), 'utf8')) as LabJsonSchema
  return listExplainCommandTopics(schema)
}

/**
 * The script is saved to a file, because the manual's alias works only in a lab's repository, and a shell can start in any
 * folder.
 */
function formatInstructions(shell: string): string {
  return `# To install this script, run "quorate completion ${shell} >~/.quorate.${shell}", and add "source ~/.quorate.${shell}" to ~/.${shell}rc.`
}

/** Avoids mapfile, which the bash of macOS lacks. No candidate has a space or a wildcard. */
function bash(specs: readonly ShellCompletionSpec[]): string {
  return `${formatInstructions('bash')}
${generateShellCompletionFunction(specs)}
_quorate() {
  local word=\${COMP_WORDS[COMP_CWORD]}
  COMPREPLY=($(compgen -W "$(_quorate_candidates "\${COMP_WORDS[@]:1:COMP_CWORD-1}")" -- "$word"))
}
complete -o default -F _quorate quorate
`
}

function zsh(specs: readonly ShellCompletionSpec[]): string {
  return `${formatInstructions('zsh')}
${generateShellCompletionFunction(specs)}
_quorate() {
  compadd -- \${=$(_quorate_candidates "\${(@)words[2,CURRENT-1]}")} || _files
}
(( $+functions[compdef] )) || { autoload -Uz compinit && compinit }
compdef _quorate quorate
`
}

/** fish uses its own format, with one line and a description per completion. */
function fish(specs: readonly ShellCompletionSpec[]): string {
  const install = 'quorate completion fish >~/.config/fish/completions/quorate.fish'
  return `# To install this script, run "${install}".\n${specs.flatMap(fishLines).join('')}`
}

function fishLines({ commandPath, words, options }: ShellCompletionSpec): readonly string[] {
  const names = commandPath.split(' ').filter((name) => name !== '')
  const condition = names.map((name) => `__fish_seen_subcommand_from ${name}`).join('; and ')
  const when = condition === '' ? '__fish_use_subcommand' : condition
  const line = (rest: string, summary: string) => `complete -c quorate -n '${when}' ${rest} -d ${fishQuote(summary)}\n`
  return [
    ...Object.entries(words).map(([word, summary]) => line(`-f -a ${word}`, summary)),
    ...options.map(({ name, summary, value }) => line(`-l ${name.slice(2)}${fishValue(value)}`, summary)),
  ]
}

function fishValue(value: OptionValue | null): string {
  if (value === null) return ''
  if (value === 'other') return ' -r'
  return ` -x -a ${fishQuote(value === 'host' ? `(${listHostsShellCommand})` : value.join(' '))}`
}

/** fish has two escapes inside single quotes, for the backslash and the quote. */
function fishQuote(text: string): string {
  return `'${text.replaceAll(/[\\']/g, String.raw`\$&`)}'`
}

/**
 * A shell command that prints the hosts of the lab in the folder "lab", one per line. It works in any shell. It prints
 * only valid host names, because bash expands completions and would run the command in a file name such as
 * "$(anything).yaml". "command" bypasses an alias of ls, which may add colours or columns.
 */
const listHostsShellCommand = String.raw`command ls lab/nodes lab/guests 2>/dev/null | sed -n 's/^\([A-Za-z0-9-]*\)\.yaml$/\1/p'`

/**
 * The POSIX shell function that bash and zsh share. It prints the completions for the arguments typed so far, or nothing
 * if a file name may follow. Only the CLI's own command names, options and choices are interpolated.
 */
function generateShellCompletionFunction(specs: readonly ShellCompletionSpec[]): string {
  let verbCases = ''
  let valueCases = ''
  let wordCases = ''
  for (const { commandPath: verb, words, options } of specs) {
    if (verb !== '') verbCases += `      '${verb.includes(' ') ? '' : ' '}${verb}') verb='${verb}' ;;\n`
    for (const { name, value } of options)
      if (value !== null) valueCases += `    '${verb} ${name}') ${printValuesCommand(value)}return ;;\n`
    wordCases += `    '${verb}') echo '${[...Object.keys(words), ...options.map(({ name }) => name)].join(' ')}' ;;\n`
  }
  return `_quorate_candidates() {
  local verb='' before='' word
  for word; do
    case "$verb $word" in
${verbCases}    esac
    before=$word
  done
  case "$verb $before" in
${valueCases}  esac
  case "$verb" in
${wordCases}  esac
}
`
}

function printValuesCommand(value: OptionValue): string {
  if (value === 'other') return ''
  return value === 'host' ? `${listHostsShellCommand}; ` : `echo '${value.join(' ')}'; `
}
