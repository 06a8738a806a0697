/** Asks a host about all its applications at once, because each query of its own would start two Docker clients. */
import { applicationProgram } from '../../../renderers/shared/model/application.ts'
import type { CommandResult } from './probe-failure.ts'
import type { TabSeparatedFields } from './script-call.ts'

type CommandRunner = (commands: readonly TabSeparatedFields[]) => Promise<readonly CommandResult[]>

const passed: CommandResult = { exit: 0, stdout: '', stderr: '' }

/**
 * Returns the results that `run` would return for `commands`. An application is asked by itself unless the common query
 * names it as healthy, so a failure of that query hides nothing.
 */
export async function combineHealthQueries(
  commands: readonly TabSeparatedFields[],
  run: CommandRunner,
): Promise<readonly CommandResult[]> {
  const queries = commands.filter(isHealthQuery)
  if (queries.length < 2) return await run(commands)

  const others = commands.filter((command) => !isHealthQuery(command))
  const [common, ...otherResults] = await run([[applicationProgram, 'healthy', ...queries.map(readName)], ...others])
  const healthy = new Set(common?.exit === 0 ? common.stdout.split('\n') : [])
  const doubtful = queries.filter((query) => !healthy.has(readName(query)))
  const results = [...otherResults, ...(doubtful.length === 0 ? [] : await run(doubtful))]

  const byCommand = new Map([...others, ...doubtful].map((command, index) => [command, results[index]!]))
  return commands.map((command) => byCommand.get(command) ?? passed)
}

function isHealthQuery(command: TabSeparatedFields): boolean {
  return command.length === 3 && command[0] === applicationProgram && command[1] === 'health'
}

function readName(query: TabSeparatedFields): string {
  return query[2]!
}
