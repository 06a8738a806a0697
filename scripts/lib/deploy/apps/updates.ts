/** Finds the updates among a host's changes, holds those whose data cannot be saved, and gives the others their time. */
import { applicationPartId, type Application } from '../../../../renderers/shared/model/application.ts'
import { holdApplication, isApplicationHeld, noteImageUpdate } from '../../engine/held-applications.ts'
import type { DeployContext, DeployOperation } from '../../engine/operation-kind.ts'
import type { DeploymentRun, RunProgress } from '../../engine/run.ts'
import { describeCopy, noteApplicationData } from '../../engine/update-reports.ts'
import { formatKib, sumKib } from '../../hosts/application-data/description.ts'
import { defineOperation } from '../operation-kinds/define.ts'
import type { ApplicationHost } from './changes.ts'
import { findDataHold, type DataHold, type UpdateFacts } from './data-holds.ts'
import { estimateCopySeconds, findMaxCopySeconds, measureData, type HostMeasurement } from './measure.ts'
import { listMissingImages } from './pulls.ts'
import type { DockerObjects, DockerSurvey } from './survey.ts'

/** A run may plan several times. Its steps ask the host again, so planning walks the data only once. */
const measurements = new WeakMap<RunProgress, Map<string, HostMeasurement>>()

/** `objects` is null if Docker does not answer yet. Returns null if nothing can be measured. */
export async function measureForPlan(
  run: Parameters<typeof measureData>[0] & DeploymentRun,
  apps: ApplicationHost,
  objects: DockerObjects | null,
): Promise<HostMeasurement | null> {
  const candidates = objects === null ? [] : listCandidates(apps, objects)
  if (candidates.length === 0) return null

  const byHost = measurements.getOrInsert(run.progress, new Map())
  const known = byHost.get(apps.host)
  if (known !== undefined && candidates.every(({ name }) => known.applications.has(name))) return known
  const measured = await measureData(run, apps.host, candidates)
  byHost.set(apps.host, measured)
  return measured
}

/** The changed applications that may have run on the host before, in the order of their steps. */
function listCandidates(apps: ApplicationHost, objects: DockerObjects | null): readonly Application[] {
  const known = [...apps.deployed, ...(objects?.removed ?? [])]
  const mayHaveRun = ({ name, project }: Application) =>
    objects === null ||
    known.some((each) => each.name === name || each.project === project) ||
    objects.containers.some((container) => container.project === project)
  const position = (app: Application) => apps.steps.findIndex(({ part }) => part === applicationPartId(app.name))
  return apps.changed.filter(mayHaveRun).toSorted((a, b) => position(a) - position(b))
}

/** `found` is null for a guest that is yet to be created. An application whose image is still to be pulled may yet turn out to be an update. */
export function planUpdates(
  run: DeploymentRun,
  apps: ApplicationHost,
  found: DockerSurvey | null,
  measured: HostMeasurement | null,
): readonly DeployOperation[] {
  const { host } = apps
  const objects = found?.objects ?? null
  const hasDocker = found !== null && (found.programs.hasCompose || found.programs.hasDocker)
  if (!hasDocker && apps.deployed.length === 0) return []

  const accepted: UpdateFacts[] = []
  const operations: DeployOperation[] = []
  for (const application of listCandidates(apps, objects)) {
    if (isApplicationHeld(run, host, application.name)) continue
    const measurement = measured?.applications.get(application.name)
    if (measured === null || measurement === undefined) {
      const unchecked = 'whether the data of an update can be saved'
      operations.push({ ...planMeasurement(apps, application, 0), unchecked })
      continue
    }

    const { data, inner, error } = measurement
    const facts = { ...describeUpdate(apps, application), data, inner, copies: measured.copies, earlier: [...accepted] }
    const hold = error === null ? findDataHold(facts) : holdUnmeasured(facts, error)
    if (hold !== null) holdUpdate(run, facts, hold)
    else if (data.isUpdate || listMissingImages([application], objects!.images).length > 0) {
      if (data.isUpdate) accepted.push(facts)
      operations.push(planMeasurement(apps, application, estimateCopySeconds(measurement)))
    }
  }

  const planned = run.apply ? [] : accepted.map((update) => describeCopy(update, 'planned'))
  noteApplicationData(run.progress, planned, (entry) => entry.host === host && entry.state === 'planned')
  return operations
}

function describeUpdate({ host, wanted }: ApplicationHost, application: Application) {
  return { host, application, neighbors: wanted.filter(({ name }) => name !== application.name) }
}

/** The copy is part of the step, but only the host can tell how long it takes. So this operation has its `seconds`. */
function planMeasurement(apps: ApplicationHost, application: Application, seconds: number): DeployOperation {
  const { name } = application
  return defineOperation('measure-data', `${apps.host} ${name}`, {
    title: `measure the data of ${name}`,
    done: `measured the data of ${name}`,
    when: 'before-step',
    steps: apps.steps.filter(({ part }) => part === applicationPartId(name)).map(({ id }) => id),
    isRoutine: true,
    duration: { seconds },
    run: (context) => measureBeforeStep(context, apps, application),
  })
}

/** Asks again, because the run's images and its earlier copies have used space since the plan. */
async function measureBeforeStep(
  { run }: DeployContext,
  apps: ApplicationHost,
  application: Application,
): ReturnType<DeployOperation['run']> {
  const { host } = apps
  const { name } = application
  if (isApplicationHeld(run, host, name)) return 'nothing-to-do'

  const subject = describeUpdate(apps, application)
  const { applications, copies } = await measureData(run, host, [application])
  const measurement = applications.get(name)
  if (measurement?.error !== null) {
    holdUpdate(run, subject, holdUnmeasured(subject, measurement?.error ?? 'it gave no answer'))
    return 'tolerated-failure'
  }

  const { data, inner } = measurement
  if (!data.isUpdate) return
  const hold = findDataHold({ ...subject, data, inner, copies, earlier: [] })
  if (hold !== null) return holdUpdate(run, subject, hold)

  const kib = sumKib(data.items)
  const activity = kib === 0 ? null : `saving ${formatKib(kib)} of ${name}`
  const update = { host, application, data, maxSeconds: findMaxCopySeconds(measurement), activity }
  run.progress.updates = [...(run.progress.updates ?? []), update]
  noteImageUpdate(run, host, name)
  // The step may use all of its time, and a rollback as much again.
  const step = apps.steps.find(({ part }) => part === applicationPartId(name))!
  await run.keepLease(2 * (update.maxSeconds + 2 * step.maxSeconds))
}

type Subject = Pick<UpdateFacts, 'host' | 'application'>

function holdUnmeasured({ host, application }: Subject, error: string): DataHold {
  return {
    code: 'data-unmeasured',
    what: `${host} cannot tell what the data of ${application.name} is, or how large: ${error}`,
    next: `check that Docker answers on ${host}, and that no mount in ${application.path} hangs; then deploy again`,
  }
}

function holdUpdate(run: DeploymentRun, { host, application: { name } }: Subject, hold: DataHold): void {
  const { saveLine, ...cause } = hold
  holdApplication(run, host, name, { ...cause, where: host, now: `${name} was not stopped, and keeps its old version` })
  if (saveLine === undefined) return

  const { notices = {} } = run.progress
  const snippet = { file: 'services/apps.yaml', position: `under "${name}:"`, lines: [`  ${saveLine}`] }
  const others = (notices.snippets ?? []).filter(({ position }) => position !== snippet.position)
  run.progress.notices = { ...notices, snippets: [...others, snippet] }
}
