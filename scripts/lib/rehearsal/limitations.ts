/** Lists what a rehearsal only simulates and what it leaves out. Pure. */
import type { Group } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { applicationRuntimePartId, parseApplicationPartId } from '../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { isProxmoxNodeBundle } from '../simulator/bundles.ts'
import { listItemIds, type FailingItems } from './failing-items.ts'
import type { RehearsalReport } from './report.ts'
import type { RehearsalRequest } from './request.ts'
import type { RehearsalSamples } from './sampling/host-sampler.ts'
import type { TwinTopology } from './machines/topology.ts'

/** Describes the components that are replaced by test doubles. */
export function listRehearsalTestDoubles({ before, after, realNodes }: RehearsalRequest): readonly string[] {
  const hosts = Object.values({ ...before.hosts, ...after.hosts })
  const parts = hosts.flatMap((bundle) => bundle.parts)
  const doubles: string[] = []
  if (realNodes === undefined) {
    const nodes = hosts.filter(isProxmoxNodeBundle).map(({ host }) => host)
    if (nodes.length > 0) doubles.push(`the cluster file system (/etc/pve) and pvecm on ${nodes.join(', ')}`)
  } else {
    const { image, datasets, files } = realNodes
    doubles.push('the watchdog: HA arms it, but it never resets a node')
    if (image.missing.length > 0) doubles.push(`${image.missing.join(', ')}: not in the node image`)
    if (datasets.length > 0) doubles.push(`ZFS (${datasets.join(', ')})`)
    if (Object.keys(files).length > 0)
      doubles.push('container templates (built from Debian packages), and container storage other than ZFS')
  }
  if (parts.some(({ files }) => files.some(({ path }) => path.startsWith('/etc/sysctl.d/'))))
    doubles.push('sysctl settings other than network settings: they are stored, but have no effect')
  if (parts.some(({ needs }) => Object.hasOwn(needs.packages, 'chrony')))
    doubles.push("the clocks: all hosts use this machine's clock, which is never adjusted")
  return [...doubles, 'all secrets: dummy values are used']
}

/** Describes the applications and the user's items that did not run. */
export function describeOmittedParts(request: RehearsalRequest, failingItems: FailingItems): readonly string[] {
  const { parts = [], hosts = [] } = request.omittedContainers ?? {}
  const applications = parts.flatMap((id) => parseApplicationPartId(id) ?? [])
  const items = parts.filter(isCustomPart)
  const omitted: string[] = []
  if (applications.length > 0)
    omitted.push(
      `Docker on ${hosts.join(', ')}, and the images, containers and probes of ${applications.join(', ')}: rehearsal hosts have no internet, so only files and folders were deployed`,
    )
  if (items.length > 0)
    omitted.push(`the commands and probes of ${items.join(', ')}: they need Docker or an application's port`)

  for (const [id, reason] of Object.entries(failingItems)) {
    const what = isDeployedAsNew(request, id) ? `the base revision's ${id}, so the new one was deployed without it` : id
    omitted.push(`${what}: it cannot be deployed to rehearsal hosts, which have no internet (${reason})`)
  }
  return omitted
}

function isDeployedAsNew({ after, changedParts = [] }: RehearsalRequest, id: string): boolean {
  return changedParts.includes(id) && listItemIds(after, (part) => part.id === id).length > 0
}

/** Returns null if every changed part was rehearsed with its commands. */
export function findUntestedChanges(
  request: RehearsalRequest,
  failingItems: FailingItems,
): NonNullable<RehearsalReport['untestedChanges']> | null {
  const { changedParts = [], omittedContainers } = request
  const isOmitted = (id: string) => Object.hasOwn(failingItems, id) && !isDeployedAsNew(request, id)
  const parts = changedParts.filter((id) => omittedContainers?.parts.includes(id) === true || isOmitted(id))
  if (parts.length === 0) return null

  return { parts, isWholeChange: changedParts.every((id) => parts.includes(id) || id === applicationRuntimePartId) }
}

/**
 * Describes what this rehearsal did not test. `shapingErrors` gives, by node, the reason why the lab's latency and
 * packet loss could not be applied.
 */
export function listWhatRehearsalDidNotTest(
  request: RehearsalRequest,
  groups: readonly Group[],
  { series }: RehearsalSamples,
  startedAt: number,
  isFirstDeployment: boolean,
  shapingErrors: ReadonlyMap<string, string>,
): readonly string[] {
  const { topology, uncreatedVms = [], bonded = [], omittedQuorumDevice: device } = request
  const hosts = Object.values(request.after.hosts)
  const untested: string[] = []
  if (request.realNodes === undefined && hosts.some(({ platform }) => platform === 'proxmox'))
    untested.push('Proxmox VE itself: HA and its watchdog, the web interface, the firewall')
  for (const vm of uncreatedVms)
    untested.push(`creating and changing the VM ${vm}: it runs beside its node instead of under qm`)
  for (const { host, os } of hosts) {
    const system = os === 'ubuntu' ? 'Ubuntu on' : 'the system and services of'
    if (os !== undefined) untested.push(`${system} ${host}: its rehearsal host runs Debian`)
  }
  for (const service of request.omittedServices)
    untested.push(`${service}: its program is not in Debian, so the rehearsal hosts do not have it`)
  if (device !== undefined)
    untested.push(`the quorum device ${device}: the cluster runs without it, and two nodes use two_node`)
  if (request.omitsCeph)
    untested.push('Ceph: the rehearsal hosts do not run it, and use directories in place of rbd and cephfs storage')
  if (request.omitsAcme)
    untested.push(
      'ordering certificates: a rehearsal contacts no authority, so HAProxy serves self-signed placeholders',
    )
  if (bonded.length > 0)
    untested.push(`the bonds on ${bonded.join(', ')}: rehearsal hosts use a single NIC for each bond`)
  if (isFirstDeployment) untested.push('interruptions for users: nothing was running before this rollout')
  const clientNetworks = new Set(topology.testClients.map(({ network }) => network))
  for (const { title, network } of groups.flatMap(({ offers = [] }) => offers))
    if (!clientNetworks.has(network)) untested.push(`${title}: no rehearsal host can test it`)
  for (const { id, samples } of series.filter(({ kind }) => kind === 'offer'))
    if (!samples.some(({ isUp, at }) => isUp && at >= startedAt)) untested.push(`${id}: it never responded`)
  return [...untested, ...linksNotRehearsed(topology, shapingErrors)]
}

/** Describes links whose latency and loss are not specified in the lab or could not be applied here. */
function linksNotRehearsed({ nodes }: TwinTopology, shapingErrors: ReadonlyMap<string, string>): readonly string[] {
  const unspecified: string[] = []
  const unshaped: string[] = []
  for (const { name, nics } of nodes) {
    const links = nics.flatMap(({ linkQuality }) => linkQuality ?? [])
    const figures = links.map(({ latencyMs, lossPercent }) => `${latencyMs} ms and ${lossPercent} % loss`)
    if (links.length === 0) unspecified.push(name)
    if (shapingErrors.has(name)) unshaped.push(`${name} ${figures.join(', ')}`)
  }
  const untested: string[] = []
  if (unspecified.length > 0) {
    const reason = 'the lab does not specify them (add "line:" next to "port:")'
    untested.push(`latency and packet loss on the links of ${unspecified.join(', ')}: ${reason}`)
  }
  if (unshaped.length > 0) {
    const reason = `this machine's kernel cannot simulate them (${unique(shapingErrors.values()).join('; ')})`
    untested.push(`latency and packet loss on the links (${unshaped.join('; ')}; in each direction): ${reason}`)
  }
  return untested
}
