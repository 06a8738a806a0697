/** Collects the refusals of a run's checks, so that the user sees all of them at once. */
import { FailureError } from '../../failure.ts'
import type { FailureCode } from '../../failure-codes.ts'

export interface Checks {
  /** Runs a check, which throws a FailureError to refuse. Returns its result, or undefined if it has none. */
  attempt<T>(check: () => Promise<T> | T): Promise<T | undefined>
}

export interface CollectedChecks extends Checks {
  readonly refusals: readonly FailureError[]
  /** What could not be checked, and why. */
  readonly unchecked: readonly string[]
  /** Like `attempt`, for a result without which nothing else can be checked. Throws the first refusal if it has none. */
  require<T>(check: () => Promise<T> | T): Promise<T>
  addUnchecked(note: string): void
  /** From now on, refusals with these codes count as unchecked, because `reason` may resolve them. */
  postpone(codes: readonly FailureCode[], reason: string): void
  /** Forgets the refusal with this code, because its check is repeated. Returns whether there was one. */
  withdraw(code: FailureCode): boolean
  /** Throws the first refusal, if there is one. */
  finish(): void
}

/** For commands that stop at the first refusal. */
export const uncollectedChecks: Checks = { attempt: async (check) => await check() }

/** Further checks would only wait for the same host again. */
const connectionFailures: ReadonlySet<FailureCode> = new Set(['host-unreachable', 'host-too-slow'])

export function collectChecks(): CollectedChecks {
  const refusals: FailureError[] = []
  const unchecked: string[] = []
  const postponed = new Map<FailureCode, string>()
  let isStopped = false
  const addUnchecked = (note: string) => {
    if (!unchecked.includes(note)) unchecked.push(note)
  }
  const add = (error: FailureError) => {
    const { code, what } = error.failure
    const reason = postponed.get(code)
    if (reason !== undefined) return addUnchecked(`${what}, but ${reason} may resolve that`)
    if (!refusals.some(({ failure }) => failure.code === code && failure.what === what)) refusals.push(error)
    isStopped = error.exit === 5 || connectionFailures.has(code)
  }
  const attempt: Checks['attempt'] = async (check) => {
    try {
      if (!isStopped) return await check()
      addUnchecked('the remaining checks, which need the hosts')
    } catch (error) {
      if (error instanceof FailureError) add(error)
      // A check may rely on what an earlier check has just refused.
      else if (refusals.length > 0) addUnchecked('a check that relies on what was refused')
      else throw error
    }
    return undefined
  }
  const finish = () => {
    const [first] = refusals
    if (first !== undefined) throw first
  }
  return {
    refusals,
    unchecked,
    attempt,
    async require(check) {
      const result = await attempt(check)
      if (result !== undefined) return result
      finish()
      throw new Error('a required check had neither a result nor a refusal')
    },
    addUnchecked,
    postpone(codes, reason) {
      for (const code of codes) postponed.set(code, reason)
    },
    withdraw(code) {
      const index = refusals.findIndex(({ failure }) => failure.code === code)
      return index >= 0 && refusals.splice(index, 1).length > 0
    },
    finish,
  }
}
