/** Errors and warnings in a lab, and the reporter that collects them. */
import type { LabPath } from './lab.ts'

/** An error or warning in the lab definition, before its path is resolved to a line number. */
export interface Finding {
  readonly rule: string
  readonly severity: 'error' | 'warning'
  readonly at: LabPath
  /** Describes the problem and quotes the offending value. */
  readonly message: string
  /** How to fix the problem. */
  readonly help: string
  /** Report the problem at the YAML key instead of at its value. */
  readonly onKey?: boolean
  /** The place in the text of `at.file`, as offsets in UTF-16 units. For a file that is not one of the lab's definitions. */
  readonly span?: { readonly start: number; readonly end: number }
  /** What the lab can accept this warning for, besides its location. For a warning whose location may change. */
  readonly subject?: string
  /** Tells this warning from others with the same subject, so that the lab can accept it alone as "SUBJECT:DETAIL". */
  readonly detail?: string
  /** This warning is reported as an error until the lab accepts it. */
  readonly needsAcceptance?: true
  /** Set if a guest can do without the value. If it comes from guest-defaults.yaml, the help then says how. */
  readonly canBeUnset?: true
  /** Set if the problem is that this host has no address in this network. */
  readonly missingAddress?: { readonly host: string; readonly network: string }
}

/** Reports findings about one value of the lab. */
export interface Reporter {
  readonly location: LabPath
  /** The reporter for a value below this one. */
  at(...path: LabPath['path']): Reporter
  /** The reporter for a value anywhere in the lab. */
  about(location: LabPath): Reporter
  /** The reporter for the lack of an address. Its errors also apply to a guest that uses DHCP without a reservation. */
  missingAddress(host: string, network: string): Reporter
  error(rule: string, message: string, help: string): void
  /** Points at the YAML key instead of at its value. */
  keyError(rule: string, message: string, help: string): void
  warning(rule: string, message: string, help: string): void
  keyWarning(rule: string, message: string, help: string): void
  /** See `acceptableErrorFinding`. */
  acceptableError(rule: string, message: string, help: string): void
  acceptableKeyError(rule: string, message: string, help: string): void
  add(findings: readonly Finding[]): void
}

/** Returns what `check` reports, in that order. */
export function collectFindings(root: LabPath, check: (report: Reporter) => void): readonly Finding[] {
  const findings: Finding[] = []
  const about = (location: LabPath, cause: Pick<Finding, 'missingAddress'> = {}): Reporter => ({
    location,
    about: (other) => about(other),
    missingAddress: (host, network) => about(location, { missingAddress: { host, network } }),
    at: (...path) => about({ ...location, path: [...location.path, ...path] }),
    error: (rule, message, help) => findings.push({ ...errorFinding(rule, location, message, help), ...cause }),
    keyError: (rule, message, help) => findings.push({ ...keyErrorFinding(rule, location, message, help), ...cause }),
    warning: (rule, message, help) => findings.push(warningFinding(rule, location, message, help)),
    keyWarning: (rule, message, help) => findings.push(keyWarningFinding(rule, location, message, help)),
    acceptableError: (rule, message, help) => findings.push(acceptableErrorFinding(rule, location, message, help)),
    acceptableKeyError: (rule, message, help) =>
      findings.push({ ...acceptableErrorFinding(rule, location, message, help), onKey: true }),
    add: (more) => more.forEach((finding) => findings.push(finding)),
  })
  check(about(root))
  return findings
}

/** Creates an error that points at a YAML value. */
export function errorFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { rule, severity: 'error', at, message, help }
}

/** Creates an error that points at a YAML key. */
export function keyErrorFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { ...errorFinding(rule, at, message, help), onKey: true }
}

/** Creates a warning that points at a YAML value. It blocks nothing, so it is for advice, and for what may be wrong. */
export function warningFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { ...errorFinding(rule, at, message, help), severity: 'warning' }
}

export function keyWarningFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { ...warningFinding(rule, at, message, help), onKey: true }
}

/**
 * Creates an error that `acceptWarnings` can lift, for a result that is certainly wrong, loses data or leaks. The lab
 * must still render, because a user may have a reason for it, and earlier commits are read without these errors.
 */
export function acceptableErrorFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { ...warningFinding(rule, at, message, help), needsAcceptance: true }
}
