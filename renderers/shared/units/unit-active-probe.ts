import type { Probe } from '../../renderer.ts'
import { defineProbe } from '../model/defaults.ts'

/**
 * Creates a probe that checks that a unit is active or reloading. It does not show that the service works, so add a
 * separate probe for that.
 */
export function systemdUnitActiveProbe(unit: string, withinSeconds: number): Probe {
  return defineProbe({
    title: `${unit} is active`,
    run: ['systemctl', 'is-active', unit],
    stdout: '^(?:active|reloading)$',
    withinSeconds,
  })
}
