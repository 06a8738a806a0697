/** Lists what a rehearsal only simulates and what it leaves out. Pure. */
import type { Group, LinkQuality } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import type { NodeImageSetup } from './node-image/image.ts'
import type { RehearsalRequest } from './request.ts'
import { clientServicesWithoutTestClient, type RehearsalSamples } from './sampling/start-sampling.ts'
import type { TwinTopology } from './machines/topology.ts'

/** Describes the components that are replaced by test doubles. */
export function listRehearsalTestDoubles({ before, after, realNodes }: RehearsalRequest): readonly string[] {
  const hosts = Object.values({ ...before.hosts, ...after.hosts })
  const proxmox = hosts
    .filter(({ kind, platform }) => kind === 'node' && platform === 'proxmox')
    .map(({ host }) => host)
  const doubles = proxmox.length === 0 ? [] : [`the cluster file system (/etc/pve) and pvecm on ${proxmox.join(', ')}`]
  return [
    ...(realNodes === undefined ? doubles : simulatedOnImage(realNodes)),
    ...(hosts.some(({ parts }) =>
      parts.some(({ files }) => files.some(({ path }) => path.startsWith('/etc/sysctl.d/'))),
    )
      ? ['sysctl settings other than network settings: they are stored, but have no effect']
      : []),
    ...(hosts.some(({ parts }) => parts.some(({ needs }) => Object.hasOwn(needs.packages, 'chrony')))
      ? ["the clocks: all hosts use this machine's clock, which is never adjusted"]
      : []),
    'all secrets: dummy values are used',
  ]
}

function simulatedOnImage({ image, datasets, files }: NodeImageSetup): readonly string[] {
  return [
    'the watchdog: HA arms it, but it never resets a node',
    ...(image.missing.length === 0 ? [] : [`${image.missing.join(', ')}: not in the node image`]),
    ...(datasets.length === 0 ? [] : [`ZFS (${datasets.join(', ')})`]),
    ...(Object.keys(files).length === 0
      ? []
      : ['container templates (built from Debian packages), and container storage other than ZFS']),
  ]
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
  const platforms = Object.values(request.after.hosts)
  const unanswered = series.filter(
    ({ kind, samples }) => kind === 'offer' && !samples.some(({ isUp, at }) => isUp && at >= startedAt),
  )
  return [
    ...(request.realNodes === undefined && platforms.some(({ platform }) => platform === 'proxmox')
      ? ['Proxmox VE itself: HA and its watchdog, the web interface, the firewall']
      : []),
    ...(request.uncreatedVms ?? []).map(
      (vm) => `creating and changing the VM ${vm}: it runs beside its node instead of under qm`,
    ),
    ...platforms.flatMap(({ host, os }) =>
      os === undefined
        ? []
        : `${os === 'ubuntu' ? 'Ubuntu on' : 'the system and services of'} ${host}: its rehearsal host runs Debian`,
    ),
    ...request.omittedServices.map(
      (service) => `${service}: its program must be installed manually, so the rehearsal hosts do not have it`,
    ),
    ...(request.omittedQuorumDevice === undefined
      ? []
      : [`the quorum device ${request.omittedQuorumDevice}: the cluster runs without it, and two nodes use two_node`]),
    ...(request.omitsCeph === true
      ? ['Ceph: the rehearsal hosts do not run it, and use directories in place of rbd and cephfs storage']
      : []),
    ...(request.omitsAcme === true
      ? ['ordering certificates: a rehearsal contacts no authority, so HAProxy serves self-signed placeholders']
      : []),
    ...bondsNotRehearsed(request),
    ...(isFirstDeployment ? ['interruptions for users: nothing was running before this rollout'] : []),
    ...clientServicesWithoutTestClient(groups, request.topology).map(
      ({ title }) => `${title}: no rehearsal host can test it`,
    ),
    ...unanswered.map(({ id }) => `${id}: it never responded`),
    ...linksNotRehearsed(request.topology, shapingErrors),
  ]
}

function bondsNotRehearsed({ bonded = [] }: RehearsalRequest): readonly string[] {
  return bonded.length === 0
    ? []
    : [`the bonds on ${bonded.join(', ')}: rehearsal hosts use a single NIC for each bond`]
}

/** Describes links whose latency and loss are not specified in the lab or could not be applied here. */
function linksNotRehearsed({ nodes }: TwinTopology, shapingErrors: ReadonlyMap<string, string>): readonly string[] {
  const unspecified = nodes
    .filter(({ nics }) => nics.every(({ linkQuality }) => linkQuality === null))
    .map(({ name }) => name)
  const withoutShaping = nodes.filter(({ name }) => shapingErrors.has(name))
  const figures = withoutShaping.map(
    ({ name, nics }) =>
      `${name} ${nics
        .flatMap(({ linkQuality }) => linkQuality ?? [])
        .map(formatLinkQuality)
        .join(', ')}`,
  )
  return [
    ...(unspecified.length === 0
      ? []
      : [
          `latency and packet loss on the links of ${unspecified.join(', ')}: the lab does not specify them (add "line:" next to "port:")`,
        ]),
    ...(withoutShaping.length === 0
      ? []
      : [
          `latency and packet loss on the links (${figures.join('; ')}; in each direction): this machine's kernel cannot simulate them (${unique(shapingErrors.values()).join('; ')})`,
        ]),
  ]
}

function formatLinkQuality({ latencyMs, lossPercent }: LinkQuality): string {
  return `${latencyMs} ms and ${lossPercent} % loss`
}
