/** The demo's application: its first deployment, and an update that damages its data and is rolled back. */
import { appendFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { sanitizeForDisplay } from '../../../renderers/shared/display-value.ts'
import type { DeployOutcome } from '../../lib/engine/outcome.ts'
import type { DeployEvent } from '../../lib/hosts/event.ts'
import type { Paint } from '../../lib/review/text/paint.ts'
import { readIfExists, writeWithFolders } from '../../lib/simulator/host-folder.ts'
import { runOnSimulatedHost, setImageTraits } from '../../lib/simulator/operate-host.ts'
import { addDemoFile, applyDemoEdits, loadDemoLab } from './demo-folder.ts'
import { printDemoEdit, printDemoHeading, printDemoText, type DemoRun } from './demo-output.ts'
import { deployWithSummary, deployWithTimeline } from './demo-progress.ts'

const host = 'app1'
const vm = `type: vm
vmid: 120
node: pve3
addresses: { services: 10.0.1.30 }
`

const composeFile = 'apps/notes/compose.yaml'
const oldImage = 'notes:1.0'
const newImage = 'notes:2.0'
const compose = `services:
  web:
    image: ${oldImage}
    volumes: [./data:/data]
`
const noteFile = '/opt/notes/data/note.txt'

export interface FailedUpdate {
  readonly outcome: DeployOutcome
  /** Whether the new version changed the data, and the host then returned to the old version and the old data. */
  readonly isRestored: boolean
}

/** What the simulated host has. `note` is null if its file is missing. */
interface ApplicationState {
  readonly image: string
  readonly note: string | null
}

/** Adds a VM that exists from the start, and lets a deployment install Docker in it. */
export async function addApplicationHost(lab: string): Promise<void> {
  await writeFile(join(lab, `guests/${host}.yaml`), vm)
  await appendFile(join(lab, 'lab.yaml'), 'packages: install\n')
}

export async function deployApplication(run: DemoRun, part: number): Promise<DeployOutcome> {
  printDemoHeading(run, part, `You add an application, which is a Docker Compose project, to the VM ${host}`)
  printDemoEdit(run, await addDemoFile(run.lab, 'services/apps.yaml', `notes: { hosts: [${host}] }\n`))
  printDemoEdit(run, await addDemoFile(run.lab, composeFile, compose))
  return await deployWithSummary(run, (await loadDemoLab(run, run.renderers)).rendering)
}

/** Needs the deployed application. Leaves the lab with the old image, as after a revert. */
export async function deployBadUpdate(run: DemoRun, part: number): Promise<FailedUpdate> {
  const root = run.cluster.folder(host)
  writeWithFolders(join(root, noteFile), 'Buy milk\n')
  setImageTraits(root, newImage, "runs sed -i 's/[a-z]/?/g' {/data/note.txt}", 'log migration failed', 'crashes')
  const before = readState(root)

  printDemoHeading(run, part, "An update damages the application's data, and then crashes")
  printDemoEdit(run, await applyDemoEdits(run.lab, [{ file: composeFile, from: oldImage, to: newImage }]))
  const { rendering } = await loadDemoLab(run, run.renderers)
  const outcome = await deployWithTimeline(run, rendering, describeUpdateEvent)

  const failed = { image: newImage, note: readFailedAttempt(root, outcome) }
  const after = readState(root)
  printStates(run, { 'before the update': before, 'the failed attempt': failed, 'after the rollback': after })

  await applyDemoEdits(run.lab, [{ file: composeFile, from: newImage, to: oldImage }])
  const wasDamaged = failed.note !== null && failed.note !== before.note
  const isRestored = wasDamaged && after.image === oldImage && after.note === before.note
  if (isRestored) printDemoText(run, 'The old version runs on its old data, and you revert the commit.\n')
  return { outcome, isRestored }
}

function describeUpdateEvent(event: DeployEvent, paint: Paint): string | null {
  if (event.kind === 'progress' && event.detail.startsWith('saving '))
    return `${event.host} stops the application, saves its data, and starts the new version`
  if (event.kind === 'failed') return paint('red', sanitizeForDisplay(event.why))
  if (event.kind === 'reverted') return paint('green', `${event.host} has restored the data and the old version`)
  return null
}

function readState(root: string): ApplicationState {
  const image = runOnSimulatedHost(root, ['docker', 'ps', '--format', '{{.Image}}']).trim()
  return { image, note: readIfExists(join(root, noteFile)) }
}

/** A rollback moves the data of the new version aside, into one numbered folder per mount. */
function readFailedAttempt(root: string, { applicationData }: DeployOutcome): string | null {
  const folder = applicationData?.[0]?.failedAttempt?.[0]
  return folder === undefined ? null : readIfExists(join(root, folder, '1-data/note.txt'))
}

function printStates(run: DemoRun, states: Readonly<Record<string, ApplicationState>>): void {
  const rows = Object.entries(states).map(([title, { image, note }]) => {
    const content = note === null ? 'no file' : `"${sanitizeForDisplay(note.trim())}"`
    return `  ${title.padEnd(20)}${image || 'no container'}  ${content}\n`
  })
  printDemoText(run, `A user's note in data/note.txt, read from ${host}:\n${rows.join('')}`)
}
