import type { HostEffect } from '../../../../renderers/renderer.ts'
import { isSshdPath, isSshdUnitAction } from '../../../../renderers/shared/access-paths.ts'
import type { FileChange } from '../../bundle/file-change.ts'

const reload: HostEffect = { acts: [{ unit: 'ssh.service', do: 'reload' }], interrupts: [], maxSeconds: 1 }

/**
 * Adds a reload if sshd's files change without one, because the login that confirms the step would otherwise test the
 * old configuration. host-script/sshd.sh adapts the reload to how sshd runs on the host.
 */
export function addSshdReload(changes: readonly FileChange[], effects: readonly HostEffect[]): readonly HostEffect[] {
  if (!changes.some(({ path, stays }) => stays !== true && isSshdPath(path))) return effects
  const acts = effects.flatMap((effect) => effect.acts)
  return acts.some((act) => isSshdUnitAction(act, ['reload', 'restart', 'stop'])) ? effects : [...effects, reload]
}
