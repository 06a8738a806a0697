/** Errors and advice for a host that is reachable but exceeds a time limit. */
import { FailureError, reworded } from '../failure.ts'
import { UnusableHostError } from './remote.ts'

/** Part of the description of a timeout, because many callers pass on only the description. */
export const timeoutAdvice = 'for more time, raise timeoutFactor in lab.yaml'

/** The next step after a timeout. */
export const raiseTimeoutFactor =
  'run again when the host is less busy, or raise timeoutFactor (default 1) in lab.yaml or in the file of that host'

/** Ends the next step after a wait that a broken host would also have exceeded. */
export const ifOnlyTooSlow = 'if the host is only too slow, raise timeoutFactor in lab.yaml'

/** A command or an upload did not finish in time. It may still be running. */
export class HostTooSlowError extends UnusableHostError {
  constructor(host: string, ms: number) {
    const what = `${host} is too slow: no response within ${Math.round(ms) / 1000} s (${timeoutAdvice})`
    const now = 'it is not known how far the command got'
    super({ code: 'host-too-slow', what, where: host, now, next: raiseTimeoutFactor }, 4)
  }
}

/** Repeats `query` once after a timeout. It must change nothing, because the first attempt may still be running. */
export function retryIfTooSlow<T>(query: () => Promise<T>): Promise<T> {
  return query().catch((error: Error) => (error instanceof HostTooSlowError ? query() : Promise.reject(error)))
}

/** For a time limit that the setting cannot lengthen. */
export function replaceTimeoutAdvice(text: string, advice: string): string {
  return text.replaceAll(timeoutAdvice, advice).replaceAll(raiseTimeoutFactor, advice)
}

/** Like `retryIfTooSlow`, for commands that run before there is a lab.yaml. */
export function queryWithoutLab<T>(query: () => Promise<T>): Promise<T> {
  return retryIfTooSlow(query).catch((error: unknown) => {
    if (!(error instanceof FailureError)) throw error
    const reword = (text: string) => replaceTimeoutAdvice(text, 'run again when the host is less busy')
    const words = { what: reword(error.failure.what), next: reword(error.failure.next) }
    if (words.what === error.failure.what) throw error
    return Promise.reject(reworded(error, words))
  })
}
