/** The tasks that the benchmark times. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { measureSeconds, summarizeTimings } from '../../../scripts/lib/bench/timing.ts'
import { pluralize } from '../../../renderers/shared/words.ts'
import type { Files } from '../../workflows/act/harness/github-lab.ts'
import { assertSucceeded, readReview } from '../../workflows/act/harness/lab-suite.ts'
import type { DailyLab } from './deployed-lab.ts'
import { addContainer, updateApplication, type LabSize } from './lab.ts'

export interface Row {
  readonly title: string
  readonly size: LabSize
  readonly needsHosts: boolean
  /** Returns the figures as text. Throws if the task fails. */
  readonly measure: (lab: DailyLab) => Promise<string>
}

const small = { guests: 10, managed: 10, applications: 1 }
const manyApplications = { ...small, applications: 40 }
const manyGuests = { ...small, guests: 300, managed: 300 }
/** 300 simulated hosts would keep the machine busy, and the figure would be theirs. */
const manyGuestsFewHosts = { ...manyGuests, managed: 30 }

const previewRuns = 5

export const rows: readonly Row[] = [
  ...[small, manyGuests].flatMap((size): Row[] => {
    const row = (task: string, measure: Row['measure']) => ({
      title: `${task}, ${size.guests} guests`,
      size,
      needsHosts: false,
      measure,
    })
    const change = addContainer(size.guests)
    return [
      row('cli plan', (lab) => timePreview(lab, change, ['plan'])),
      row('cli comment', (lab) => timePreview(lab, change, ['comment', '--dry-run'])),
      row('act review', (lab) => timeReview(lab, change)),
    ]
  }),

  ...[small, manyGuestsFewHosts].flatMap((size): Row[] => {
    const guests = `${size.guests} guests${size.managed < size.guests ? `, ${size.managed} with SSH` : ''}`
    const row = (task: string, measure: Row['measure']) => ({
      title: `${task}, ${guests}`,
      size,
      needsHosts: true,
      measure,
    })
    return [
      row('cli container', (lab) => timeDeployCommand(lab, addContainer(size.guests))),
      row('act container', (lab) => timeDeployWorkflow(lab, addContainer(size.guests + 1))),
    ]
  }),

  ...[small, manyApplications].flatMap((size): Row[] => {
    const row = (task: string, measure: Row['measure']) => ({
      title: `${task}, ${pluralize(size.applications, 'application')}`,
      size,
      needsHosts: true,
      measure,
    })
    return [
      row('cli update', (lab) => timeDeployCommand(lab, updateApplication(1))),
      row('act update', (lab) => timeDeployWorkflow(lab, updateApplication(2))),
    ]
  }),
]

/** `files` must be new. The first run is not counted, because it fills Node.js's compile cache. */
async function timePreview({ github, quorate }: DailyLab, files: Files, args: readonly string[]): Promise<string> {
  await github.clone.write(files)
  await quorate(args)
  const times: number[] = []
  while (times.length < previewRuns) times.push(await measureSeconds(() => quorate(args)))
  for (const path of Object.keys(files)) rmSync(join(github.clone.folder, path))

  const { median, fastest, slowest } = summarizeTimings(times)
  return `${formatSeconds(median)} (${fastest.toFixed(2)} to ${slowest.toFixed(2)})`
}

/** From the push until the comment is posted. */
async function timeReview({ github }: DailyLab, files: Files): Promise<string> {
  const pull = await github.open(files)
  const seconds = await measureSeconds(async () => assertSucceeded(await github.check(pull)))
  readReview(github, pull)
  return formatSeconds(seconds)
}

async function timeDeployCommand(lab: DailyLab, files: Files): Promise<string> {
  await lab.github.commitToMain(files)
  const figures = await timeDeployment(lab, lab.deploy)
  lab.pushDeployedRef()
  return figures
}

async function timeDeployWorkflow(lab: DailyLab, files: Files): Promise<string> {
  const commit = await lab.github.commitToMain(files)
  return await timeDeployment(lab, async () => assertSucceeded(await lab.github.deploy(commit)))
}

async function timeDeployment({ github, countLogins }: DailyLab, deploy: () => Promise<unknown>): Promise<string> {
  const [logins, requests] = [countLogins(), github.hosts.messages()]
  const seconds = await measureSeconds(deploy)
  return `${formatSeconds(seconds)}, ${countLogins() - logins} direct logins, ${github.hosts.messages() - requests} requests`
}

function formatSeconds(seconds: number): string {
  return `${seconds.toFixed(2).padStart(6)} s`
}
