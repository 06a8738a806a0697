/** The mistakes in services/apps.yaml and in lab/apps/. */
import type { Finding, Lab } from '../renderer.ts'

export function validateApps(_lab: Lab): readonly Finding[] {
  return []
}
