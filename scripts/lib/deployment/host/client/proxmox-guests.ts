/** Creates and stops guests on a Proxmox VE node. */
import type { GuestCreationPlan } from '../../../../../renderers/renderer.ts'
import { callHostScriptVerb, hostScriptUploadInputLine, type HostScriptVerbReply } from '../protocol/call.ts'
import type { Session } from '../session.ts'

export type GuestCreationRecord = HostScriptVerbReply<'made'>['guest'][number]

/** Starts to create and boot the guest on its node, in a systemd unit that outlives the connection. */
export async function startGuestCreation(session: Session, name: string, guest: GuestCreationPlan): Promise<void> {
  const { node, vmid, tool, template, commands, settings } = guest
  const input = [
    hostScriptUploadInputLine(),
    ['name', name],
    ['tool', tool],
    ...(template === null ? [] : [['template', template.name, template.storage]]),
    ...commands.map((command) => ['run', ...command]),
    ...(settings === undefined ? [] : [['set', ...settings]]),
  ]
  await callHostScriptVerb(session, node, 'make', { args: [vmid], input, timeoutMs: 60_000 })
}

/**
 * After a failed creation, `guest` says how much of the guest exists. `guest` is undefined if /etc/pve is not mounted.
 */
export async function queryGuestCreation(
  session: Session,
  { node, vmid }: Pick<GuestCreationPlan, 'node' | 'vmid'>,
): Promise<HostScriptVerbReply<'made'>['making'] & { readonly guest: GuestCreationRecord | undefined }> {
  const { making, guest } = await callHostScriptVerb(session, node, 'made', { args: [vmid], timeoutMs: 30_000 })
  return { ...making, guest: guest[0] }
}

/** Records guests as created, so that no deployment recreates one that has been deleted. */
export async function markGuestsAsCreated(
  session: Session,
  node: string,
  guests: readonly (readonly [vmid: number, name: string])[],
): Promise<void> {
  const input = guests.map(([vmid, name]) => ['seen', String(vmid), name])
  await callHostScriptVerb(session, node, 'seen', { input, timeoutMs: 60_000 })
}

/** Shuts down a guest that this run created, and records that the next run may start it. */
export async function shutDownNewGuest(
  session: Session,
  name: string,
  { node, tool, vmid }: GuestCreationPlan,
): Promise<void> {
  await callHostScriptVerb(session, node, 'stop', { args: [tool, vmid], input: [['name', name]], timeoutMs: 120_000 })
}

/** The volumes that the cluster's guests and their snapshots refer to. */
export async function queryGuestVolumes(
  session: Session,
  node: string,
): Promise<HostScriptVerbReply<'volumes'>['volume']> {
  return (await callHostScriptVerb(session, node, 'volumes', { timeoutMs: 60_000 })).volume
}
