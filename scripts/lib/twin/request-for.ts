/** Both sides of a change → what a rehearsal of it is asked to do; images that are missing are made. */
import { resolve } from 'node:path'
import type { BothSides } from '../bundle/revisions/both-sides.ts'
import type { Rendering } from '../bundle/rendering.ts'
import { openGit } from '../bundle/revisions/git.ts'
import { FailureError } from '../failure.ts'
import { jumpHosts } from '../rollout/planner-options.ts'
import { repoRootOf } from '../roots.ts'
import { servicesByHand, withoutServices } from './machines/by-hand.ts'
import { readFault } from './faults/fault.ts'
import { imagesFor } from './machines/image.ts'
import { hostsWithBonds, withPlainPorts } from './machines/plain-ports.ts'
import { onNodeImage } from './node-image/on-node-image.ts'
import type { RehearsalRequest } from './request.ts'
import { wiringOf } from './machines/wiring.ts'

export interface Tool {
  /** How this quorate is started. */
  readonly quorate: readonly string[]
  /** Where images are kept between rehearsals. */
  readonly imageFolder: string
  /** Called before an image with these packages is made. `suite`: "trixie". */
  making(packages: readonly string[], suite: string): void
}

/** Folder and cgroup are still to be named. Throws a FailureError for faults that cannot be (exit 2) and a lab that cannot be wired (exit 4). */
export async function requestFor(
  options: {
    readonly lab: string
    readonly fault: readonly string[]
    readonly eachNode: boolean
    readonly acceptOutage: readonly string[]
    readonly keep: boolean
    readonly nodeImage?: string
  },
  sides: BothSides,
  { quorate, imageFolder: folder, making }: Tool,
): Promise<RehearsalRequest> {
  const { labs, base } = sides
  const absent = servicesByHand([sides.before, sides.after])
  const played = (side: Rendering) => withPlainPorts(withoutServices(side, absent))
  const [before, after] = [played(sides.before), played(sides.after)]
  const wiring = wiringOf(labs)
  const known = new Set([...wiring.nodes, ...wiring.guests].map(({ name }) => name))
  const stranger = Object.keys(before.hosts).find((host) => !known.has(host))
  if (stranger !== undefined) throw unwired(stranger)
  refuseOutsideVoters([before, after])
  const nodes = wiring.nodes.map(({ name }) => name)
  const faults = options.fault.map((text) => readFault(text, nodes))
  if (faults.length > 1 && Object.values(before.hosts).every(({ parts }) => parts.length === 0)) throw cannotGoBack()
  const cache = { folder, making }
  const [machines, git] = await Promise.all([
    options.nodeImage === undefined
      ? imagesFor([before, after], cache).then((images) => ({ wiring, before, after, images }))
      : onNodeImage(options.nodeImage, { wiring, before, after }, cache),
    openGit(repoRootOf(options.lab)),
  ])
  return {
    ...machines,
    absent,
    bonded: hostsWithBonds(sides.after),
    base: base.commit,
    commit: (await git?.head()) ?? null,
    folder: '',
    cgroup: '',
    last: jumpHosts(after),
    faults,
    eachNode: options.eachNode,
    acceptOutage: options.acceptOutage,
    keep: options.keep,
    lab: resolve(options.lab),
    quorate,
  }
}

/** A voter that stands on no host of ours (a quorum device) is not on a twin either, and no group that counts on it would be healthy there. */
function refuseOutsideVoters(sides: readonly Rendering[]): void {
  const groups = sides.flatMap(({ hosts }) => Object.values(hosts).flatMap((bundle) => bundle.groups))
  const voter = groups.flatMap(({ id: group, members }) => members.map(({ id, host }) => ({ group, id, host })))
  const stranger = voter.find(({ host }) => host === '')
  if (stranger === undefined) return
  throw new FailureError(
    {
      code: 'rehearsal-unsupported',
      what: `${stranger.group} needs ${stranger.id}, which is on no host that quorate sets up, so a rehearsal does not have it`,
      where: 'rehearse',
      now: 'no real host was touched, and nothing was built',
      next: 'this lab cannot be rehearsed; "quorate plan" shows the rollout, and each of its steps is still tested and taken back if it fails',
    },
    4,
  )
}

function cannotGoBack(): FailureError {
  return new FailureError(
    {
      code: 'usage',
      what: 'with several faults the hosts go back to the base between them, and this base is empty',
      where: '--fault',
      now: 'nothing was built',
      next: 'name one fault, or a base in which something is deployed',
    },
    2,
  )
}

function unwired(host: string): FailureError {
  return new FailureError(
    {
      code: 'revision-unrenderable',
      what: `"${host}" is only in the base, which another version of quorate rendered: how it is wired is not known`,
      where: 'rehearse',
      now: 'no real host was touched',
      next: 'rehearse from a commit with this version of quorate',
    },
    4,
  )
}
