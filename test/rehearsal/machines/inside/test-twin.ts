/**
 * For programs of `runTwinProgram`. Opens a twin of the test's lab, with its machines still off, and renders edited
 * versions of that lab.
 */
import { join } from 'node:path'
import type { Lab } from '../../../../renderers/renderer.ts'
import type { LabRendering } from '../../../../scripts/lib/bundle/rendering.ts'
import { createFakeSecrets } from '../../../../scripts/lib/secrets/fake-secrets.ts'
import type { RootfsImage } from '../../../../scripts/lib/rehearsal/machines/image.ts'
import {
  createRehearsalContext,
  type RehearsalRevision,
  type RehearsalContext,
} from '../../../../scripts/lib/rehearsal/rehearsal-context.ts'
import { buildRehearsalNetworkTopology } from '../../../../scripts/lib/rehearsal/machines/topology.ts'
import { repositoryRoot } from '../../../conventions/source-tree.ts'
import { renderEdited, type LabEdit } from '../../edited-lab.ts'

/** The program's only argument, as JSON. */
export interface TwinProgramInput {
  /** A folder in this repository. */
  readonly lab: string
  /** Applied before anything is deployed. */
  readonly edits: readonly LabEdit[]
  /** Further edits that produce the "after" side of the rehearsal. */
  readonly change: readonly LabEdit[]
  readonly folder: string
  readonly cgroup: string
  readonly images: Readonly<Record<string, RootfsImage>>
}

export interface TestTwin {
  /** A scratch folder for the program, which is removed afterwards. */
  readonly folder: string
  readonly context: RehearsalContext
  readonly lab: Lab
  readonly base: LabRendering
  /** Renders the lab with these edits in addition to the initial ones. */
  changed(edits: readonly LabEdit[]): Promise<LabRendering>
  /** Combines a rendering with the secrets that the machines have. */
  sideOf(rendering: LabRendering): RehearsalRevision
  /** Sets the value of a secret for later deployments. */
  setSecret(kind: string, id: string, value: string): void
  /** Lets later deployments take this group below its minimum. */
  acceptOutage(group: string): void
}

/** Logs progress to standard error. `bases` is the folder in which deployed bases are cached. */
export async function openTestTwin(cacheOptions: { readonly baseCacheFolder?: string } = {}): Promise<TestTwin> {
  const { lab, edits, change, folder, cgroup, images } = JSON.parse(process.argv[2] ?? '') as TwinProgramInput
  const base = await renderEdited(lab, edits)
  const changed = async (extraEdits: readonly LabEdit[]) =>
    (await renderEdited(lab, [...edits, ...extraEdits])).rendering
  const after = change.length === 0 ? base : await renderEdited(lab, [...edits, ...change])
  const acceptedOutages: string[] = []
  const context = await createRehearsalContext(
    {
      ...cacheOptions,
      topology: buildRehearsalNetworkTopology([base.lab, after.lab]),
      before: base.rendering,
      after: after.rendering,
      omittedServices: [],
      base: null,
      commit: null,
      images,
      folder,
      cgroup,
      deployLast: [],
      faults: [],
      eachNode: false,
      acceptOutage: acceptedOutages,
      keep: false,
      lab: join(repositoryRoot, 'docs/examples/demo'),
      quorate: [process.execPath, join(repositoryRoot, 'scripts/launcher.js')],
    },
    (message) => process.stderr.write(`${message.kind === 'stage' ? message.text : JSON.stringify(message.event)}\n`),
  )
  const made = new Map([...context.revisions.after.generated, ...context.revisions.before.generated])
  return {
    folder,
    context,
    lab: base.lab,
    base: base.rendering,
    changed,
    acceptOutage: (group) => void acceptedOutages.push(group),
    setSecret: (kind, id, value) => void made.set(`${kind} ${id}`, value),
    sideOf: (rendering) => ({ rendering, generated: made, secrets: createFakeSecrets(new Map(made)) }),
  }
}
