/** What a Ceph cluster reports about itself, parsed from the JSON output of `ceph`. Pure. */
import { unique, isRecord } from '../../../../renderers/shared/collections.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'

export interface CephReport {
  /** The host that answered. */
  readonly queriedNode: string
  /** A monitor is up if it is in the quorum. */
  readonly monitors: readonly CephDaemon[]
  readonly osds: readonly CephOsd[]
  /** Ceph lists only the managers and metadata servers that are running. */
  readonly managers: readonly CephDaemon[]
  readonly metadataServers: readonly CephDaemon[]
  /** The flags of the whole cluster, such as "noout". */
  readonly flags: readonly string[]
  /** The flags that are set on CRUSH buckets or device classes. */
  readonly groupFlags: readonly string[]
  readonly pools: readonly { readonly name: string; readonly size: number; readonly minSize: number }[]
  /** For example "HEALTH_WARN". Only for display, because decisions are based on `checks`. */
  readonly status: string
  readonly checks: readonly CephHealthCheck[]
  /** The config keys of a bulk restart by Proxmox VE that is running or paused. */
  readonly bulkRestartKeys: readonly string[]
}

export interface CephDaemon {
  /** Without the type: "pve1" for mon.pve1, and "3" for osd.3. */
  readonly id: string
  /** Null for a daemon outside the lab. */
  readonly node: string | null
  readonly isUp: boolean
  /** Where the daemon listens in the public network. */
  readonly endpoints: readonly CephEndpoint[]
}

export interface CephOsd extends CephDaemon {
  readonly isIn: boolean
  /** The flags of this OSD: "noout", "noin", "noup" and "nodown". */
  readonly flags: readonly string[]
  readonly clusterEndpoints: readonly CephEndpoint[]
}

export interface CephEndpoint {
  readonly ip: string
  readonly port: number
}

export interface CephHealthCheck {
  readonly name: string
  readonly severity: string
  readonly isMuted: boolean
  readonly message: string
}

/** The lab's nodes. A node that was not inspected has only its name. */
export interface CephCandidate extends Pick<HostFacts, 'host' | 'ceph'> {
  /** services/ceph.yaml lists the node, so its configuration is not a leftover. */
  readonly isListed?: boolean
}

export const cephReportCommands = {
  quorum: ['quorum_status'],
  health: ['health'],
  osds: ['osd', 'dump'],
  tree: ['osd', 'tree'],
  managers: ['mgr', 'dump'],
  fileSystems: ['fs', 'dump'],
  keys: ['config-key', 'ls'],
} as const

export type CephReportPart = keyof typeof cephReportCommands

export class UnexpectedCephOutputError extends Error {
  readonly part: CephReportPart

  constructor(part: CephReportPart) {
    super(`unexpected output of "ceph ${cephReportCommands[part].join(' ')}"`)
    this.part = part
  }
}

