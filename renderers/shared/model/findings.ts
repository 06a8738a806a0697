/** Constructors for findings. */
import type { LabPath } from './lab.ts'
import type { Finding } from '../../renderer.ts'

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
