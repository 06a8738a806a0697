/** Parses the command line, runs the selected command, and reports usage errors. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Command, CommanderError } from 'commander'
import type { ScannedOutput } from '../lib/secrets/leaks.ts'
import type { ExitCode } from '../lib/failure.ts'
import { quoratePackageRoot } from '../lib/roots.ts'
import { assignHelpGroups, formatExample, helpColumns, helpFooter, helpLayout } from './commands/help-layout.ts'
import type { TerminalOutput } from './terminal.ts'
import type { RegisterCliCommand } from './commands/add-command.ts'
import { registerGettingStartedCliCommands, registerShellCompletionCommand } from './commands/getting-started.ts'
import { registerGitHubCliCommands, registerReviewCliCommands } from './commands/review.ts'
import { registerHostCliCommands } from './commands/hosts.ts'
import { registerSecretsCliCommands } from './commands/secrets.ts'
import { watchForInterruption, type InterruptListener } from './interruption.ts'
import { reportWaitsDuring } from './report-waits.ts'
import { commandHints, dropOppositeSuggestions } from './command-hints.ts'
import { printWarning } from './print-result.ts'

/** What the CLI needs from the process that it runs in. */
export interface CliProcessEnvironment {
  readonly onInterrupt: InterruptListener
  /** True in GitHub Actions, where standard output is parsed for workflow commands. */
  readonly isWorkflow: boolean
  /** Returns everything that the process has written so far. */
  readonly readOutput: () => Promise<readonly ScannedOutput[]>
  /** Called if the output contains a secret. */
  readonly onLeak: () => void
}

/** Returns a function that runs a command line. Usage errors are printed to standard error and give exit code 2. */
export function createCliRunner(
  terminal: TerminalOutput,
  environment: CliProcessEnvironment,
): (args: readonly string[]) => Promise<ExitCode> {
  let exit: ExitCode = 0
  const program = createCliProgram(terminal, environment, (code) => void (exit = code))
  return async (args) => {
    try {
      const hint = commandHints.find(({ words }) => words.includes(args[0] ?? ''))?.hint
      if (hint !== undefined) program.error(`error: unknown command '${args[0]}'\n${hint}`)
      await program.parseAsync(args, { from: 'user' })
      return exit
    } catch (error) {
      if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2
      throw error
    }
  }
}

/** Registers all commands. `onExit` receives the exit code of the one that ran. */
export function createCliProgram(
  terminal: TerminalOutput,
  { onInterrupt, isWorkflow }: CliProcessEnvironment,
  onExit: (exit: ExitCode) => void,
): Command {
  const program = createProgram(terminal)
  const add: RegisterCliCommand = (name, summary, example, load) =>
    parentCommand(program, name)
      .command(name.split(' ').at(-1)!)
      .description(summary)
      .option('--json', 'print one JSON document on standard output', false)
      .option('--debug', 'print a stack trace with errors', false)
      .addHelpText('after', formatExample(example))
      .action(async (...actionArgs: unknown[]) => {
        const { args: positionals } = actionArgs.at(-1) as Command
        const given = actionArgs.at(-2) as { readonly json: boolean; readonly apply?: boolean }
        const run = await load()
        const start = (output: TerminalOutput) => {
          const interruption = watchForInterruption(name, given, onInterrupt, output)
          const onWarning = (warning: string) => printWarning(output, warning)
          return run({ ...given, positionals, interruption, onWarning } as Parameters<typeof run>[0], output)
        }
        const live = terminal.live && !given.json
        const exit = await (simulatingCommands.has(name)
          ? start(terminal)
          : reportWaitsDuring(name, { ...terminal, live }, start))
        onExit(exit)
      })
  registerReviewCliCommands(add, isWorkflow)
  registerGitHubCliCommands(add)
  registerGettingStartedCliCommands(add)
  registerSecretsCliCommands(add)
  registerHostCliCommands(add)
  registerShellCompletionCommand(add, program)
  for (const [name, load] of Object.entries(childProcesses))
    program
      .command(`${name} <part>`, { hidden: true })
      .option('--lab <dir>', "the lab's folder", 'lab')
      .action(async (part: string, { lab }: { lab: string }) => {
        const run = await load()
        onExit(await run(part, lab, terminal))
      })
  assignHelpGroups(program)
  return program
}

/** Returns the root program or, for a name such as "secrets set", the command group, which is created on first use. */
function parentCommand(program: Command, name: string): Command {
  const [group, subcommand] = name.split(' ')
  if (subcommand === undefined) return program
  const existing = program.commands.find((command) => command.name() === group)
  return existing ?? program.command(group!).description(groupDescriptions[group!] ?? '')
}

/** The hidden commands that `rehearse` and `bench` start as child processes. */
const childProcesses = {
  'rehearse-part': async () => (await import('./rehearse-process.ts')).runRehearsalSubprocess,
  'bench-part': async () => (await import('./bench-process.ts')).runBenchmarkSubprocess,
}

/** These wait only for hosts of their own, and print their own progress. */
const simulatingCommands = new Set(['bench', 'demo'])

const groupDescriptions: Readonly<Record<string, string>> = {
  maintenance: 'take one node out of service for repairs, and bring it back',
  secrets: "check, set, edit or rotate the lab's encrypted secrets",
}

/** commander repeats the arguments, and one that is too many may be a secret, as in "secrets set NAME VALUE". */
function dropExcessArguments(message: string): string {
  return message.replace(/^(error: too many arguments.*? but got \d+): .*/s, '$1.\n')
}

function createProgram(terminal: TerminalOutput): Command {
  const { version } = JSON.parse(readFileSync(join(quoratePackageRoot, 'package.json'), 'utf8')) as { version: string }
  return new Command('quorate')
    .description('GitOps for small clusters that must never lose quorum')
    .version(version, '-V, --version', 'print the version')
    .helpOption('-h, --help', 'show this help')
    .exitOverride()
    .configureHelp(helpLayout)
    .configureOutput({
      writeOut: (text) => terminal.out(text),
      writeErr: (text) => terminal.note(text),
      outputError: (text, write) => write(dropOppositeSuggestions(dropExcessArguments(text))),
      getOutHelpWidth: () => Math.min(terminal.columns, helpColumns),
      getErrHelpWidth: () => Math.min(terminal.columns, helpColumns),
    })
    .addHelpText('after', helpFooter)
}
