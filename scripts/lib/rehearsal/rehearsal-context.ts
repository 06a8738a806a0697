/**
 * Sets up the environment for a rehearsal: its machines, a value for every secret, and a function that deploys to the
 * machines.
 */
import { mkdir } from 'node:fs/promises'
import type { Group } from '../../../renderers/renderer.ts'
import { listRenderedGroups } from '../bundle/list-groups.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import type { DeployEvent } from '../hosts/event.ts'
import { failed, type FailureError } from '../failure.ts'
import { createFakeSecrets, generateFakeCertificate } from '../secrets/fake-secrets.ts'
import { filterValues } from '../../../renderers/shared/collections.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import { deployWithoutFailingItems, omitFailingItems, type FailingItems } from './failing-items.ts'
import { runProcessOrThrow } from './run-process.ts'
import { startDeployerProcess, type DeployerProcess, type RehearsalDeployOptions } from './deployer-process.ts'
import type { RehearsalRequest, RehearsalProgressListener } from './request.ts'
import { loadCachedBase, saveCachedBase, baseCachePath, discardCachedBase } from './base-cache.ts'
import { createRehearsalEnvironment, type RehearsalEnvironment } from './twin.ts'
import { waitForTwinHealth } from './sampling/group-health.ts'
import type { RenderedLabWithSecrets } from './machines/file-states.ts'

export interface RehearsalContext {
  readonly twin: RehearsalEnvironment
  /** Without the `failingItems`, so these and `groups` may change while the base is deployed. */
  readonly revisions: { readonly before: RehearsalRevision; readonly after: RehearsalRevision }
  readonly nodes: readonly string[]
  readonly guests: readonly string[]
  /** The groups of the new revision, without duplicates and without those whose servers no rehearsal has. */
  readonly groups: readonly Group[]
  readonly failingItems: FailingItems
  setFailingItems(items: FailingItems): void
  /** Starts the deployer. `report` is called for each event. */
  deploy(
    revision: RehearsalRevision,
    options: RehearsalDeployOptions,
    report: (event: DeployEvent) => void,
  ): DeployerProcess
  reportStage(text: string): void
  reportEvent(event: DeployEvent): void
  /** True if the machines start from cached disks that already have the base revision. */
  readonly hasCachedBase: boolean
  /**
   * Rethrows an error from before the rollout. If the machines started from a cached base, that base is assumed to be
   * the cause and is removed.
   */
  failSetup(error: unknown): Promise<never>
  /** Caches the currently deployed base for the next rehearsal. */
  cacheBase(): Promise<void>
}

/** A revision with the secret values that were generated for it. */
export type RehearsalRevision = RenderedLabWithSecrets & { readonly generated: ReadonlyMap<string, string> }

/** The `fullSoaksFrom` value for runs without injected faults. It is higher than any step number. */
export const afterAllSteps = Number.MAX_SAFE_INTEGER

/** How long groups may take to become healthy. */
export const rehearsalHealthTimeoutMs = 120_000

