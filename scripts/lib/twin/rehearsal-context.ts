/** A twin that is set up for a rehearsal: its machines, values for every secret, and a deployer that can be sent to work on it. */
import { mkdir } from 'node:fs/promises'
import type { Group } from '../../../renderers/renderer.ts'
import { groupsOf } from '../bundle/groups-of.ts'
import type { Rendering } from '../bundle/rendering.ts'
import type { Event } from '../deployment/event.ts'
import { FailureError } from '../failure.ts'
import { command } from './command.ts'
import { startDeployer, type DeployerRun } from './deployer.ts'
import type { RehearsalRequest, Tell } from './request.ts'
import { findBase, keepBase, placeOf, unusable } from './kept-base.ts'
import { secretsFor, type Furnished } from './sides.ts'
import { newTwin, type Twin } from './twin.ts'
import { untilHealthy } from './sampling/group-health.ts'

export interface RehearsalContext {
  readonly twin: Twin
  readonly sides: { readonly before: Furnished; readonly after: Furnished }
  readonly nodes: readonly string[]
  readonly guests: readonly string[]
  /** Those of the new definition, each once. */
  readonly groups: readonly Group[]
  /** Sends the deployer; `report` is called as things happen. */
  deploy(side: Furnished, how: How, report: (event: Event) => void): DeployerRun
  stage(text: string): void
  event(event: Event): void
  /** The machines have the disks of an earlier rehearsal, on which the base is deployed. */
  readonly hasBase: boolean
  /** Throws what went wrong before the rollout; where the machines have a kept base, that is to blame, and is removed. */
  blame(error: unknown): Promise<never>
  /** Keeps the base, which is deployed now, for the next rehearsal. */
  keepBase(): Promise<void>
}

export interface How {
  /** What the hosts were reached by before. */
  readonly former: Rendering
  readonly acceptKey?: readonly string[]
  readonly adopt: boolean
  readonly without: readonly string[]
  /** From this step on every soak is as long as on real hosts. Absent: all are. */
  readonly fullSoaksFrom?: number
}

/** Of a run in which nothing goes wrong on purpose: a later step than there can be. */
export const noFullSoaks = Number.MAX_SAFE_INTEGER

/** Groups get this long to become healthy. Milliseconds. */
export const healthyMs = 120_000

/** Expects namespaces of its own for network, mounts and processes. All machines are off. */
export async function openContext(request: RehearsalRequest, tell: Tell): Promise<RehearsalContext> {
  const { wiring, before, after, images, cgroup, realNodes } = request
  await mountPrivateFolders(request.folder)
  const guests = wiring.guests.map(({ name }) => name)
  const place = await placeOf(request)
  const kept = await findBase(place)
  const bundles = { ...before.hosts, ...after.hosts }
  const blame = async (error: unknown): Promise<never> => {
    throw kept === null ? error : await unusable(kept.folder, error)
  }
  const twin = await newTwin({ wiring, bundles, images, folder: request.folder, cgroup, kept, realNodes }).catch(blame)
  const sides = secretsFor(before, after, kept?.belongings.made)
  let runs = kept?.belongings.runs ?? 0
  return {
    twin,
    sides,
    nodes: wiring.nodes.map(({ name }) => name),
    guests,
    groups: groupsOf(after),
    deploy: (side, how, report) =>
      startDeployer(
        [...request.quorate, 'rehearse-part', 'deployer', '--lab', request.lab],
        {
          ...how,
          target: side.rendering,
          commit: side === sides.after ? request.commit : request.base,
          last: request.last,
          acceptOutage: request.acceptOutage,
          knownHosts: twin.knownHosts,
          privateKey: twin.privateKey,
          secrets: Object.fromEntries(side.made),
          token: `rehearsal${(runs += 1)}`,
        },
        report,
      ),
    stage: (text) => tell({ kind: 'stage', text }),
    event: (event) => tell({ kind: 'event', event }),
    hasBase: kept !== null,
    blame,
    async keepBase() {
      if (place === null) return
      const made = Object.fromEntries(sides.before.made)
      await keepBase(place, async (folder) => ({ ...(await twin.copyDisks(folder)), made, runs }))
    },
  }
}

/** The nodes run, and have had the base since an earlier rehearsal: starts the guests, and waits for all as after a loss of power. */
export async function wakeBase({ twin, sides, stage }: RehearsalContext): Promise<void> {
  stage('starting from the base as an earlier rehearsal deployed it')
  await twin.startGuests()
  const unwell = await untilHealthy(groupsOf(sides.before.rendering), twin.machine, healthyMs)
  if (unwell !== null) throw broken('does not work completely on the copies', unwell)
}

/** Deploys the base on nodes that run, then the guests, and keeps it; throws a FailureError where it does not become healthy. */
export async function deployBase({
  twin,
  sides,
  guests,
  deploy,
  stage,
  event,
  keepBase: keep,
}: RehearsalContext): Promise<void> {
  const { before } = sides
  const how = { former: before.rendering, adopt: true, fullSoaksFrom: noFullSoaks }
  const mustGoWell = async (without: readonly string[]) => {
    const outcome = await deploy(before, { ...how, without }, event).outcome
    if (outcome?.exit === 0) return
    throw broken('cannot be deployed on the copies', outcome?.failure?.what ?? 'the deployment ended without a result')
  }
  stage('deploying the base revision on bare nodes')
  // Guests come to be once their nodes have something for them to hang on.
  const later = guests.filter((guest) => before.rendering.hosts[guest] !== undefined)
  await mustGoWell(later)
  if (guests.length > 0) {
    stage(`starting ${guests.length} ${guests.length === 1 ? 'guest' : 'guests'}`)
    await twin.startGuests()
    if (later.length > 0) await mustGoWell([])
  }
  const mustBeHealthy = async () => {
    const unwell = await untilHealthy(groupsOf(before.rendering), twin.machine, healthyMs)
    if (unwell !== null) throw broken('does not work completely on the copies', unwell)
  }
  await mustBeHealthy()
  await keep().catch((error: unknown) =>
    stage(`goes on; the base is not kept for the next one: ${error instanceof Error ? error.message : String(error)}`),
  )
  // Nobody moved while the disks were copied.
  await mustBeHealthy()
}

function broken(what: string, why: string): FailureError {
  const next = 'rehearse the base itself first (--base with a commit before it), and fix what is wrong there'
  return new FailureError(
    {
      code: 'rehearsal-base-failed',
      what: `the base revision ${what}: ${why}`,
      where: 'twin',
      now: 'no real host was touched',
      next,
    },
    4,
  )
}

/** What `newTwin` expects in the mount namespace of its own. `folder`: for the machines' files. */
export async function mountPrivateFolders(folder: string): Promise<void> {
  await privateFolder('/run/netns')
  // systemd-nspawn passes mounts on to a machine through a folder named after it, and twins' machines have the lab's names.
  await privateFolder('/run/systemd/nspawn')
  await privateFolder(folder)
}

/** Nothing in it is seen outside, and nothing of it is left. */
async function privateFolder(path: string): Promise<void> {
  await mkdir(path, { recursive: true })
  await command(['mount', '-t', 'tmpfs', 'twin', path])
}
