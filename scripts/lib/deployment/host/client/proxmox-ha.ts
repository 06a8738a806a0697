/** Disarms Proxmox VE's HA for a step, and arms it again. */
import { malformedReply } from '../malformed-reply.ts'
import { call, scriptLine } from '../protocol/call.ts'
import type { Session } from '../session.ts'

const timeoutMs = 90_000

/** Leaves a note and a timer on the node, so that it arms HA again by itself after `seconds`, even after a reboot. */
export async function scheduleHaRearm(
  session: Session,
  node: string,
  { step, seconds }: { readonly step: string; readonly seconds: number },
): Promise<void> {
  await call(session, node, 'note-ha', { args: [step, seconds], input: [scriptLine()], timeoutMs })
}

/** The node refuses if its timer fires in less than `neededSeconds`. Returns ha-manager's error, after which HA may be disarmed all the same, or null. */
export async function requestHaDisarm(
  session: Session,
  node: string,
  { step, neededSeconds }: { readonly step: string; readonly neededSeconds: number },
): Promise<string | null> {
  const { told, failed } = await call(session, node, 'disarm-ha', { args: [step, neededSeconds], timeoutMs })
  if (failed !== undefined) return failed.reason
  if (told === undefined) throw malformedReply(node, 'the "told" record is missing')
  return null
}

export async function requestHaArm(session: Session, node: string, step: string): Promise<void> {
  await call(session, node, 'arm-ha', { args: [step], timeoutMs })
}

/** Removes the note and the timer. The node refuses unless it has quorum and sees HA armed. */
export async function completeHaRearm(session: Session, node: string, step: string): Promise<void> {
  await call(session, node, 'drop-ha', { args: [step], timeoutMs })
}

/** Removes the note and the timer without a check. Only for a step that never requested to disarm HA. */
export async function cancelHaRearm(session: Session, node: string, step: string): Promise<void> {
  await call(session, node, 'forget-ha', { args: [step], timeoutMs })
}
