/** Sets up the quorum device: plans what is missing, distributes the certificates, and adds it to a running cluster. */
import type { QuorumDevice } from '../../../../renderers/renderer.ts'
import { isSelectedByOnly, type HostSelection } from '../../hosts/host-selection.ts'
import type { LabFacts, HostFacts } from '../../hosts/state/facts.ts'
import { refused, asFailure, failed, FailureError } from '../../failure.ts'
import type { LabRendering, SshRoute } from '../../bundle/rendering.ts'
import { quorumDeviceSshRoute } from '../../bundle/ssh-route.ts'
import {
  exportQdeviceCertificates,
  importQdeviceCertificates,
  createQdeviceCertificateRequest,
  importSignedQdeviceCertificate,
  prepareQnetd,
  controlQdeviceOnNode,
  type QdeviceCertificateRequest,
} from '../../hosts/client/quorum-device.ts'
import { HostRefusedCallError } from '../../hosts/call-errors.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { addTimeoutFactor } from '../../ssh/routes.ts'
import type { SshHostConnector } from '../../ssh/remote.ts'
import { withHosts, type Hosts } from '../../hosts/hosts.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { timeoutFactor } from '../../bundle/timeout-factors.ts'
import { pollUntil } from '../../hosts/poll-until.ts'
import { ifOnlyTooSlow } from '../../ssh/too-slow.ts'

export interface QuorumDeviceSetup {
  readonly device: QuorumDevice
  /** The nodes that need certificates. */
  readonly uncertified: readonly string[]
  /** A node whose certificates can be copied, or null if none has any. */
  readonly source: string | null
  /** Whether quorate has already deployed the cluster without a device. */
  readonly isAddition: boolean
}

interface Run extends Pick<Hosts, 'session' | 'clock' | 'report'> {
  readonly target: LabRendering
  readonly connect: SshHostConnector
  readonly token: string
}

const isCertificate = (path: string) => path.startsWith('/etc/corosync/qdevice/net/nssdb/')

/** Returns null if there is nothing to do, or if the run does not include every node of the cluster. */
export function planQuorumDeviceSetup(facts: LabFacts, request: HostSelection): QuorumDeviceSetup | null {
  const device = request.target.quorumDevice
  if (device === undefined) return null
  const nodes = device.nodes.flatMap((node) => (isSelectedByOnly(request, node) && facts.get(node)) || [])
  if (nodes.length < device.nodes.length) return null
  const groups = nodes.flatMap(({ manifest }) => manifest?.groups.filter(({ id }) => id === device.service) ?? [])
  const withoutDevice = groups.filter(({ members }) => members.every(({ host }) => host !== ''))
  const isAddition = withoutDevice.filter(({ members }) => members.length === nodes.length).length === nodes.length
  const uncertified = nodes.filter(({ missing }) => missing.some(isCertificate)).map(({ host }) => host)
  const source = device.nodes.find((node) => !uncertified.includes(node)) ?? null
  // If nodes join or leave in the same change, the administrator adds the device afterwards.
  if (withoutDevice.length > 0 && !isAddition) return null
  const isNewWithoutTls = device.tls === 'off' && nodes.every(({ manifest }) => !manifest?.services[device.service])
  return uncertified.length > 0 || isAddition || isNewWithoutTls ? { device, uncertified, source, isAddition } : null
}

/** Returns the facts as they will be after the setup, so that missing certificates do not stop the run. */
export function assumeQuorumDeviceSetUp(facts: LabFacts, request: HostSelection): LabFacts {
  if (planQuorumDeviceSetup(facts, request) === null) return facts
  return new Map([...facts].map(([host, fact]) => [host, withCertificates(fact)]))
}

/**
 * If another cluster member has the quorum device's certificates, treats them as present on the new server too, because
 * `replace` copies them there.
 */
export function assumeQdeviceCertificatesCopied(facts: LabFacts, node: string | undefined): LabFacts {
  const fact = facts.get(node ?? '')
  const members = [...facts.values()].filter(({ host, pve }) => host !== node && pve?.cluster != null)
  if (fact === undefined || members.every(({ missing }) => missing.some(isCertificate))) return facts
  return new Map(facts).set(fact.host, withCertificates(fact))
}

function withCertificates(fact: HostFacts): HostFacts {
  return { ...fact, missing: fact.missing.filter((path) => !isCertificate(path)) }
}

/** Returns why quorate cannot run commands as root on the device, or null if it can. Changes nothing. */
export async function testQuorumDeviceLogin(run: Run, { device }: QuorumDeviceSetup): Promise<string | null> {
  const result = await tryOnDevice(run, device, (session) => runBatchedCommands(device.host, session, [['true']]))
  return result instanceof FailureError ? result.failure.what : null
}

/**
 * Starts corosync-qnetd on the quorum device, and gives every node the cluster's certificate. The deployer relays the
 * request and the reply, so the nodes and the device need no SSH access to each other. Throws a FailureError with the
 * commands to run if quorate cannot do the device's part itself.
 */
