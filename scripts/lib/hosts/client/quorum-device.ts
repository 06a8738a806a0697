/** Sets up a quorum device, on the device itself and on the nodes. */
import { callVerb } from '../protocol/call.ts'
import type { Session } from '../session.ts'

export interface QdeviceCertificateRequest {
  readonly cluster: string
  readonly request: Buffer
}

/** Generates the cluster's key on the node, once. `signed` is the device's reply, if an administrator has delivered it. */
export async function createQdeviceCertificateRequest(
  session: Session,
  node: string,
  cluster: string,
): Promise<QdeviceCertificateRequest & { readonly signed: Buffer | null }> {
  const options = { input: [['cluster', cluster]], timeoutMs: 120_000 }
  const { request, signed } = await callVerb(session, node, 'cluster-request', options)
  return { cluster, request: request.content, signed: signed?.archive ?? null }
}

export async function importSignedQdeviceCertificate(
  session: Session,
  node: string,
  cluster: string,
  signed: Buffer,
): Promise<void> {
  const input = [['signed', cluster, signed.toString('base64')]]
  await callVerb(session, node, 'cluster-accept', { input, timeoutMs: 60_000 })
}

/** Makes sure that corosync-qnetd runs. If there is a request, returns an archive with the CA and the certificate. */
export async function prepareQnetd(
  session: Session,
  device: string,
  mayInstall: boolean,
  wanted: QdeviceCertificateRequest | null,
): Promise<Buffer | null> {
  const { signed } = await callVerb(session, device, 'qnetd', {
    args: [mayInstall ? 'install' : 'keep'],
    input: wanted === null ? [] : [['request', wanted.cluster, wanted.request.toString('base64')]],
    timeoutMs: 840_000,
  })
  return signed?.archive ?? null
}

/** Returns the node's state before the action. `section` has the lines that "add" inserts into corosync.conf. */
export async function controlQdeviceOnNode(
  session: Session,
  node: string,
  action: 'status' | 'add' | 'remove' | 'record' | 'reload' | 'start' | 'stop',
  section: readonly string[] = [],
): Promise<{ readonly isConfigured: boolean; readonly isRunning: boolean }> {
  const options = { input: [[action, ...section]], timeoutMs: 120_000 }
  const { configured, running } = await callVerb(session, node, 'cluster-device', options)
  return { isConfigured: configured !== undefined, isRunning: running !== undefined }
}

/** An archive of the node's certificates for the quorum device, or null if it has none. */
export async function exportQdeviceCertificates(session: Session, node: string): Promise<Buffer | null> {
  const { certificates } = await callVerb(session, node, 'cluster-certificates', { timeoutMs: 30_000 })
  return certificates?.archive ?? null
}

/** A node that has certificates keeps them. */
export async function importQdeviceCertificates(session: Session, node: string, archive: Buffer): Promise<void> {
  const input = [['certificates', archive.toString('base64')]]
  await callVerb(session, node, 'cluster-certify', { input, timeoutMs: 30_000 })
}
