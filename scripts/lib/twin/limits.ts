/** What a rehearsal only plays, and what it leaves out. Pure. */
import type { Group, Line } from '../../../renderers/renderer.ts'
import type { RealNodes } from './node-image/real-node.ts'
import type { RehearsalRequest } from './request.ts'
import { unaskable, type Sampled } from './sampling/sample-addresses-and-groups.ts'
import type { Wiring } from './machines/wiring.ts'

/** What is no more than a stand-in. */
export function standIns({ before, after, realNodes }: RehearsalRequest): readonly string[] {
  const hosts = Object.values({ ...before.hosts, ...after.hosts })
  const proxmox = hosts
    .filter(({ kind, platform }) => kind === 'node' && platform === 'proxmox')
    .map(({ host }) => host)
  const doubles = proxmox.length === 0 ? [] : [`the cluster file system (/etc/pve) and pvecm of ${proxmox.join(', ')}`]
  return [
    ...(realNodes === undefined ? doubles : simulatedOnImage(realNodes)),
    ...(hosts.some(({ parts }) =>
      parts.some(({ files }) => files.some(({ path }) => path.startsWith('/etc/sysctl.d/'))),
    )
      ? ["kernel variables other than the network's: they are kept, and have no effect"]
      : []),
    ...(hosts.some(({ parts }) => parts.some(({ needs }) => Object.hasOwn(needs.packages, 'chrony')))
      ? ['the clocks: they are those of this machine, and nobody sets them']
      : []),
    'every secret: its value is made up',
  ]
}

function simulatedOnImage({ image, datasets, files }: RealNodes): readonly string[] {
  return [
    'the watchdog: HA arms it, and it resets no node',
    ...(image.missing.length === 0 ? [] : [`${image.missing.join(', ')}: not in the node image`]),
    ...(datasets.length === 0 ? [] : [`ZFS (${datasets.join(', ')})`]),
    ...(Object.keys(files).length === 0
      ? []
      : ["containers' templates, which are built from Debian's packages, and their storage if it is not ZFS"]),
  ]
}

/** What nobody can say after this rehearsal. `refused`: by node, why its line is not as slow and lossy as the lab says. */
export function notRehearsed(
  request: RehearsalRequest,
  groups: readonly Group[],
  { series }: Sampled,
  began: number,
  isBare: boolean,
  refused: ReadonlyMap<string, string>,
): readonly string[] {
  const platforms = Object.values(request.after.hosts)
  const silent = series.filter(
    ({ kind, samples }) => kind === 'offer' && !samples.some(({ well, at }) => well && at >= began),
  )
  return [
    ...(request.realNodes === undefined && platforms.some(({ platform }) => platform === 'proxmox')
      ? ['Proxmox VE itself: HA and its watchdog, the web interface, the firewall']
      : []),
    ...(request.uncreatedVms ?? []).map(
      (vm) => `creating and changing the VM ${vm}: it runs beside its node, without qm`,
    ),
    ...request.absent.map(
      (service) => `${service}: its program has to be installed by a person, and the copies do not have it`,
    ),
    ...bondsNotRehearsed(request),
    ...(isBare ? ['what users notice: nothing ran before this rollout'] : []),
    ...unaskable(groups, request.wiring).map(({ title }) => `${title}: no machine in the rehearsal can ask for it`),
    ...silent.map(({ id }) => `${id}: it never answered`),
    ...linesNotRehearsed(request.wiring, refused),
  ]
}

function bondsNotRehearsed({ bonded = [] }: RehearsalRequest): readonly string[] {
  return bonded.length === 0 ? [] : [`the bonds of ${bonded.join(', ')}: each is a single port on the copies`]
}

/** Lines of servers that were faster here than in the lab, or of which the lab says nothing. */
function linesNotRehearsed({ nodes }: Wiring, refused: ReadonlyMap<string, string>): readonly string[] {
  const unknown = nodes.filter(({ cables }) => cables.every(({ line }) => line === null)).map(({ name }) => name)
  const known = nodes.filter(({ name }) => refused.has(name))
  const figures = known.map(
    ({ name, cables }) =>
      `${name} ${cables
        .flatMap(({ line }) => line ?? [])
        .map(lineText)
        .join(', ')}`,
  )
  return [
    ...(unknown.length === 0
      ? []
      : [`delay and loss of the lines of ${unknown.join(', ')}: the lab does not name them ("line:" beside "port:")`]),
    ...(known.length === 0
      ? []
      : [
          `delay and loss of the lines (${figures.join('; ')}; each way): this machine's kernel does not do that (${[...new Set(refused.values())].join('; ')})`,
        ]),
  ]
}

function lineText({ latencyMs, lossPercent }: Line): string {
  return `${latencyMs} ms and ${lossPercent} % lost`
}
