/** Runs histories on fresh copies of the hosts, and counts what happened in them. */
import * as fc from 'fast-check'
import { useAndClose } from '../../tools/closing.ts'
import { backupArbitraries, runJobsAndCheck } from './backups.ts'
import { cloneArbitraries } from './clones.ts'
import { deployPending, everydayArbitraries, type HistoryCommand } from './commands.ts'
import { destructionArbitraries } from './destruction.ts'
import { startHistoryBench } from './history-bench.ts'
import { createHistoryModel, type HistorySystem } from './history.ts'
import { serviceArbitraries } from './services.ts'

/** fast-check chooses among these with equal chances. */
const commandArbitraries = [
  ...everydayArbitraries,
  ...destructionArbitraries,
  ...cloneArbitraries,
  ...backupArbitraries,
  ...serviceArbitraries,
]

/** Sorted, and each name once. */
export async function listCommandNames(
  arbitraries: readonly fc.Arbitrary<HistoryCommand>[],
): Promise<readonly string[]> {
  const commands = (await Promise.all(arbitraries.map((arbitrary) => fc.sample(arbitrary, { numRuns: 1 })))).flat()
  return [...new Set(commands.map((command) => command.toString().replace(/\(.*/s, '')))].toSorted()
}

/** By group, such as "exit codes", and name. */
export type HistoryCounts = Map<string, Map<string, number>>

/** Every history ends with a deployment that leads to exit 0. Throws with an account of it if an invariant is violated. */
export function runHistory(commands: Iterable<HistoryCommand>, counts: HistoryCounts = new Map()): Promise<void> {
  return useAndClose(startHistoryBench(), async (bench) => {
    const account: string[] = []
    const model = createHistoryModel()
    const real: HistorySystem = {
      bench,
      count(group, name) {
        const names = counts.get(group) ?? new Map<string, number>()
        counts.set(group, names.set(name, (names.get(name) ?? 0) + 1))
      },
      note: (line) => void account.push(line),
    }
    try {
      await fc.asyncModelRun(() => ({ model, real }), commands)
      if (model.failed !== null || model.lab !== model.commits.at(-1)) await deployPending(model, real)
      if (model.uncoveredBackups.size > 0) await runJobsAndCheck(model, real)
    } catch (error) {
      const { message } = error as Error
      throw new Error(`${account.join('\n')}\n\n${message}`, { cause: error })
    }
  })
}

/**
 * Unlike a random history, a written one fails if a command is not possible at its position, or if a run ends before it
 * meets its fault. Otherwise it could stop testing what it was written for, and still pass.
 */
export function runWrittenHistory(
  commands: readonly HistoryCommand[],
  counts: HistoryCounts = new Map(),
): Promise<void> {
  const countMissedFaults = () => counts.get('faults')?.get('not reached')
  const strict = commands.map((command): HistoryCommand => ({
    ...command,
    check: () => true,
    async run(model, system) {
      if (!command.check(model)) throw new Error(`${command.toString()} is not possible here`)
      const missed = countMissedFaults()
      await command.run(model, system)
      if (countMissedFaults() !== missed) throw new Error(`${command.toString()} ended before it met its fault`)
    },
  }))
  return runHistory(strict, counts)
}

export interface RandomHistoryOptions {
  readonly seed: number
  readonly maxCommands: number
  /** For how long fast-check may look for a shorter history that fails too. */
  readonly shrinkMs?: number
}

/** Runs the one history that the seed generates. Returns the account of its failure, or null. */
export async function runRandomHistory(
  { seed, maxCommands, shrinkMs = 0 }: RandomHistoryOptions,
  counts: HistoryCounts,
): Promise<string | null> {
  let deadline = Infinity
  const property = fc.property(fc.commands(commandArbitraries, { maxCommands, size: 'max' }), async (commands) => {
    if (Date.now() > deadline) return
    await runHistory(commands, counts).finally(() => (deadline = Math.min(deadline, Date.now() + shrinkMs)))
  })
  try {
    await fc.assert(property, { seed, numRuns: 1, plugins: [fc.unbiased()], endOnFailure: shrinkMs === 0 })
    return null
  } catch (error) {
    // fast-check gives the error of the history as the cause of its own.
    const { cause } = error as Error
    if (!(cause instanceof Error)) throw error
    return `The history with the seed ${seed} failed:\n${cause.message}`
  }
}

export function formatHistoryCounts(counts: HistoryCounts): string {
  const formatGroup = (names: ReadonlyMap<string, number>) =>
    [...names.keys()].toSorted().map((name) => `${name} ${names.get(name)}`)
  return [...counts].map(([group, names]) => `${group}: ${formatGroup(names).join(', ')}\n`).join('')
}