/** Throws an UnexpectedCephOutputError if an output lacks anything that a decision depends on. */
export function parseCephReport(
  queriedNode: string,
  nodes: readonly CephCandidate[],
  output: (part: CephReportPart) => string,
): CephReport {
  const parse = <T>(part: CephReportPart, read: (json: unknown) => T): T => {
    try {
      return read(JSON.parse(output(part)))
    } catch (error) {
      if (error instanceof SyntaxError) throw new UnexpectedCephOutputError(part)
      throw error
    }
  }
  const daemon: DaemonFactory = (type, name, address) => {
    const id = text(name)
    return { id, node: findCephDaemonNode(nodes, `${type}.${id}`, id), isUp: true, endpoints: endpoints(address) }
  }
  const crushHosts = parse('tree', readCrushHosts)
  const osdNode = (id: string) => findCephDaemonNode(nodes, `osd.${id}`, crushHosts.get(id) ?? '')
  return {
    queriedNode,
    monitors: parse('quorum', (json) => readMonitors(json, daemon)),
    ...parse('osds', (json) => readOsdMap(json, osdNode)),
    managers: parse('managers', (json) => readManagers(json, daemon)),
    metadataServers: parse('fileSystems', (json) => readMetadataServers(json, daemon)),
    ...parse('health', readHealth),
    bulkRestartKeys: parse('keys', texts).filter((key) => /^pve\/ceph-bulk-restart\/(lock|node)\//.test(key)),
  }
}

/**
 * Returns the node that runs `daemon` ("osd.3"), or null if it runs outside the lab. `name` is the daemon's own name or
 * its CRUSH host, which is usually a short host name or an FQDN, but may be anything.
 */
function findCephDaemonNode(nodes: readonly CephCandidate[], daemon: string, name: string): string | null {
  const [shortName] = name.toLowerCase().split('.')
  const node =
    nodes.find(({ host }) => host.toLowerCase() === shortName) ??
    nodes.find(({ ceph }) => ceph?.daemons.includes(daemon) === true)
  return node?.host ?? null
}

/** The nodes that run at least one daemon, sorted. */
export function listCephMemberNodes({ monitors, osds, managers, metadataServers }: CephReport): readonly string[] {
  return listCephDaemonNodes([...monitors, ...osds, ...managers, ...metadataServers])
}

export function listCephDaemonNodes(daemons: readonly CephDaemon[]): readonly string[] {
  return unique(daemons.flatMap(({ node }) => node ?? [])).toSorted()
}

export function selectCephDaemonsOnNodes<Daemon extends CephDaemon>(
  daemons: readonly Daemon[],
  nodes: readonly string[],
): readonly Daemon[] {
  return daemons.filter(({ node }) => node !== null && nodes.includes(node))
}

type DaemonFactory = (type: string, name: unknown, address: unknown) => CephDaemon

function readMonitors(json: unknown, daemon: DaemonFactory): readonly CephDaemon[] {
  const { quorum_names: quorum, monmap } = object(json)
  const monitors = objects(object(monmap).mons)
  if (monitors.length === 0) throw new SyntaxError('no monitors')
  return monitors.map(({ name, public_addrs: addresses, addr }) => ({
    ...daemon('mon', name, addresses ?? addr),
    isUp: list(quorum).includes(name),
  }))
}

function readCrushHosts(json: unknown): ReadonlyMap<string, string> {
  const hosts = objects(object(json).nodes).filter(({ type }) => type === 'host')
  return new Map(hosts.flatMap(({ name, children = [] }) => list(children).map((id) => [String(id), text(name)])))
}

type OsdMap = Pick<CephReport, 'osds' | 'flags' | 'groupFlags' | 'pools'>

function readOsdMap(json: unknown, osdNode: (id: string) => string | null): OsdMap {
  const map = object(json)
  const { flags = '', pools = [], crush_node_flags: buckets = {}, device_class_flags: classes = {} } = map
  return {
    osds: objects(map.osds).map((osd) => ({
      id: String(number(osd.osd)),
      node: osdNode(String(number(osd.osd))),
      isUp: number(osd.up) === 1,
      isIn: osd.in !== 0,
      flags: texts(osd.state ?? []).filter((state) => state.startsWith('no')),
      endpoints: endpoints(osd.public_addrs ?? osd.public_addr),
      clusterEndpoints: endpoints(osd.cluster_addrs ?? osd.cluster_addr),
    })),
    flags: text(flags).match(/[^,]+/g) ?? [],
    groupFlags: [buckets, classes].flatMap((group) => Object.values(object(group)).flatMap(texts)),
    pools: objects(pools).map((pool) => {
      return { name: text(pool.pool_name), size: number(pool.size), minSize: number(pool.min_size) }
    }),
  }
}

function readManagers(json: unknown, daemon: DaemonFactory): readonly CephDaemon[] {
  const { available, active_name: active, active_addrs: addresses, standbys } = object(json)
  const others = objects(standbys).map(({ name }) => daemon('mgr', name, undefined))
  return text(active) === '' ? others : [{ ...daemon('mgr', active, addresses), isUp: available === true }, ...others]
}

function readMetadataServers(json: unknown, daemon: DaemonFactory): readonly CephDaemon[] {
  const { standbys, filesystems } = object(json)
  const ranked = objects(filesystems).flatMap(({ mdsmap }) => Object.values(object(object(mdsmap).info)))
  const all = objects([...ranked, ...list(standbys)])
  return all.map((mds) => ({ ...daemon('mds', mds.name, mds.addrs ?? mds.addr), isUp: mds.laggy_since === undefined }))
}

function readHealth(json: unknown): Pick<CephReport, 'status' | 'checks'> {
  const health = object(json)
  const status = text(health.status)
  const checks = Object.entries(object(health.checks)).map(([name, check]) => {
    const { severity, muted, summary } = object(check)
    return { name, severity: text(severity), isMuted: muted === true, message: text(object(summary).message) }
  })
  if (status !== 'HEALTH_OK' && checks.length === 0) throw new SyntaxError('a bad status without a check')
  return { status, checks }
}

/** Accepts an address vector, or one address such as "10.0.0.1:6789/0" or "[fd00::1]:6800/12". */
function endpoints(value: unknown): readonly CephEndpoint[] {
  if (value === undefined) return []
  const addresses = typeof value === 'string' ? [value] : list(object(value).addrvec).map((each) => object(each).addr)
  return addresses.flatMap((address) => {
    const [, ip, port] = /^(?:v[12]:)?\[?([\da-f.:]+?)\]?:([1-9]\d*)(?:\/\d+)?$/i.exec(text(address)) ?? []
    return ip === undefined ? [] : [{ ip, port: Number(port) }]
  })
}

function object(value: unknown): Readonly<Record<string, unknown>> {
  if (!isRecord(value)) throw new SyntaxError('not an object')
  return value
}

function list(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new SyntaxError('not a list')
  return value
}

function text(value: unknown): string {
  if (typeof value !== 'string') throw new SyntaxError('not a string')
  return value
}

function number(value: unknown): number {
  if (typeof value !== 'number') throw new SyntaxError('not a number')
  return value
}

const objects = (value: unknown) => list(value).map(object)
const texts = (value: unknown) => list(value).map(text)
