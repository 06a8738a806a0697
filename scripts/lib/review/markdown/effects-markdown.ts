/** Describes the effects of a change, and the traffic that it opens or closes, for the list at the top of the comment. */
import type { LabEffect } from '../../../../renderers/renderer.ts'
import { isAccessEffect, isRefusalEffect, splitEffectCommand } from '../../../../renderers/shared/model/lab-effect.ts'
import { isVpnClient, type TrafficRule } from '../../analysis/reachability.ts'
import { isCreation, selectActualEffects, selectFilteredTraffic } from '../actual-effects.ts'
import { isEssentialEffect, mergeSimilarEffects } from '../effect-lines.ts'
import { describeLabChangeEffect, isUpdate, omitHeadline } from '../headline.ts'
import type { ReviewData } from '../review-data.ts'
import { truncatedSpan, trustedMarkdown } from './markdown.ts'
import { joinInline } from './size-limits.ts'
import type { SummaryItem } from './summary-markdown.ts'

const maxRoutineChars = 1000
/** Only so that the line fits into a comment. */
const maxEssentialChars = 20_000

export function listEffectItems(review: ReviewData, headline: string, artifactHint: string): readonly SummaryItem[] {
  const { plan, changes } = review
  const all = plan?.kind === 'rollout' ? selectActualEffects(plan.effects ?? [], plan.rollout) : []
  // The firewall's lines have the other ports.
  const effects = all.filter(
    (effect) => changes?.reach === undefined || !effect.kind.startsWith('port-') || isAccessEffect(effect),
  )
  const items = mergeSimilarEffects(effects).map((effect) => ({
    rank: rankEffect(effect),
    text: formatEffect(omitHeadline(effect, headline)),
  }))
  return [...items, ...listFirewallItems(review, effects, artifactHint)]
}

function rankEffect(effect: LabEffect): SummaryItem['rank'] {
  if (isRefusalEffect(effect)) return 'refusal'
  if (effect.severity !== 'info') return effect.severity
  if (isUpdate(effect)) return 'update'
  if (isAccessEffect(effect)) return 'access'
  return isEssentialEffect(effect) ? 'interruption' : 'routine'
}

function formatEffect(effect: LabEffect): string {
  const maxChars = isEssentialEffect(effect) ? maxEssentialChars : maxRoutineChars
  const { text, command } = splitEffectCommand(describeLabChangeEffect(effect))
  const note = effect.note === undefined ? '' : `<br>${trustedMarkdown(effect.note, maxChars)}`
  const line = `${effect.severity === 'info' ? '' : '⚠️ '}${trustedMarkdown(text, maxChars)}${note}`
  return command === null ? line : `${line} ${truncatedSpan(command, maxRoutineChars)}`
}

/**
 * One line for what opens and one for what closes, without the rules that `effects` spell out. The clients of a VPN have
 * their own lines, because they gain and lose access in a lab without a firewall too.
 */
function listFirewallItems(
  { changes }: ReviewData,
  effects: readonly LabEffect[],
  artifactHint: string,
): readonly SummaryItem[] {
  if (changes?.reach === undefined) return []
  const { opens, closes } = selectFilteredTraffic(changes.reach, changes.changes)
  const details = new Set(effects.map(({ detail }) => detail))
  const undescribed = opens
    .map((rule) => ({
      ...rule,
      at: rule.at.filter((port) => !details.has(`Opens ${formatRule({ ...rule, at: [port] })}.`)),
    }))
    .filter(({ at }) => at.length > 0)

  const describe = (start: string, sentences: readonly string[], rank: SummaryItem['rank'] = 'access') => {
    const texts = sentences.map((sentence) => trustedMarkdown(sentence, maxRoutineChars))
    return texts.length === 0 ? [] : [{ rank, text: `${start} ${joinInline(texts, '; ', 'rule', artifactHint)}.` }]
  }
  const isForClients = ({ from }: TrafficRule) => from.every(isVpnClient)
  const formatOthers = (rules: readonly TrafficRule[]) => rules.filter((rule) => !isForClients(rule)).map(formatRule)
  const gained = undescribed.filter(isForClients)
  const lost = closes.filter(isForClients).map((rule) => formatClientRule(rule, 'can no longer reach'))
  const created = new Set(effects.filter(isCreation).map(({ subject }) => subject))
  const isImplied = gained.every(({ to }) => to.every((host) => created.has(host)))
  return [
    ...describe('The firewall opens', formatOthers(undescribed)),
    ...describe('The firewall closes', formatOthers(closes)),
    ...describe(
      'Over the VPN,',
      gained.map((rule) => formatClientRule(rule, 'can reach')),
      isImplied ? 'implied-access' : 'access',
    ),
    ...describe('Over the VPN,', lost),
  ]
}

/** For example "peer laptop can reach blog (all ports)". */
function formatClientRule({ from, to, at }: TrafficRule, verb: string): string {
  const ports = at.join(', ').replace('tcp 1–65535, udp 1–65535', 'all ports')
  return `${from.join(', ')} ${verb} ${to.join(', ')} (${ports})`
}

/** In the words of the effects: "tcp 53, udp 53 on dns1 for 10.0.1.0/24". */
function formatRule({ from, to, at }: TrafficRule): string {
  return `${at.join(', ')} on ${to.join(', ')} for ${from.join(', ')}`
}