/** Must run in private network, mount and PID namespaces. All machines are still powered off when it returns. */
export async function createRehearsalContext(
  request: RehearsalRequest,
  onProgress: RehearsalProgressListener,
): Promise<RehearsalContext> {
  const { topology, before, after, images, cgroup, realNodes } = request
  await mountRehearsalTmpfsFolders(request.folder)
  const guests = topology.guests.map(({ name }) => name)
  const cachePath = await baseCachePath(request)
  const cached = await loadCachedBase(cachePath)
  // A guest that changes to `os: other` needs SSH access until the base revision is deployed.
  const managedBefore = filterValues(before.hosts, (_, host) => after.hosts[host]?.os === 'other')
  const bundles = { ...before.hosts, ...after.hosts, ...managedBefore }
  const failSetup = async (error: unknown): Promise<never> => {
    throw cached === null ? error : await discardCachedBase(cached.folder, error)
  }
  const machines = { topology, bundles, images, folder: request.folder, cgroup, cached, realNodes }
  const twin = await createRehearsalEnvironment(machines).catch(failSetup)
  const whole = generateRehearsalSecrets(before, after, cached?.metadata.generatedSecrets)
  let failingItems = cached?.metadata.failingItems ?? {}
  let revisions = omitItemsOfRevisions(whole, failingItems)
  let runs = cached?.metadata.runs ?? 0
  return {
    twin,
    get revisions() {
      return revisions
    },
    nodes: topology.nodes.map(({ name }) => name),
    guests,
    get groups() {
      return listRenderedGroups(revisions.after.rendering).filter(({ external }) => external === undefined)
    },
    get failingItems() {
      return failingItems
    },
    setFailingItems(items) {
      failingItems = items
      revisions = omitItemsOfRevisions(whole, items)
    },
    deploy(revision, options, report) {
      const input = {
        ...options,
        target: revision.rendering,
        commit: revision === revisions.after ? request.commit : request.base,
        deployLast: request.deployLast,
        acceptOutage: request.acceptOutage,
        incompleteHosts: request.omittedContainers?.hosts ?? [],
        knownHosts: twin.knownHosts,
        privateKey: twin.privateKey,
        secrets: Object.fromEntries(revision.generated),
        token: `rehearsal${(runs += 1)}`,
      }
      const argv = [...request.quorate, 'rehearse-part', 'deployer', '--lab', request.lab]
      return startDeployerProcess(argv, input, report)
    },
    reportStage: (text) => onProgress({ kind: 'stage', text }),
    reportEvent: (event) => onProgress({ kind: 'event', event }),
    hasCachedBase: cached !== null,
    failSetup,
    async cacheBase() {
      if (cachePath === null) return
      const generatedSecrets = Object.fromEntries(revisions.before.generated)
      const metadata = { generatedSecrets, runs, failingItems }
      await saveCachedBase(cachePath, async (folder) => ({ ...(await twin.copyDisks(folder)), ...metadata }))
    },
  }
}

function omitItemsOfRevisions(
  { before, after }: RehearsalContext['revisions'],
  failing: FailingItems,
): RehearsalContext['revisions'] {
  const rest = omitFailingItems({ before: before.rendering, after: after.rendering }, failing)
  return { before: { ...before, rendering: rest.before }, after: { ...after, rendering: rest.after } }
}

/**
 * Generates throwaway values, except for the secrets that hosts generate themselves. A secret has the same value in both
 * revisions unless its ciphertext changed. `existing` has the values that are already on the machines, by "kind id".
 */
export function generateRehearsalSecrets(
  before: LabRendering,
  after: LabRendering,
  existing: Readonly<Record<string, string>> = {},
): RehearsalContext['revisions'] {
  const withSecrets = (rendering: LabRendering, inherited: ReadonlyMap<string, string>) => {
    const generated = new Map(inherited)
    const secrets = createFakeSecrets(generated)
    for (const [id, { kind, madeOn }] of Object.entries(rendering.secrets)) {
      // LDAP clients and replicas verify the addresses in a certificate.
      if (kind === 'certificate-and-key' && !generated.has(`${kind} ${id}`))
        generated.set(`${kind} ${id}`, generateFakeCertificate(rendering.traffic?.addresses.map(({ ip }) => ip)))
      if (madeOn === undefined) secrets.value(id, kind, kind === 'rsa-key-pair' ? 'private' : 'whole')
    }
    return { rendering, secrets, generated }
  }
  const old = withSecrets(before, new Map(Object.entries(existing)))
  const unchanged = [...old.generated].filter(([key]) => {
    const id = key.slice(key.indexOf(' ') + 1)
    return before.secrets[id]?.fingerprint === after.secrets[id]?.fingerprint
  })
  return { before: old, after: withSecrets(after, new Map(unchanged)) }
}

