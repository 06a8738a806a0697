/** Builds the rehearsal request for the two revisions of a change, and builds any missing images. */
import { resolve } from 'node:path'
import type { BaseRevisionComparison } from '../bundle/revisions/compare-with-base.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { openGitRepository } from '../bundle/revisions/git.ts'
import { failed } from '../failure.ts'
import { listJumpHosts } from '../rollout/planner-options.ts'
import { findRepoRoot } from '../roots.ts'
import type { Renderer } from '../../../renderers/renderer.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import {
  omitGuestProbesAndDeviceChecks,
  manuallyInstalledServices,
  omitRenderedServices,
  omitCeph,
  usesCeph,
  omitQuorumDevice,
  hostsWithNetworkBonds,
  simplifyInterfaces,
  substituteGuestSources,
  omitWhatNeedsOtherSystems,
} from './adapt-rendering.ts'
import { parseFaultOption } from './fault.ts'
import { listChangedParts, listItemIds, omitFailingItems, type FailingItems, type Revisions } from './failing-items.ts'
import { ensureHostImages, UnavailablePackagesError } from './machines/image.ts'
import { listHostApplications, listPartsWithoutContainers, omitContainers } from './omit-containers.ts'
import { usePveNodeImageInRehearsal } from './node-image/adapt-rehearsal.ts'
import type { RehearsalRequest } from './request.ts'
import { buildRehearsalNetworkTopology } from './machines/topology.ts'

export interface RehearsalCommandAndImageCache {
  /** The command line that starts this quorate. */
  readonly quorate: readonly string[]
  /** The folder where images are cached between rehearsals. */
  readonly imageFolder: string
  /** Called before an image with these packages is built. `suite` is a release name such as "trixie". */
  onImageBuild(packages: readonly string[], suite: string): void
}

/**
 * The caller must still set `folder` and `cgroup`. Throws a FailureError if a fault is invalid (exit 2) or the lab's
 * network cannot be reproduced (exit 4).
 */
export async function buildRehearsalRequest(
  options: {
    readonly lab: string
    readonly fault: readonly string[]
    readonly eachNode: boolean
    readonly acceptOutage: readonly string[]
    readonly keep: boolean
    readonly nodeImage?: string
  },
  revisions: BaseRevisionComparison,
  { quorate, imageFolder: folder, onImageBuild }: RehearsalCommandAndImageCache,
): Promise<RehearsalRequest> {
  const { labs, base } = revisions
  const omittedServices = manuallyInstalledServices([revisions.before, revisions.after])
  const applications = listHostApplications([revisions.before, revisions.after])
  const before = omitContainers(adaptForTwin(revisions.before, revisions.renderers, omittedServices), applications)
  const after = omitContainers(adaptForTwin(revisions.after, revisions.renderers, omittedServices), applications)
  const topology = buildRehearsalNetworkTopology(labs)
  const wiredHosts = new Set([...topology.nodes, ...topology.guests].map(({ name }) => name))
  const unwiredHost = Object.keys(before.hosts).find((host) => !wiredHosts.has(host))
  if (unwiredHost !== undefined)
    throw failed('revision-unrenderable', 'rehearse', {
      what: `the network setup of "${unwiredHost}" is unknown, because the host exists only in the base revision, which another version of quorate rendered`,
      now: 'no real host was touched',
      next: 'choose a base revision that uses this version of quorate',
    })
  rejectExternalVoters([before, after])
  const nodes = topology.nodes.map(({ name }) => name)
  const faults = options.fault.map((text) => parseFaultOption(text, nodes))
  if (faults.length > 1 && Object.values(before.hosts).every(({ parts }) => parts.length === 0))
    throw failed('usage', '--fault', {
      what: 'several faults need a base revision to redeploy between them, but the base revision is empty',
      now: 'nothing was built',
      next: 'specify only one fault, or a base revision that deploys something',
      exit: 2,
    })
  const device = revisions.after.quorumDevice ?? revisions.before.quorumDevice
  const cache = { folder, onBuild: onImageBuild }
  const prepareMachines = async (sides: Revisions) =>
    options.nodeImage === undefined
      ? { topology, ...sides, images: await ensureHostImages([sides.before, sides.after], cache) }
      : await usePveNodeImageInRehearsal(options.nodeImage, { topology, ...sides }, cache)
  const [machines, git] = await Promise.all([
    prepareWithoutUninstallableItems({ before, after }, prepareMachines),
    openGitRepository(findRepoRoot(options.lab)),
  ])
  return {
    ...machines,
    before: omitGuestBridges(machines.before),
    after: omitGuestBridges(machines.after),
    omittedServices,
    changedParts: listChangedParts(revisions),
    ...(applications.length > 0 && {
      omittedContainers: {
        hosts: unique(applications.map(({ host }) => host)).toSorted(),
        parts: listPartsWithoutContainers([revisions.before, revisions.after], applications),
      },
    }),
    ...(device !== undefined && { omittedQuorumDevice: device.host }),
    ...([revisions.before, revisions.after].some(usesCeph) && { omitsCeph: true }),
    ...(Object.values(revisions.after.hosts).some(({ services }) => 'acme' in services) && { omitsAcme: true }),
    bonded: hostsWithNetworkBonds(revisions.after),
    base: base.commit,
    commit: (await git?.head()) ?? null,
    folder: '',
    cgroup: '',
    deployLast: listJumpHosts(after),
    faults,
    eachNode: options.eachNode,
    acceptOutage: options.acceptOutage,
    keep: options.keep,
    lab: resolve(options.lab),
    quorate,
  }
}

