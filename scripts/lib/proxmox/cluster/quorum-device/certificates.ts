/**
 * Starts corosync-qnetd on the quorum device, and gives every node the cluster's certificate. The deployer relays the
 * request and the reply, so the nodes and the device need no SSH access to each other.
 */
import { asFailure, failed, FailureError } from '../../../failure.ts'
import { quorumDeviceSshRoute } from '../../../bundle/quorum-device.ts'
import { exportQdeviceCertificates, importQdeviceCertificates } from '../../../hosts/client/proxmox-cluster.ts'
import {
  createQdeviceCertificateRequest,
  importSignedQdeviceCertificate,
  prepareQnetd,
  type QdeviceCertificateRequest,
} from '../../../hosts/client/quorum-device.ts'
import { HostRefusedCallError } from '../../../hosts/host-refusal.ts'
import { runBatchedHostCommands } from '../../../hosts/probe.ts'
import type { Session } from '../../../hosts/session.ts'
import { formatQnetdInstallCommand, listCertificateSigningCommands } from './manual-commands.ts'
import type { QuorumDeviceSetup } from './plan-setup.ts'
import { addTimeoutFactor } from '../../../ssh/routes.ts'
import type { LabRendering } from '../../../bundle/rendering.ts'
import type { SshHostConnector } from '../../../ssh/remote.ts'
import type { Clock } from '../../../clock.ts'
import type { DeployEventListener } from '../../../hosts/event.ts'
import { withHosts } from '../../../hosts/hosts.ts'

export interface QuorumDeviceContext {
  readonly target: LabRendering
  readonly connect: SshHostConnector
  readonly token: string
  readonly clock: Clock
  readonly report: DeployEventListener
  readonly session: Session
}

/** Returns why quorate cannot run commands as root on the device, or null if it can. Changes nothing. */
export async function testQuorumDeviceLogin(
  run: QuorumDeviceContext,
  setup: QuorumDeviceSetup,
): Promise<string | null> {
  const result = await tryOnDevice(run, setup, (session) =>
    runBatchedHostCommands(setup.device.host, session, [['true']]),
  )
  return result instanceof FailureError ? result.failure.what : null
}

/** Throws a FailureError with the commands to run if quorate cannot do the device's part itself. */
export async function distributeQdeviceCertificates(run: QuorumDeviceContext, setup: QuorumDeviceSetup): Promise<void> {
  const { session, report } = run
  const { device, uncertified } = setup
  if (device.tls === 'off') return await startQnetdWithoutTls(run, setup)
  if (uncertified.length === 0) return
  const source = setup.source ?? (await obtainCertificate(run, setup))
  const archive = await exportQdeviceCertificates(session, source)
  for (const node of uncertified.filter((name) => name !== source))
    if (archive !== null) await importQdeviceCertificates(session, node, archive)
  report({ kind: 'waiting', detail: `${device.nodes.join(', ')} have certificates for the quorum device` })
}

/** Returns the node that has the certificate. */
async function obtainCertificate(run: QuorumDeviceContext, setup: QuorumDeviceSetup): Promise<string> {
  const { cluster, nodes } = setup.device
  const node = nodes[0]!
  const pending = await createQdeviceCertificateRequest(run.session, node, cluster)
  const signed = pending.signed ?? (await callQnetd(run, setup, pending))
  if (signed instanceof FailureError) throw setupFailedError(run, setup, signed)
  try {
    if (signed !== null) await importSignedQdeviceCertificate(run.session, node, cluster, signed)
  } catch (error) {
    const isUnusable = error instanceof HostRefusedCallError && error.reason === 'certificate'
    throw isUnusable ? setupFailedError(run, setup, error) : error
  }
  return node
}

/** Without TLS the nodes need nothing from the device, which may already be running. So the run continues. */
async function startQnetdWithoutTls(run: QuorumDeviceContext, setup: QuorumDeviceSetup): Promise<void> {
  const result = await callQnetd(run, setup, null)
  if (!(result instanceof FailureError)) return
  const command = formatQnetdInstallCommand(quorumDeviceSshRoute(run.target, setup.device))
  run.report({
    kind: 'waiting',
    detail: `${result.failure.what}; if corosync-qnetd does not run there yet: ${command}`,
  })
}

function callQnetd(run: QuorumDeviceContext, setup: QuorumDeviceSetup, request: QdeviceCertificateRequest | null) {
  const { host } = setup.device
  run.report({ kind: 'waiting', detail: `setting up corosync-qnetd on the quorum device ${host}` })
  return tryOnDevice(run, setup, (session) => prepareQnetd(session, host, run.target.packages === 'install', request))
}

async function tryOnDevice<T>(
  { target, connect, token, clock }: QuorumDeviceContext,
  { device }: QuorumDeviceSetup,
  use: (session: Session) => Promise<T>,
): Promise<T | FailureError> {
  const routes = { [device.host]: addTimeoutFactor(target, device.host, quorumDeviceSshRoute(target, device)) }
  return await withHosts(routes, { connect, token, clock }, ({ session }) => use(session)).catch(asFailure)
}

function setupFailedError({ target }: QuorumDeviceContext, { device }: QuorumDeviceSetup, cause: FailureError) {
  const { host, cluster, nodes } = device
  const route = quorumDeviceSshRoute(target, device)
  const commands = listCertificateSigningCommands(cluster, target.hosts[nodes[0]!]!.way, route)
  const isRefusal = cause instanceof HostRefusedCallError && cause.reason !== 'user'
  const remedy = isRefusal
    ? 'fix that'
    : `pin its host key (quorate trust ${host}), and let ${route.user} log in with your SSH key${route.user === 'root' ? '' : ' and run sudo without a password'} (device.ssh in services/corosync.yaml sets the user)`
  const next =
    isRefusal && cause.reason === 'name'
      ? 'set "cluster" in services/corosync.yaml to another name, and deploy again'
      : `${remedy}, and deploy again. Or run these commands on this machine, and then deploy again:\n${commands.join(' &&\n')}`
  return failed('quorum-device-setup-failed', host, {
    what: `the quorum device cannot be set up: ${cause.failure.what}`,
    now: `${nodes[0]} has a certificate request, and no step was started`,
    next,
    cause,
  })
}
