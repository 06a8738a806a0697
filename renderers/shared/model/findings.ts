/** Findings and their constructors. */
import type { LabPath } from './lab.ts'

/** Creates an error that points at a YAML value. */
export function errorFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { rule, severity: 'error', at, message, help }
}

/** Creates an error that points at a YAML key. */
export function keyErrorFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { ...errorFinding(rule, at, message, help), onKey: true }
}

/** Creates a warning that points at a YAML value. Warnings block nothing. */
export function warningFinding(rule: string, at: LabPath, message: string, help: string): Finding {
  return { ...errorFinding(rule, at, message, help), severity: 'warning' }
}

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
  /** What the lab can accept this warning for, besides its location. For a warning whose location may change. */
  readonly subject?: string
  /** Set if a guest can do without the value. If it comes from guest-defaults.yaml, the help then says how. */
  readonly canBeUnset?: true
}
