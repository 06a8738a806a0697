/** Disarms Proxmox VE's HA for a step, and arms it again. */
import { malformedReplyError } from '../call-errors.ts'
import { callVerb, scriptUploadLine } from '../protocol/call.ts'
import type { Session } from '../session.ts'

const timeoutMs = 90_000

/**
 * Leaves a marker file and a timer on the node, so that the node re-arms HA by itself after `seconds`, even after a
 * reboot.
 */
export async function scheduleHaRearm(
  session: Session,
  node: string,
  { step, seconds }: { readonly step: string; readonly seconds: number },
): Promise<void> {
  const input = [scriptUploadLine(session, node)]
  await callVerb(session, node, 'note-ha', { args: [step, seconds], input, timeoutMs })
}

/**
 * Returns ha-manager's error, or null on success. HA may be disarmed even after an error. The node refuses if its
 * re-arm timer fires in less than `neededSeconds`.
 */
export async function requestHaDisarm(
  session: Session,
  node: string,
  { step, neededSeconds }: { readonly step: string; readonly neededSeconds: number },
): Promise<string | null> {
  const args = [step, neededSeconds]
  const { told, failed } = await callVerb(session, node, 'disarm-ha', { args, timeoutMs })
  if (failed !== undefined) return failed.reason
  if (told === undefined) throw malformedReplyError(node, 'the "told" record is missing')
  return null
}

export async function requestHaArm(session: Session, node: string, step: string): Promise<void> {
  await callVerb(session, node, 'arm-ha', { args: [step], timeoutMs })
}

/**
 * Removes the marker file and the timer that would re-arm HA. The node refuses unless it has quorum and sees HA armed.
 */
export async function completeHaRearm(session: Session, node: string, step: string): Promise<void> {
  await callVerb(session, node, 'drop-ha', { args: [step], timeoutMs })
}

/**
 * Removes the marker file and the timer that would re-arm HA, without checking HA's state. Only for a step that never
 * requested to disarm HA.
 */
export async function cancelHaRearm(session: Session, node: string, step: string): Promise<void> {
  await callVerb(session, node, 'forget-ha', { args: [step], timeoutMs })
}
