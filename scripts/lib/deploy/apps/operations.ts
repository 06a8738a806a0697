/** Plans what a host needs before its applications change: Docker, and their images. */
import { listDockerPackages } from '../../bundle/docker-packages.ts'
import { holdApplication, isApplicationHeld } from '../../engine/held-applications.ts'
import type { DeployContext, DeployOperation, PlanInput } from '../../engine/operation-kind.ts'
import { reportWarningsOnce } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { uncollectedChecks } from '../../hosts/operations/checks.ts'
import { estimatePackageInstall } from '../../hosts/operations/durations.ts'
import { packagesToInstall } from '../../hosts/state/readiness.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { typicalTime, variableTime } from '../../rollout/typical-times.ts'
import { defineOperation } from '../operation-kinds/define.ts'
import { prepareForWrites } from '../operation-kinds/guest-space.ts'
import { isUnusedGuest } from '../operation-kinds/packages.ts'
import { describeApplicationHost, type ApplicationHost } from './changes.ts'
import {
  chooseDockerPackages,
  dockerSilentError,
  installDockerPackages,
  listOwnDockerPackages,
  startDocker,
} from './installation.ts'
import {
  describeFailedPulls,
  isUnknownImage,
  listMissingImages,
  mayNeedEarlierSteps,
  pullImages,
  type ImagePull,
} from './pulls.ts'
import { refuseApplicationChanges } from './refusals.ts'
import { reportEarlierRollbacks } from './earlier-rollbacks.ts'
import { planRemovalRecords } from './removal-record.ts'
import { surveyDocker, type DockerSurvey } from './survey.ts'
import { measureForPlan, planUpdates } from './updates.ts'

type Input = PlanInput & { readonly state: RolloutState }

export async function planApplications(input: Input, hosts: readonly string[]): Promise<readonly DeployOperation[]> {
  const { run, state, checks } = input
  const surveyed = await mapConcurrently(hosts, async (host) => {
    const apps = describeApplicationHost(state, host)
    const isAsked = apps.wanted.length > 0 && state.facts.get(host)?.isUncreated !== true
    const found = isAsked ? await survey({ run, state }, apps) : null
    await reportEarlierRollbacks(run, state.facts.get(host)!)
    return { apps, found, measured: await measureForPlan(run, apps, found?.objects ?? null) }
  })

  const operations: DeployOperation[] = []
  for (const { apps, found } of surveyed)
    operations.push(...((await checks.attempt(() => planHost(input, apps, found))) ?? []))
  // Operations run kind by kind, and these need Docker and the images.
  for (const { apps, found, measured } of surveyed) operations.push(...planUpdates(run, apps, found, measured))
  return [...operations, ...surveyed.flatMap(({ apps }) => planRemovalRecords(apps))]
}

/** A run that changes no application leaves the daemon alone. */
function survey({ run, state }: Pick<Input, 'run' | 'state'>, apps: ApplicationHost): Promise<DockerSurvey> {
  const isChanged = apps.changed.length + apps.removed.length > 0
  return surveyDocker(run.commands, state.facts.get(apps.host)!, isChanged ? apps.changed : null)
}

/** `found` is null for a guest that is yet to be created, and for a host that keeps no application. */
async function planHost(input: Input, apps: ApplicationHost, found: DockerSurvey | null): Promise<DeployOperation[]> {
  const { run, state, checks } = input
  if (apps.wanted.length === 0 || (found === null && apps.steps.length === 0)) return []

  const packages = predictPackages(input, apps.host, found)
  const objects = found?.objects ?? null
  const isUnready = apps.changed.length > 0 && (objects === null || found?.programs.hasCompose === false)
  const setUp = packages.length > 0 || isUnready ? [planSetUp(apps, packages)] : []

  const pulls = listMissingImages(apps.changed, objects?.images ?? new Map())
  if (objects === null) {
    const unchecked = 'whether the images can be pulled, and the networks, ports and data of the applications'
    const late = defineOperation('pull-images', apps.host, { ...describeLatePulls(apps, pulls), unchecked })
    return apps.changed.length === 0 ? setUp : [...setUp, late]
  }

  await refuseApplicationChanges({ run, state, apps, objects }, checks)
  return pulls.length === 0 ? setUp : [...setUp, ...planPulls(apps, pulls)]
}

/** A guest's image, or the packages of an item, may bring Docker. The run then decides once it has them. */
function predictPackages({ run, state }: Input, host: string, found: DockerSurvey | null): readonly string[] {
  const { target, facts } = state
  const bundle = target.hosts[host]
  const pending = packagesToInstall(facts.get(host)!, target)
  if (found !== null && listOwnDockerPackages(bundle).some((name) => pending.includes(name))) return []
  if (found !== null) return chooseDockerPackages(host, found.programs, target)
  if (target.packages === 'install') return listDockerPackages(bundle?.os)

  const warning = `the deployment stops if ${host} has no Docker with Compose 2 once it is created; "packages: install" in lab.yaml would install it`
  reportWarningsOnce(run, [warning])
  return []
}