/** Retries without the base revision's items whose packages come from the user's own source. */
export async function prepareWithoutUninstallableItems<Machines>(
  sides: Revisions,
  prepare: (sides: Revisions) => Promise<Machines>,
  uninstallableItems: FailingItems = {},
): Promise<Machines & Pick<RehearsalRequest, 'uninstallableItems'>> {
  const rest = omitFailingItems(sides, uninstallableItems)
  try {
    return { ...(await prepare(rest)), uninstallableItems }
  } catch (error) {
    if (!(error instanceof UnavailablePackagesError)) throw error

    const found: Record<string, string> = {}
    for (const name of error.packages)
      for (const id of listItemIds(rest.before, ({ needs }) => Object.hasOwn(needs.packages, name)))
        found[id] = `Debian has no package ${name}`
    if (Object.keys(found).length === 0) throw error
    return await prepareWithoutUninstallableItems(sides, prepare, { ...uninstallableItems, ...found })
  }
}

function adaptForTwin(real: LabRendering, renderers: readonly Renderer[], omitted: readonly string[]): LabRendering {
  let rendering = omitCeph(real, renderers)
  rendering = omitGuestProbesAndDeviceChecks(rendering)
  rendering = substituteGuestSources(rendering)
  rendering = omitWhatNeedsOtherSystems(rendering)
  rendering = omitQuorumDevice(rendering, renderers)
  // Without its client, no rehearsal host can contact a certificate authority.
  rendering = omitRenderedServices(rendering, [...omitted, 'acme'])
  return simplifyInterfaces(rendering)
}

/**
 * Rejects groups that need a voter outside the lab, such as a quorum device that another version of quorate rendered.
 * A rehearsal has no such voters, so the group would never become healthy.
 */
function rejectExternalVoters(revisions: readonly LabRendering[]): void {
  const groups = revisions.flatMap(({ hosts }) => Object.values(hosts).flatMap((bundle) => bundle.groups))
  const voters = groups.flatMap(({ id: group, members }) => members.map(({ id, host }) => ({ group, id, host })))
  const external = voters.find(({ host }) => host === '')
  if (external === undefined) return
  throw failed('rehearsal-unsupported', 'rehearse', {
    what: `${external.group} needs ${external.id}, which a rehearsal cannot provide because it is not on a host that quorate manages`,
    now: 'no real host was touched, and nothing was built',
    next: 'this lab cannot be rehearsed; "quorate plan" shows the rollout, and a deployment still checks each step and rolls it back if it fails',
  })
}

/** A rehearsal connects such guests to bridges of its own. See `TwinGuestNic.routedFrom`. */
function omitGuestBridges({ guestBridges: _bridges, ...rendering }: LabRendering): LabRendering {
  return rendering
}
