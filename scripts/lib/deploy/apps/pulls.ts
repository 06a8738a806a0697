/** Pulls the images that a host lacks, in a task that outlives the connection. */
import type { Application } from '../../../../renderers/shared/model/application.ts'
import { isCustomPart, layers } from '../../../../renderers/shared/model/part.ts'
import { unique } from '../../../../renderers/shared/collections.ts'
import type { LockedRun } from '../../engine/run.ts'
import { nothingChangedMessage, type Failure } from '../../failure.ts'
import { waitForHostTask } from '../../hosts/command-runner.ts'
import { truncateOutput } from '../../hosts/truncate-output.ts'
import { isResolved, writesTo, type ApplicationHost } from './changes.ts'
import script from './pull.sh'
import { buildScriptCommand, type DockerObjects } from './survey.ts'

export interface ImagePull {
  readonly image: string
  readonly platform: string | undefined
  readonly applications: readonly string[]
}

export interface FailedPull {
  readonly pull: ImagePull
  readonly cause: string
}

const unknownImage = /manifest unknown|manifest for \S+ not found|: not found$|invalid reference|no matching manifest/i

const progressPauseMs = 15_000

export function listMissingImages(apps: readonly Application[], present: DockerObjects['images']): ImagePull[] {
  const uses = apps.flatMap(({ name, services }) => services.map(({ image, platform }) => ({ name, image, platform })))
  const missing = uses.filter(({ image, platform }) => isResolved(image) && !fits(present.get(image), platform))
  return [...Map.groupBy(missing, ({ image }) => image)].map(([image, group]) => ({
    image,
    platform: group.find(({ platform }) => platform !== undefined)?.platform,
    applications: unique(group.map(({ name }) => name)),
  }))
}

const architectureAliases = new Map([
  ['x86_64', 'amd64'],
  ['x86-64', 'amd64'],
  ['aarch64', 'arm64'],
  ['armhf', 'arm'],
  ['i386', '386'],
])

/** Compose would not start a tag that the host has only for another architecture. */
function fits(found: string | undefined, platform: string | undefined): boolean {
  const wanted = platform?.toLowerCase().split('/')[1]
  if (found === undefined || wanted === undefined) return found !== undefined
  return found.split('/')[1] === (architectureAliases.get(wanted) ?? wanted)
}

/** Whether an earlier step may give the host its route, its DNS servers, or the settings and login for a registry. */
export function mayNeedEarlierSteps({ host, earlier }: ApplicationHost): boolean {
  return earlier.some((step) => step.layer !== layers.applications || (isCustomPart(step.part) && writesTo(step, host)))
}

/** Returns the pulls that have failed. */
export async function pullImages(run: LockedRun, host: string, pulls: readonly ImagePull[]): Promise<FailedPull[]> {
  // A killed run may still be pulling.
  await waitForHostTask(run, host, 'none')
  const reportLog = createProgressReporter(run, host, pulls)
  const words = pulls.flatMap(({ image, platform }) => [platform ?? '-', image])
  const { stdout } = await run.commands.run(host, buildScriptCommand(script, words), async (log) => reportLog(log))
  reportLog(stdout)

  const lines = stdout.split('\n')
  const unpulled = [...pulls.entries()].filter(([position]) => !lines.includes(`pulled ${position}`))
  return unpulled.map(([position, pull]) => {
    const prefix = `failed ${position} `
    return { pull, cause: lines.find((line) => line.startsWith(prefix))?.slice(prefix.length) ?? 'the pull was ended' }
  })
}

/** Whether the registry has said that the image does not exist. */
export function isUnknownImage({ cause }: FailedPull): boolean {
  return unknownImage.test(cause)
}

/** The returned function takes the end of the log, as often as it is read. Only numbers from the log are shown. */
function createProgressReporter({ report, clock }: LockedRun, host: string, pulls: readonly ImagePull[]) {
  const reported = new Set<string>()
  const reportedAt = new Map<string, number>()
  const say = (image: string, detail: string) => {
    if (reported.has(detail)) return
    reported.add(detail)
    reportedAt.set(image, clock.now())
    report({ kind: 'installing', host, detail })
  }

  return (log: string): void => {
    const events = [...log.matchAll(/^(pulling|pulled|layers) (\d+)(?: (\d+) (\d+))?\n/gm)]
    for (const [position, { image }] of pulls.entries()) {
      const last = events.findLast((event) => event[2] === String(position))
      if (last === undefined) continue
      const [, kind, , done, total] = last
      say(image, `pulling ${image}`)
      if (kind === 'pulled') say(image, `pulled ${image}`)
      else if (kind === 'layers' && clock.now() - reportedAt.get(image)! >= progressPauseMs)
        say(image, `pulling ${image}: ${done} of ${total} layers downloaded`)
    }
  }
}

export function describeFailedPulls(host: string, failures: readonly FailedPull[]): Failure {
  const problems = failures.map(({ pull, cause }) => {
    const reason = truncateOutput(cause.replace(/^Error response from daemon: /, ''), 400)
    return `${pull.image} for ${pull.applications.join(', ')} cannot be pulled on ${host}: ${reason}`
  })
  const advice = unique(failures.map(({ pull, cause }) => adviseOnPull(host, pull, cause)))
  return {
    code: 'image-pull-failed',
    where: host,
    what: problems.join('; '),
    now: nothingChangedMessage,
    next: `${advice.join('; ')}; then deploy again`,
  }
}

/** Docker exits with 1 for every error, so the cause is read from its message. */
export function adviseOnPull(host: string, { image, applications }: ImagePull, cause: string): string {
  const folders = applications.map((name) => `apps/${name}/`).join(', ')
  const registry = /^(?:[^/]*[.:][^/]*|localhost)(?=\/)/.exec(image)?.[0]
  const login = `run "docker login${registry === undefined ? '' : ` ${registry}`}" as root on ${host}`
  if (/no space left/i.test(cause)) return `give ${host} a larger disk, or run "docker image prune" there`
  if (/toomanyrequests|rate limit/i.test(cause)) return `wait until the registry's limit has passed, or ${login}`
  if (/no match(?:ing manifest| for platform)/i.test(cause))
    return `choose a tag or platform that ${host} can run in ${folders}`
  if (/denied|unauthorized|forbidden|auth(?:entication|orization)|credentials/i.test(cause))
    return `correct the image's name in ${folders}, or, if it is private, ${login}`
  if (unknownImage.test(cause)) return `correct the image's name or tag in ${folders}`
  return `check that "docker pull ${image}" works on ${host}, which needs DNS and a route to the registry`
}
