/**
 * Finds the items of services/custom.yaml that cannot be deployed in the base revision, such as one that downloads
 * something, so that they do not stop the rehearsal of another change.
 */
import { unique } from '../../../renderers/shared/collections.ts'
import { isCustomPart } from '../../../renderers/shared/model/part.ts'
import { canonicalJson } from '../bundle/canonical.ts'
import type { LabRendering, PartManifest } from '../bundle/rendering.ts'
import type { DeployOutcome } from '../engine/outcome.ts'
import type { DeployEvent } from '../hosts/event.ts'
import type { Step } from '../rollout/rollout.ts'
import { mapHostBundles } from '../simulator/bundles.ts'
import { omitBackendProbes } from './omit-containers.ts'

/** Why each item failed, by the ID of its part. */
export type FailingItems = Readonly<Record<string, string>>

/** One deployment. The outcome is null if it ended without a result. */
export interface DeploymentTrial {
  readonly outcome: DeployOutcome | null
  readonly events: readonly DeployEvent[]
}

export interface BaseDeployment {
  readonly failing: FailingItems
  /** Why the base cannot be deployed even without those items. Null if it is deployed. */
  readonly problem: string | null
}

/**
 * A failure rolls back its whole run. After the first one, the rest of the lab is therefore deployed once, and the items
 * in doubt follow one at a time. `known` are left out from the start.
 */
export async function deployWithoutFailingItems(
  base: LabRendering,
  known: FailingItems,
  deploy: (rendering: LabRendering) => Promise<DeploymentTrial>,
): Promise<BaseDeployment> {
  const failing = { ...known }
  const postponed: string[] = []
  const deployRest = async () => {
    const rendering = omitItems(base, [...Object.keys(failing), ...postponed])
    const trial = await deploy(rendering)
    return trial.outcome?.exit === 0 ? null : diagnoseFailure(rendering, trial)
  }

  for (let failure = await deployRest(); failure !== null; failure = await deployRest()) {
    const { reason, suspects, culprits, untried } = failure
    if (suspects.length === 0) return { failing, problem: reason }

    Object.assign(failing, culprits)
    postponed.push(...unique([...suspects, ...untried]).filter((id) => !Object.hasOwn(failing, id)))
  }

  const pulling = listItemIds(base, needsDockerImage)
  let last: FailureDiagnosis | null = null
  for (let id = postponed.shift(); id !== undefined; id = postponed.shift()) {
    const example = Object.keys(failing).find((each) => pulling.includes(each))
    if (example !== undefined && pulling.includes(id)) {
      failing[id] = `it needs a Docker image, like ${example}`
      continue
    }
    last = await deployRest()
    if (last !== null) failing[id] = last.reason
  }

  // A failure may have left its rollback unfinished.
  if (last !== null) last = await deployRest()
  return { failing, problem: last?.reason ?? null }
}

/** A lab may have dozens of these items, and each would wait for its registry. */
function needsDockerImage({ files }: PartManifest): boolean {
  const commands = files
    .flatMap(({ onChange }) => onChange.acts)
    .flatMap((act) => ('run' in act ? act.run.join(' ') : []))
  return commands.some((command) => /^\S*docker(?:-compose)? (?:.* )?(?:up|pull|run)(?: |$)/.test(command))
}

interface FailureDiagnosis {
  readonly reason: string
  /** The items that may have caused it. */
  readonly suspects: readonly string[]
  /** The suspects that need no second try. */
  readonly culprits: FailingItems
  /** The items of the same layer that the run has not reached, in its order. They often fail in the same way. */
  readonly untried: readonly string[]
}

function diagnoseFailure(rendering: LabRendering, { outcome, events }: DeploymentTrial): FailureDiagnosis {
  const reason = explainFailedRun(outcome)
  const { planned, failures } = listStepFailures(events)
  if (failures.length === 0) return { reason, suspects: listBlamedItems(rendering, outcome), culprits: {}, untried: [] }

  const culprits: Record<string, string> = {}
  for (const { steps, why } of failures) {
    const [only, ...others] = steps.length === 1 ? steps : steps.filter((step) => isCommandQuoted(step, why))
    if (only !== undefined && others.length === 0 && isCustomPart(only.part)) culprits[only.part] = why
  }

  const failed = failures.flatMap(({ steps }) => steps).filter(({ part }) => isCustomPart(part))
  const isUntried = ({ id, part, layer }: Step) =>
    isCustomPart(part) &&
    failed.some((step) => step.layer === layer) &&
    outcome?.steps.find((step) => step.id === id)?.outcome === 'not-started'
  const untried = planned.filter(isUntried).map(({ part }) => part)
  return { reason, suspects: unique(failed.map(({ part }) => part)), culprits, untried }
}

