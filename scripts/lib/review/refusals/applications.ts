/** Predicts which changes to the networks and volumes of applications a deployment refuses. Pure. */
import { listApplications } from '../../bundle/item-projects.ts'
import { compareApplications, type ApplicationHost } from '../../deploy/apps/changes.ts'
import {
  applicationError,
  findUnchangeableObjects,
  findVanishingNetworks,
  listVolumes,
  omitCreatedByItems,
  type ApplicationProblem,
} from '../../deploy/apps/conflicts.ts'
import { collectWrittenHosts } from '../../deploy/step-writes.ts'
import type { FailureCode } from '../../failure-codes.ts'
import type { PlannedChange, Prediction } from './prediction.ts'

export function predictApplicationRefusals({ before, after, rollout }: PlannedChange): readonly Prediction[] {
  return [...collectWrittenHosts(rollout.waves.flat())].flatMap((host) => {
    const deployed = listApplications(before.hosts[host])
    if (deployed.length === 0) return []
    return predictOnHost(compareApplications(rollout, host, deployed, listApplications(after.hosts[host])))
  })
}

/** Docker has what the old applications define. */
function predictOnHost(apps: ApplicationHost): readonly Prediction[] {
  const { host, deployed, changed, steps } = apps
  if (steps.length === 0) return []

  const objects = {
    networks: new Map(deployed.flatMap(({ networks, project }) => networks.map((name) => [name, project]))),
    volumes: deployed.flatMap((app) => listVolumes(app, 'volume').map((name) => ({ name }))),
  }
  const replaces = ['application-removed']
  const predict = (code: FailureCode, subject: string, problems: readonly ApplicationProblem[]): Prediction[] =>
    problems.length === 0
      ? []
      : [{ error: applicationError(code, host, problems), verb: 'change', subject, noun: 'application', replaces }]

  return [
    ...deployed.flatMap((app) => {
      const vanishing = findVanishingNetworks(host, { ...apps, deployed: [app] }, objects)
      return predict('application-dependency-missing', app.name, omitCreatedByItems(apps, vanishing))
    }),
    ...changed.flatMap((app) =>
      predict(
        'application-setting-fixed',
        app.name,
        findUnchangeableObjects(host, { ...apps, changed: [app] }, objects),
      ),
    ),
  ]
}
