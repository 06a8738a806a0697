/**
 * Probes a guest from the node that it is on. The command is built here and not stored in manifests, so that one host
 * cannot make another run a command.
 */
import type { GuestEndpoint, Probe, Id } from '../../../../renderers/renderer.ts'
import { asFailure, FailureError, type FailureTraits } from '../../failure.ts'
import { describeProbeFailure, type CommandResult } from '../probe-failure.ts'
import { runBatchedCommands } from '../probe.ts'
import type { Session } from '../session.ts'
import { listRenderedGroups } from '../../bundle/list-groups.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { isProbedGuestGroup } from '../../rollout/groups.ts'

export interface GuestEndpointHealth {
  /** The node that has the guest. Null if the guest was not found. */
  readonly node: string | null
  /** Null if the guest is up. */
  readonly fault: string | null
  readonly traits?: FailureTraits
}

/**
 * Arguments: address, port, protocol, path, status. Every Proxmox VE node has Python. http.client uses no proxy and
 * follows no redirect. The alarm also ends a response that arrives byte by byte.
 */
const connectProgram = `# quorate endpoint probe
import signal, socket, sys
address, port, protocol, path, wanted = sys.argv[1:]
signal.signal(signal.SIGALRM, lambda *_: sys.exit("no response within 5 s"))
try:
    if protocol == "tcp":
        signal.alarm(5)
        socket.create_connection((address, int(port))).close()
        sys.exit()
    import http.client, ssl
    signal.alarm(5)
    if protocol == "https":
        client = http.client.HTTPSConnection(address, int(port), context=ssl._create_unverified_context())
    else:
        client = http.client.HTTPConnection(address, int(port))
    client.request("GET", path)
    status = client.getresponse().status
except Exception as error:
    sys.exit(str(error) or type(error).__name__)
if not (200 <= status < 400 if wanted == "-" else status == int(wanted)):
    sys.exit("HTTP status %d" % status)
`

const notOnThisNodeExit = 75

/**
 * $1 is this node, and $2 the VMID or "-". Proxmox VE keeps a guest's configuration in the folder of its node. If that
 * is another node, the script prints its name.
 */
const runOnGuestNodeScript = `node=$1
[ "$2" = - ] || {
  node=
  for file in "\${QUORATE_ROOT-}"/etc/pve/nodes/*/qemu-server/"$2".conf "\${QUORATE_ROOT-}"/etc/pve/nodes/*/lxc/"$2".conf; do
    [ ! -e "$file" ] || { node=\${file%/*/*}; node=\${node##*/}; }
  done
}
[ "$node" = "$1" ] || { echo "$node"; exit ${notOnThisNodeExit}; }
shift 2
exec python3 -I -c "$@"`

export function buildGuestEndpointProbe(endpoint: GuestEndpoint, node: string): Probe {
  const { address, port, path, tls, status, vmid, bootSeconds } = endpoint
  const protocol = path === undefined ? 'tcp' : tls === true ? 'https' : 'http'
  const target = [address, String(port), protocol, path ?? '-', String(status ?? '-')]
  return {
    title: `${protocol}://${address.includes(':') ? `[${address}]` : address}:${port}${path ?? ''} responds`,
    run: ['sh', '-c', runOnGuestNodeScript, 'sh', node, String(vmid ?? '-'), connectProgram, ...target],
    exit: [0],
    withinSeconds: bootSeconds,
  }
}

/**
 * The guest is up if one of its endpoints responds. It has two while a deployment changes its address or probe. Nodes
 * in `lost` are not contacted.
 */
export async function probeGuestEndpoints(
  session: Session,
  endpoints: readonly [GuestEndpoint, ...GuestEndpoint[]],
  lost: ReadonlySet<string>,
): Promise<GuestEndpointHealth & { readonly wasAsked?: true }> {
  const { nodes, vmid } = endpoints[0]
  const queue = nodes.filter((node) => !lost.has(node))
  const queriedNodes = new Set<string>()
  let health: GuestEndpointHealth = { node: nodes[0] ?? null, fault: 'its node is not available' }
  for (let node = queue.shift(); node !== undefined; node = queue.shift()) {
    if (queriedNodes.has(node)) continue
    queriedNodes.add(node)
    const probes = endpoints.map((endpoint) => buildGuestEndpointProbe(endpoint, node))
    const commands = probes.map(({ run }) => run)
    const results = await runBatchedCommands(node, session, commands).catch(asFailure)
    if (results instanceof FailureError) {
      health = { node, fault: results.failure.what, traits: results.traits }
      continue
    }
    if (results[0]?.exit !== notOnThisNodeExit) {
      const faults = probes.map((probe, index) =>
        describeProbeFailure(probe, results[index] as CommandResult, `the probe from ${node}`),
      )
      return { node, fault: faults.includes(null) ? null : faults.join('; '), wasAsked: true }
    }
    const current = nodes.find((each) => each === results[0]?.stdout.trim())
    if (current === undefined) health = { node: null, fault: `${node} finds no guest ${vmid} on the lab's nodes` }
    else if (lost.has(current) || queriedNodes.has(current))
      return { node: current, fault: `${current} is not available` }
    else queue.unshift(current)
  }
  return health
}

export interface GuestGroupStatus {
  readonly minimum: number
  /** Keyed by guest. */
  readonly members: Readonly<Record<string, GuestEndpointHealth>>
}

/** Probes the groups of services/groups.yaml for `quorate status`. Nodes in `unreachable` are not contacted. */
export async function queryGuestGroupStatus(
  session: Session,
  rendering: LabRendering,
  unreachable: ReadonlySet<string>,
): Promise<Readonly<Record<Id, GuestGroupStatus>>> {
  const groups = listRenderedGroups(rendering).filter(isProbedGuestGroup)
  const all = groups.map(async ({ id, minimum, members }) => {
    const results = members.map(async ({ host, endpoint }) => {
      const { node, fault } = await probeGuestEndpoints(session, [endpoint!], unreachable)
      return [host, { node, fault }] as const
    })
    return [id, { minimum, members: Object.fromEntries(await Promise.all(results)) }] as const
  })
  return Object.fromEntries(await Promise.all(all))
}
