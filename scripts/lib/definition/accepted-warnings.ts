/** Matches `acceptWarnings` in lab.yaml against the lab's warnings. Pure. */
import { labFile, type Finding } from '../../../renderers/renderer.ts'
import { findClosestName } from '../../../renderers/shared/did-you-mean.ts'
import { lastSshKeyAcceptance } from '../../../renderers/shared/ssh-keys.ts'
import { inflect } from '../../../renderers/shared/words.ts'
import { collectFindings } from '../../../renderers/shared/model/findings.ts'
import { isFaultRule } from './accepted-faults.ts'
import { showValue, sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'

export interface WarningAcceptance {
  readonly rule: string
  readonly subject: string
  readonly reason: string
}

export function acceptsWarning({ rule, subject }: WarningAcceptance, finding: Finding): boolean {
  if (finding.severity !== 'warning' || finding.rule !== rule || rule === unusedAcceptanceRule) return false
  if (finding.detail !== undefined && subject === suggestSubject(finding)) return true
  const { file, path } = finding.at
  const location = [toFileSubject(file), ...path].join('.')
  return subject === finding.subject || subject === file || `${location}.`.startsWith(`${subject}.`)
}

/** Only a deployment can tell whether this entry is needed. */
export function acceptsLastSshKey({ rule, subject }: WarningAcceptance): boolean {
  return rule === lastSshKeyAcceptance.rule && subject === lastSshKeyAcceptance.subject
}

export function toFileSubject(file: string): string {
  return file.replace(/^(?:(?:guests|nodes|services)\/)?([^/]+)\.yaml$/, '$1')
}

/** A file keeps the subjects of its details when it becomes a template. */
function suggestSubject(finding: Finding): string {
  const place = describePlace(finding)
  return finding.detail === undefined ? place : `${place.replace(/\.njk$/, '')}:${finding.detail}`
}

/** Numbers the details that a subject has several times, so that an entry never accepts more than one of them. */
export function numberRepeatedDetails(findings: readonly Finding[]): readonly Finding[] {
  const counts = new Map<string, number>()
  return findings.map((finding) => {
    if (finding.detail === undefined) return finding
    const subject = suggestSubject(finding)
    const count = (counts.get(subject) ?? 0) + 1
    counts.set(subject, count)
    return count === 1 ? finding : { ...finding, detail: `${finding.detail}:${count}` }
  })
}

/** Stops before a position in a list, which changes with other edits. */
function describePlace({ subject, at: { file, path } }: Finding): string {
  const end = /^(?:guests|nodes)\//.test(file) ? 0 : path.findIndex((step) => typeof step === 'number')
  return subject ?? [toFileSubject(file), ...path.slice(0, end === -1 ? undefined : end).slice(0, 2)].join('.')
}

/** A subject as YAML. */
export function quoteSubject(subject: string): string {
  const isPlain = /^[a-z][\w.-]*$/.test(subject) && !/^(?:true|false|null)$/i.test(subject)
  return isPlain ? subject : sanitizeForDisplay(JSON.stringify(subject))
}

/** An entry of `acceptWarnings` on one line. */
export function formatAcceptanceEntry({ rule, subject }: Omit<WarningAcceptance, 'reason'>): string {
  return `{ rule: ${rule}, subject: ${quoteSubject(subject)}, reason: WHY }`
}

/** The YAML that accepts a warning. */
export function formatAcceptance(warning: Finding): string {
  return `acceptWarnings:\n  - rule: ${warning.rule}\n    subject: ${quoteSubject(suggestSubject(warning))}\n    reason: WHY\n`
}

/** Turns a warning that needs to be accepted into an error, unless it is. Returns any other finding unchanged. */
export function enforceAcceptance(finding: Finding, acceptances: readonly WarningAcceptance[]): Finding {
  if (finding.needsAcceptance !== true || acceptances.some((each) => acceptsWarning(each, finding))) return finding
  const entry = formatAcceptanceEntry({ rule: finding.rule, subject: suggestSubject(finding) })
  const help = `${finding.help}${chooseTransition(finding.help)} this is intended, add  ${entry}  to the list "acceptWarnings" in lab.yaml`
  return { ...finding, severity: 'error', help }
}

/** Says in an error's help that an entry for its rule has no effect. Entries that accept another finding do not count. */
export function explainIgnoredAcceptances(
  findings: readonly Finding[],
  acceptances: readonly WarningAcceptance[],
): readonly Finding[] {
  const unused = acceptances.filter((each) => !findings.some((finding) => acceptsWarning(each, finding)))
  return findings.map((finding) => {
    const { severity, rule, help } = finding
    if (severity !== 'error' || !unused.some((each) => each.rule === rule)) return finding
    const separator = endsInLineToCopy(help) ? '  and note that this' : `${help.endsWith('?') ? '' : '.'} This`
    const remark = 'error cannot be accepted, so remove its entry from "acceptWarnings" in lab.yaml'
    return { ...finding, help: `${help}${separator} ${remark}` }
  })
}

/** Two spaces begin and end what the user should copy, and a full stop must not become part of that. */
function endsInLineToCopy(help: string): boolean {
  return help.split('  ').length % 2 === 0
}

function chooseTransition(help: string): string {
  if (endsInLineToCopy(help)) return '  or, if'
  return help.endsWith('?') ? ' If' : '. If'
}

/** These rules have lost a warning that a lab may have accepted. Its entry must not cause another. */
const retiredWarnings = new Set(['as-found-access', 'name-of-a-detour', 'option-value', 'slow-takeover'])

/** `warnings` must be all that `check` finds, including the accepted ones. */
export function findUnusedAcceptances(
  acceptances: readonly WarningAcceptance[],
  warnings: readonly Finding[],
): readonly Finding[] {
  return collectFindings({ file: labFile, path: ['acceptWarnings'] }, (report) => {
    for (const [index, acceptance] of acceptances.entries()) {
      const { rule, subject } = acceptance
      if (acceptsLastSshKey(acceptance) || isFaultRule(rule) || retiredWarnings.has(rule)) continue
      // Only --daemons runs the checkers.
      if (rule.startsWith('checker-') || warnings.some((each) => acceptsWarning(acceptance, each))) continue
      const open = warnings.filter((each) => !acceptances.some((other) => acceptsWarning(other, each)))
      const rules = open.map((each) => each.rule)
      const closestRule = rules.includes(rule) ? rule : findClosestName(rule, rules)
      const similar = open.find((each) => each.rule === closestRule)
      let help = `remove ${inflect(acceptances, '"acceptWarnings"', 'this entry')}`
      if (similar)
        help += `, or write  rule: ${similar.rule}  and  subject: ${sanitizeForDisplay(suggestSubject(similar))}`
      report
        .at(index, 'rule')
        .warning(unusedAcceptanceRule, `there is no warning ${rule} for ${showValue(subject)}`, help)
    }
  })
}

/** This warning cannot be accepted itself. */
export const unusedAcceptanceRule = 'acceptance-unused'