/**
 * Starts the guests on nodes that booted from a cached base, and waits until all groups are healthy, as after a power
 * failure.
 */
export async function bootCachedBase(context: RehearsalContext): Promise<void> {
  context.reportStage('starting from the cached base of an earlier rehearsal')
  await context.twin.startGuests()
  await assertHealthyBase(context)
}

/**
 * Deploys the base revision to the running nodes and then to the guests, without the user's items that fail, and caches
 * the result. Throws a FailureError if it does not become healthy.
 */
export async function deployRehearsalBaseline(context: RehearsalContext): Promise<void> {
  const { twin, guests, deploy, reportStage, reportEvent } = context
  const { before } = context.revisions
  const options = { previous: before.rendering, adopt: true, fullSoaksFrom: afterAllSteps }
  const deployOrThrow = async (without: readonly string[]) => {
    let hasFailed = false
    const deployOnce = async (rendering: LabRendering) => {
      if (hasFailed) reportStage('deploying the base revision again, to leave out the items that fail')
      const events: DeployEvent[] = []
      const onEvent = (event: DeployEvent) => {
        events.push(event)
        reportEvent(event)
      }
      const outcome = await deploy({ ...before, rendering }, { ...options, without }, onEvent).outcome
      hasFailed ||= outcome?.exit !== 0
      return { outcome, events }
    }

    const { failing, problem } = await deployWithoutFailingItems(before.rendering, context.failingItems, deployOnce)
    if (problem !== null) throw baseFailure('cannot be deployed to the rehearsal hosts', problem)
    context.setFailingItems(failing)
  }
  reportStage('deploying the base revision to freshly installed nodes')
  // Guests can start only after their nodes have bridges for them.
  const deferredGuests = guests.filter((guest) => before.rendering.hosts[guest] !== undefined)
  await deployOrThrow(deferredGuests)
  if (guests.length > 0) {
    reportStage(`starting ${pluralize(guests.length, 'guest')}`)
    await twin.startGuests()
    if (deferredGuests.length > 0) await deployOrThrow([])
  }
  await assertHealthyBase(context)
  await context.cacheBase().catch((error: unknown) => {
    reportStage(`continuing without caching the base: ${error instanceof Error ? error.message : String(error)}`)
  })
  // Check the health again, because the machines were frozen while their disks were copied.
  await assertHealthyBase(context)
}

async function assertHealthyBase(context: RehearsalContext): Promise<void> {
  const problem = await waitForHealthyBase(context)
  if (problem !== null) throw baseFailure('is not healthy on the rehearsal hosts', problem)
}

/** Returns null once the groups of the base revision are healthy, or their failures after the timeout. */
export function waitForHealthyBase({ twin, revisions }: RehearsalContext): Promise<string | null> {
  const groups = listRenderedGroups(revisions.before.rendering)
  return waitForTwinHealth(groups, twin.machine, rehearsalHealthTimeoutMs)
}

function baseFailure(problem: string, reason: string): FailureError {
  const what = `the base revision ${problem}: ${reason}`
  const next = 'rehearse the base revision itself (pass an earlier commit to --base) and fix the errors that it shows'
  return failed('rehearsal-base-failed', 'rehearse', { what, now: 'no real host was touched', next })
}

/**
 * Creates the private mounts that `createRehearsalEnvironment` needs. Their contents are invisible outside the mount
 * namespace and disappear with it. `folder` will hold the machines' files.
 */
export async function mountRehearsalTmpfsFolders(folder: string): Promise<void> {
  // systemd-nspawn propagates mounts through a folder named after the machine. Machines use the lab's host names, so
  // parallel rehearsals would collide there.
  for (const path of ['/run/netns', '/run/systemd/nspawn', folder]) {
    await mkdir(path, { recursive: true })
    await runProcessOrThrow(['mount', '-t', 'tmpfs', 'twin', path])
  }
}
