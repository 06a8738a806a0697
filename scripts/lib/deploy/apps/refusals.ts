/** Refuses a change of applications that would fail, or would leave data behind. Changes nothing. */
import type { FailureCode } from '../../failure-codes.ts'
import type { Checks } from '../../hosts/operations/checks.ts'
import {
  applicationError,
  omitCreatedByItems,
  findContainerConflicts,
  findMissingObjects,
  findSharedData,
  findUnchangeableObjects,
  type ApplicationProblem,
} from './conflicts.ts'
import { listPredecessors, refuseLeavingData, warnAboutTakeoverWithoutFiles } from './data-refusal.ts'
import type { Container, SurveyedHost } from './survey.ts'
import { listEarlierItemWrites } from './changes.ts'

export async function refuseApplicationChanges(surveyed: SurveyedHost, checks: Checks): Promise<void> {
  for (const app of surveyed.apps.changed) {
    await checks.attempt(() => refuseLeavingData(surveyed, app))
    await checks.attempt(() => warnAboutTakeoverWithoutFiles(surveyed, app))
  }
  await checks.attempt(() => refuseMissingObjects(surveyed))
  await checks.attempt(() => refuseUnchangeableObjects(surveyed))
  await checks.attempt(() => refuseContainerConflicts(surveyed))
}

function refuseUnchangeableObjects({ apps, objects }: SurveyedHost): void {
  refuseProblems('application-setting-fixed', apps.host, findUnchangeableObjects(apps.host, apps, objects))
}

function refuseMissingObjects({ apps, objects }: SurveyedHost): void {
  const missing = omitCreatedByItems(apps, findMissingObjects(apps.host, apps, objects))
  refuseProblems('application-dependency-missing', apps.host, missing)
}

function refuseContainerConflicts(surveyed: SurveyedHost): void {
  const { apps, objects } = surveyed
  const projects = new Set([...apps.deployed, ...apps.wanted].map(({ project }) => project))
  // An item of the lab may change or stop its own containers first.
  const writes = listEarlierItemWrites(apps).filter(({ acts }) => acts.length > 0)
  const paths = writes.flatMap(({ changes }) => changes.map(({ path }) => path))
  const isForeign = ({ project, composeFiles }: Container) =>
    !projects.has(project) && !composeFiles.some((file) => paths.includes(file))

  const shared = apps.changed.flatMap((app) =>
    listPredecessors(surveyed, app)
      .filter(({ containers }) => containers.some((container) => container.isRunning && isForeign(container)))
      .flatMap((predecessor) => findSharedData(apps.host, app, predecessor)),
  )
  const conflicts = findContainerConflicts(apps.host, apps.changed, objects.containers.filter(isForeign))
  refuseProblems('application-conflict', apps.host, [...shared, ...conflicts])
}

function refuseProblems(code: FailureCode, host: string, problems: readonly ApplicationProblem[]): void {
  if (problems.length > 0) throw applicationError(code, host, problems)
}