/** A download waits for the step that needs it, because earlier steps may give the host its route and its DNS servers. */
function planSetUp(apps: ApplicationHost, predicted: readonly string[]): DeployOperation {
  const { host } = apps
  const steps = apps.steps.map(({ id }) => id)
  const installs = predicted.length > 0
  return defineOperation('docker', host, {
    title: installs ? `install Docker (${predicted.join(', ')})` : 'start Docker',
    done: installs ? 'installed Docker' : 'started Docker',
    notDone: installs ? 'Docker not installed' : 'Docker not started',
    hosts: [host],
    ...(steps.length > 0 ? { when: 'before-step', steps } : { when: 'before-rollout' }),
    ...(installs && { unchecked: 'what apt would change' }),
    duration: installs ? estimatePackageInstall(host) : typicalTime('hostCommands'),
    run: (context) => setUpDocker(context, host),
  })
}

async function setUpDocker(context: DeployContext, host: string): ReturnType<DeployOperation['run']> {
  const { run, state } = context
  const ask = () => surveyDocker(run.commands, state.facts.get(host)!, [])
  let found = await ask()
  const packages = chooseDockerPackages(host, found.programs, state.target)
  if (packages.length === 0 && found.objects !== null) return 'nothing-to-do'

  await prepareForWrites(context, host)
  if (packages.length > 0) {
    await installDockerPackages(run, state.target, host, packages, isUnusedGuest(state, host))
    found = await ask()
    chooseDockerPackages(host, found.programs, state.target)
  }
  if (found.objects === null) {
    const complaint = await startDocker(run, host)
    found = await ask()
    if (found.objects === null) throw dockerSilentError(host, complaint || found.error)
  }
  return { done: packages.length > 0 ? 'installed Docker' : 'started Docker' }
}

/**
 * The first attempt precedes every change, so that nothing is handed over to an application with a wrong tag. A registry that cannot be reached gets a
 * second one after the steps that may help.
 */
function planPulls(apps: ApplicationHost, pulls: readonly ImagePull[]): DeployOperation[] {
  const isRetried = mayNeedEarlierSteps(apps)
  const first = defineOperation('pull-images', apps.host, {
    ...describePulls(apps, pulls),
    when: 'before-rollout',
    unchecked: 'whether the images can be pulled',
    run: (context) => pullMissingImages(context, apps, { isRechecked: false, isRetried }),
  })
  if (!isRetried) return [first]

  const second = defineOperation('retry-pulls', apps.host, {
    ...describeLatePulls(apps, pulls),
    title: 'pull its images, if the first attempt fails',
  })
  return [first, second]
}

/** If Docker did not answer when the run was planned, this is also the first chance to refuse. */
function describeLatePulls(
  apps: ApplicationHost,
  pulls: readonly ImagePull[],
): Omit<DeployOperation, 'kind' | 'subject'> {
  const description = describePulls(apps, pulls)
  return {
    ...description,
    title: `${description.title}, if missing`,
    when: 'before-step',
    steps: apps.steps.filter((step) => !apps.earlier.includes(step)).map(({ id }) => id),
    run: (context) => pullMissingImages(context, apps, { isRechecked: true, isRetried: false }),
  }
}

function describePulls({ host }: ApplicationHost, pulls: readonly ImagePull[]) {
  const images = pulls.map(({ image }) => image)
  const names = images.join(', ') || 'its images'
  const duration = variableTime('image-download', ...images)
  return { title: `pull ${names}`, done: `pulled ${names}`, notDone: 'images not pulled', hosts: [host], duration }
}

/** Holds each application that lacks an image afterwards. The next run pulls again. */
async function pullMissingImages(
  context: DeployContext,
  planned: ApplicationHost,
  { isRechecked, isRetried }: { readonly isRechecked: boolean; readonly isRetried: boolean },
): ReturnType<DeployOperation['run']> {
  const { run } = context
  const { host } = planned
  const apps = { ...planned, changed: planned.changed.filter(({ name }) => !isApplicationHeld(run, host, name)) }
  const { objects, error } = await survey(context, apps)
  if (objects === null) throw dockerSilentError(apps.host, error)
  if (isRechecked) await refuseApplicationChanges({ ...context, apps, objects }, uncollectedChecks)

  const pulls = listMissingImages(apps.changed, objects.images)
  if (pulls.length === 0) return 'nothing-to-do'
  const failures = await pullImages(run, host, pulls)

  for (const { name } of apps.changed) {
    const own = failures.filter(({ pull }) => pull.applications.includes(name))
    if (own.length === 0) continue
    const failure = describeFailedPulls(host, own)
    if (!isRetried || own.some(isUnknownImage)) holdApplication(run, host, name, failure)
    else run.report({ kind: 'installing', host, detail: `${failure.what}; trying again after the earlier steps` })
  }
  const pulled = pulls.filter((pull) => failures.every((failure) => failure.pull !== pull))
  return pulled.length === 0 ? 'tolerated-failure' : { done: describePulls(apps, pulled).done }
}