export async function distributeQdeviceCertificates(run: Run, setup: QuorumDeviceSetup): Promise<void> {
  const { device, uncertified } = setup
  if (device.tls === 'off') return await startQnetdWithoutTls(run, device)
  if (uncertified.length === 0) return
  const source = setup.source ?? (await obtainCertificate(run, device))
  const archive = await exportQdeviceCertificates(run.session, source)
  for (const node of uncertified)
    if (node !== source && archive !== null) await importQdeviceCertificates(run.session, node, archive)
  run.report({ kind: 'waiting', detail: `${device.nodes.join(', ')} have certificates for the quorum device` })
}

/** Returns the node that has the certificate. */
async function obtainCertificate(run: Run, device: QuorumDevice): Promise<string> {
  const node = device.nodes[0]!
  const pending = await createQdeviceCertificateRequest(run.session, node, device.cluster)
  const signed = pending.signed ?? (await callQnetd(run, device, pending))
  if (signed instanceof FailureError) throw setupFailedError(run, device, signed)
  try {
    if (signed !== null) await importSignedQdeviceCertificate(run.session, node, device.cluster, signed)
  } catch (error) {
    const isUnusable = error instanceof HostRefusedCallError && error.reason === 'certificate'
    throw isUnusable ? setupFailedError(run, device, error) : error
  }
  return node
}

/** Without TLS the nodes need nothing from the device, which may already be running. So the run continues. */
async function startQnetdWithoutTls(run: Run, device: QuorumDevice): Promise<void> {
  const result = await callQnetd(run, device, null)
  if (!(result instanceof FailureError)) return
  const command = formatDeviceCommand(quorumDeviceSshRoute(run.target, device), installCommands)
  const detail = `${result.failure.what}; if corosync-qnetd does not run there yet: ${command}`
  run.report({ kind: 'waiting', detail })
}

function callQnetd(run: Run, device: QuorumDevice, request: QdeviceCertificateRequest | null) {
  const { host } = device
  run.report({ kind: 'waiting', detail: `setting up corosync-qnetd on the quorum device ${host}` })
  return tryOnDevice(run, device, (session) => prepareQnetd(session, host, run.target.packages === 'install', request))
}

function tryOnDevice<T>(run: Run, device: QuorumDevice, use: (ssh: Session) => Promise<T>): Promise<T | FailureError> {
  const { target, connect, token, clock } = run
  const routes = { [device.host]: addTimeoutFactor(target, device.host, quorumDeviceSshRoute(target, device)) }
  return withHosts(routes, { connect, token, clock }, ({ session }) => use(session)).catch(asFailure)
}

function setupFailedError({ target }: Run, device: QuorumDevice, cause: FailureError): FailureError {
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
  const what = `the quorum device cannot be set up: ${cause.failure.what}`
  const now = `${nodes[0]} has a certificate request, and no step was started`
  return failed('quorum-device-setup-failed', host, { what, now, next, cause })
}

type Login = Pick<SshRoute, 'addresses' | 'port' | 'user'>

/** See quorum-device.sh. */
const pendingFolder = '/etc/corosync/qdevice/net/pending'

const sshCommand = ({ addresses, port, user }: Login, option = '') =>
  `ssh ${option}${port === 22 ? '' : `-p ${port} `}${user}@${addresses[0]}`
const asRoot = ({ user }: Login, command: string) => (user === 'root' ? command : `sudo ${command}`)

/** "-t" lets sudo ask for a password. */
function formatDeviceCommand(device: Login, commands: readonly string[]): string {
  const script = commands.map((command) => asRoot(device, command)).join(' && ')
  return `${sshCommand(device, device.user === 'root' ? '' : '-t ')} '${script}'`
}

/** --no-upgrade avoids a restart of a daemon that serves other clusters. */
const installCommands = ['apt-get update', 'apt-get install -y --no-upgrade corosync-qnetd']

/**
 * Returns commands for the administrator's workstation. They transfer only public data, and need no SSH access between
 * the node and the device.
 */
function listCertificateSigningCommands(cluster: string, node: Login, device: Login): readonly string[] {
  const request = `qdevice-${cluster}.crq`
  const signed = `qdevice-${cluster}.tar`
  return [
    formatDeviceCommand(device, installCommands),
    `${sshCommand(node)} '${asRoot(node, `cat ${pendingFolder}/${cluster}.crq`)}' | ${sshCommand(device)} 'cat >${request}'`,
    formatDeviceCommand(device, [
      `corosync-qnetd-certutil -s -c ${request} -n ${cluster}`,
      `tar -C /etc/corosync/qnetd/nssdb -cf - qnetd-cacert.crt cluster-${cluster}.crt >${signed}`,
    ]),
    `${sshCommand(device)} 'cat ${signed}' | ${sshCommand(node)} '${asRoot(node, `tee ${pendingFolder}/signed.tar`)} >/dev/null'`,
  ]
}

