/**
 * Shortens a failure for people. The JSON documents keep its full text. Comments are built from those documents, so
 * the text is all that this code can read.
 */
import { unique } from '../../../../renderers/shared/collections.ts'
import type { Failure } from '../../failure.ts'
import { timeoutAdvice } from '../../ssh/too-slow.ts'

export type FailureWords = Pick<Failure, 'what'> & Partial<Pick<Failure, 'where' | 'now' | 'next'>>

/** States the cause once, and suggests more time once. */
export function shortenFailure<Words extends FailureWords>(failure: Words): Words {
  const { what, now, next = '' } = failure
  const cause = omitRepeatedTimeAdvice(what, next)
  return {
    ...failure,
    what: simplifyWords(cause),
    ...(now !== undefined && { now: omitRepeatedTimeAdvice(simplifyWords(now), `${cause} ${next}`) }),
  }
}

/** The advice for one of the lab's own items names more keys. */
const anyTimeoutAdvice = timeoutAdvice.replace('timeoutFactor', '[^();]{0,300}timeoutFactor')
const timeAdvice = new RegExp(String.raw` \(${anyTimeoutAdvice}\)|; ${anyTimeoutAdvice}`, 'g')

/** Keeps the last advice in `text`, or none if `elsewhere` already has one. */
function omitRepeatedTimeAdvice(text: string, elsewhere: string): string {
  let surplus = (text.match(timeAdvice)?.length ?? 0) - (elsewhere.includes('timeoutFactor') ? 0 : 1)
  return text.replaceAll(timeAdvice, (advice) => (surplus-- > 0 ? '' : advice))
}

export function simplifyWords(text: string): string {
  return mergeConnectionErrors(simplifyIrreversibleChanges(text))
}

/** A rollback's exact limits are part of the plan's digest, so they are shortened only here. */
export function simplifyIrreversibleChanges(text: string): string {
  const exception = ',? other than to kernel variables, nftables and the network'
  return text.replaceAll(new RegExp(`(?:any changes|changes made) by (.{1,2000}?)${exception}`, 'g'), 'what $1 did')
}

const connectionErrors: Readonly<Record<string, string>> = {
  ETIMEDOUT: 'the connection timed out',
  ECONNREFUSED: 'the connection was refused',
  EHOSTUNREACH: 'there is no route',
  ENETUNREACH: 'there is no route',
}

/** Node.js says "connect ETIMEDOUT 192.0.2.1:22" for each address, and quorate has put the address before it. */
function mergeConnectionErrors(text: string): string {
  const attempt = String.raw`[\w.:[\]]{1,60}: connect (${Object.keys(connectionErrors).join('|')}) ([\da-f.:]+):(\d+)`
  return text.replaceAll(new RegExp(`(?<= )${attempt}(?:; ${attempt})*`, 'g'), (attempts) => {
    const all = [...attempts.matchAll(new RegExp(attempt, 'g'))].map(([, code = '', address, port]) => ({
      error: connectionErrors[code],
      endpoint: port === '22' ? address : `${address} port ${port}`,
    }))
    const listEndpoints = (error: string | undefined) =>
      all.filter((each) => each.error === error).map(({ endpoint }) => endpoint)
    return unique(all.map(({ error }) => error))
      .map((error) => `${error} (${listEndpoints(error).join(', ')})`)
      .join('; ')
  })
}
