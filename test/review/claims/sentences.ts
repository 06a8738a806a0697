/** Selects the sentences of an effect that a simulated deployment has to confirm. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import { selectActualEffects } from '../../../scripts/lib/review/actual-effects.ts'
import { formatLabChangeHeadline } from '../../../scripts/lib/review/headline.ts'
import { accountClaims } from './account-claims.ts'
import { applicationClaims } from './application-claims.ts'
import type { Claim } from './claim.ts'
import { dataClaims } from './data-claims.ts'
import type { PlannedChange } from './deployed-lab.ts'
import { networkClaims } from './network-claims.ts'
import { outageClaims } from './outage-claims.ts'
import { advice, isUnrelated, unsimulatedSentences } from './table.ts'

export const claims = [...dataClaims, ...applicationClaims, ...outageClaims, ...accountClaims, ...networkClaims]

/** The effects that a review shows, and what it says about the quorum in the form of one more. */
export function listStatements({ effects, rollout }: PlannedChange): readonly LabEffect[] {
  const actual = selectActualEffects(effects, rollout)
  const verdict = /Quorum is maintained\./.exec(formatLabChangeHeadline(effects, rollout))
  if (verdict === null) return actual

  const margins = rollout.waves.flat().flatMap(({ groups }) => groups.filter(({ group }) => group === 'corosync'))
  const tightest = margins.toSorted((a, b) => a.during - b.during)[0]
  if (tightest === undefined) return actual
  const detail = `${verdict[0]} corosync ${tightest.before} → ${tightest.during} votes`
  return [...actual, defineEffect('quorum', 'info', 'Keeps', 'group')('corosync', detail)]
}

export function splitSentences({ kind, action, detail, note = '' }: LabEffect): readonly string[] {
  return isUnrelated(kind, action) ? [] : `${detail} ${note}`.trim().split(/(?<=\.) /)
}

export function listSentences(effect: LabEffect): readonly string[] {
  const exempt = [...advice, ...unsimulatedSentences.map(([pattern]) => pattern)]
  return splitSentences(effect).filter((sentence) => !exempt.some((pattern) => pattern.test(sentence)))
}

export function findClaim(sentence: string): Claim | undefined {
  return claims.find(([pattern]) => pattern.test(sentence))
}