function isCommandQuoted({ writes }: Step, why: string): boolean {
  return writes.flatMap(({ acts }) => acts).some((act) => 'run' in act && why.includes(`: ${act.run.join(' ')} `))
}

export function explainFailedRun(outcome: DeployOutcome | null): string {
  return outcome?.failure?.what ?? 'the deployment ended without a result'
}

interface StepFailures {
  readonly planned: readonly Step[]
  /** Steps that were merged fail together. */
  readonly failures: readonly { readonly steps: readonly Step[]; readonly why: string }[]
}

/** A rollback has a plan of its own, whose steps do not count. */
export function listStepFailures(events: readonly DeployEvent[]): StepFailures {
  let planned: readonly Step[] = []
  const failures: StepFailures['failures'][number][] = []
  for (const event of events) {
    if (event.kind === 'planned' && failures.length > 0) break
    if (event.kind === 'planned') planned = event.rollout.waves.flat()
    if (event.kind !== 'failed') continue

    const ids = [event.step, ...(event.mergedSteps ?? [])]
    failures.push({ steps: planned.filter(({ id }) => ids.includes(id)), why: event.why })
  }
  return { planned, failures }
}

/** For a run that was refused, or that failed after its last step: the items whose name or paths the failure has. */
function listBlamedItems(rendering: LabRendering, outcome: DeployOutcome | null): readonly string[] {
  const { what = '', where = '' } = outcome?.failure ?? {}
  const words = new Set(`${what} ${where}`.split(/[\s,;:()"]+/))
  const isBlamed = ({ id, files, needs }: PartManifest) => {
    const paths = [...files, ...(needs.folders ?? [])].map(({ path }) => path)
    return [id, ...paths, ...needs.directories, ...Object.values(needs.packages)].some((word) => words.has(word))
  }
  return listItemIds(rendering, isBlamed)
}

export function listItemIds({ hosts }: LabRendering, test: (part: PartManifest) => boolean): readonly string[] {
  const parts = Object.values(hosts).flatMap((bundle) => bundle.parts)
  return unique(parts.filter((part) => isCustomPart(part.id) && test(part)).map(({ id }) => id))
}

/** Returns the rendering as if the lab did not have these items. */
export function omitItems(rendering: LabRendering, ids: readonly string[]): LabRendering {
  if (ids.length === 0) return rendering

  const isKept = ({ id }: { readonly id: string }) => !ids.includes(id)
  const rest = mapHostBundles(rendering, (bundle) => ({
    ...bundle,
    parts: bundle.parts.filter(isKept),
    groups: bundle.groups.filter(isKept),
  }))
  return omitBackendProbes(rest, listItemHosts(rendering, ids))
}

function listItemHosts({ hosts }: LabRendering, ids: readonly string[]): readonly string[] {
  return Object.values(hosts).flatMap(({ host, parts }) => (parts.some(({ id }) => ids.includes(id)) ? host : []))
}

export type Revisions = Readonly<Record<'before' | 'after', LabRendering>>

/** An item that the change edits stays in the new revision, because the edit may be its repair. */
export function omitFailingItems({ before, after }: Revisions, failing: FailingItems): Revisions {
  const ids = Object.keys(failing)
  const changed = listChangedParts({ before, after })
  const untouched = ids.filter((id) => !changed.includes(id))
  return {
    before: omitItems(before, ids),
    after: omitBackendProbes(omitItems(after, untouched), listItemHosts(before, ids)),
  }
}

/** The sorted IDs of the parts that the change adds, edits or removes on any host. */
export function listChangedParts({ before, after }: Revisions): readonly string[] {
  const describe = ({ hosts }: LabRendering) =>
    new Set(Object.values(hosts).flatMap(({ host, parts }) => parts.map((part) => describePart(host, part))))
  const differences = describe(before).symmetricDifference(describe(after))
  return unique([...differences].map((text) => text.slice(0, text.indexOf(' ')))).toSorted()
}

function describePart(host: string, part: PartManifest): string {
  return `${part.id} ${host} ${canonicalJson(part)}`
}