const quorumStatus = ['corosync-quorumtool', '-s']
const timeoutMs = 60_000

/** Throws a FailureError unless every node is quorate and sees all others. */
export async function refuseIncompleteCluster(run: Run, { nodes }: QuorumDevice): Promise<void> {
  const complete = new RegExp(String.raw`^Nodes:\s+${nodes.length}\s*$[^]*^Quorate:\s+Yes`, 'm')
  const names = (await findMismatches(run, nodes, quorumStatus, complete)).join(', ')
  if (names === '') return
  throw refused('cluster-not-quorate', names, {
    what: `the quorum device can only be added while all nodes are in the cluster, but corosync on ${names} does not see them all`,
    next: 'check "corosync-quorumtool -s" on each node; once all nodes see each other, deploy again',
  })
}

/**
 * Follows the order of "pvecm qdevice setup", and can be repeated after an interruption. If the device does not vote,
 * undoes its own edit and throws a FailureError. The nodes alone keep the majority, so the cluster stays quorate.
 */
export async function addQuorumDeviceToCluster(run: Run, device: QuorumDevice): Promise<void> {
  const { session, report } = run
  const { host, nodes, address } = device
  report({ kind: 'waiting', detail: `adding the quorum device ${host} to the cluster "${device.cluster}"` })
  const hasEdited = await editCorosyncConf(run, device, 'add')
  const reason = await startAndAwaitVote(run, device)
  if (reason === null) return
  if (hasEdited) {
    for (const node of nodes) await controlQdeviceOnNode(session, node, 'stop')
    await editCorosyncConf(run, device, 'remove')
    for (const node of nodes) await controlQdeviceOnNode(session, node, 'record')
  }
  throw failed('quorum-device-setup-failed', host, {
    what: reason,
    now: `${hasEdited ? 'the device was removed from corosync.conf again' : 'the device is in corosync.conf'}; no step was started`,
    next: `check that the nodes reach ${address} on TCP port 5403, and "journalctl -u corosync-qdevice" on a node; then deploy again; ${ifOnlyTooSlow}`,
  })
}

/** pmxcfs distributes the file and reloads corosync. Without it, every node gets the file before the reload. */
async function editCorosyncConf(run: Run, device: QuorumDevice, action: 'add' | 'remove'): Promise<boolean> {
  const { session, target } = run
  const { service, nodes, address, algorithm, tls, votes } = device
  const net = [`algorithm: ${algorithm}`, `host: ${address}`, `tls: ${tls}`].map((line) => `      ${line}`)
  const section = ['  device {', '    model: net', '    net {', ...net, '    }', `    votes: ${votes}`, '  }']
  const first = nodes[0]!
  const parts = target.hosts[first]?.parts.filter((part) => part.service === service) ?? []
  const isShared = parts.some(({ files }) => files.some(({ store }) => store === 'pmxcfs'))
  const writers = isShared ? [first] : nodes
  const before = await mapConcurrently(writers, (node) => controlQdeviceOnNode(session, node, action, section))
  if (!isShared) await controlQdeviceOnNode(session, first, 'reload')
  return before.some(({ isConfigured }) => !isConfigured)
}

/** Returns null once the device votes for every node, and otherwise the reason. */
async function startAndAwaitVote(run: Run, { nodes }: QuorumDevice): Promise<string | null> {
  const loadedKeys = ['corosync-cmapctl', 'nodelist.', 'quorum.']
  const notReloaded = await waitForOutput(run, nodes, loadedKeys, /^quorum\.device\.model /m)
  if (notReloaded.length > 0) return `corosync on ${notReloaded.join(', ')} did not load the quorum device`
  for (const node of nodes) {
    const result = await controlQdeviceOnNode(run.session, node, 'start').catch((error: unknown) => error)
    if (result instanceof Error) return result instanceof FailureError ? result.failure.what : result.message
  }
  const withoutVote = await waitForOutput(run, nodes, quorumStatus, /\sA,V,.*\(local\)/)
  return withoutVote.length === 0 ? null : `the quorum device does not vote for ${withoutVote.join(', ')}`
}

/** Returns the nodes whose output still does not match after the timeout. */
function waitForOutput(run: Run, nodes: readonly string[], argv: string[], pattern: RegExp): Promise<string[]> {
  return pollUntil(run.clock, {
    awaited: 'corosync to use the quorum device',
    poll: () => findMismatches(run, nodes, argv, pattern),
    isDone: (waiting) => waiting.length === 0,
    deadline: run.clock.now() + timeoutMs * timeoutFactor(run.session),
    pauseMs: 2000,
  })
}

async function findMismatches(run: Run, nodes: readonly string[], argv: string[], pattern: RegExp): Promise<string[]> {
  const results = await mapConcurrently(nodes, (node) => runBatchedCommands(node, run.session, [argv]))
  return nodes.filter((_, index) => !pattern.test(results[index]?.[0]?.stdout ?? ''))
}
