import type { Probe } from '../../renderer.ts'

/**
 * Creates a probe that checks that a unit is active or reloading. It does not show that the service works, so add a
 * separate probe for that.
 */
export function systemdUnitActiveProbe(unit: string, withinSeconds: number): Probe {
  return {
    title: `${unit} is active`,
    run: ['systemctl', 'is-active', unit],
    exit: [0],
    stdout: '^(?:active|reloading)$',
    withinSeconds,
  }
}
