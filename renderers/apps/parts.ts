/** Each application is a part of its own. */
import { serviceLabPath, type HostEffect, type Part, type Probe } from '../renderer.ts'
import { compareStrings } from '../shared/collections.ts'
import {
  applicationCommand,
  applicationPartId,
  applicationProgram,
  applicationSoakSeconds,
} from '../shared/model/application.ts'
import { defineFile, definePart } from '../shared/model/defaults.ts'
import { layers, type ManagedFolder } from '../shared/model/part.ts'
import { listProjectFiles } from './project-files.ts'
import { runtimePart } from './runtime-part.ts'
import type { AppSettings, AppsSettings } from './settings.ts'

/** For Compose to stop and create containers. It also waits for the health of those that others depend on. */
const composeSeconds = 120
/** The longest soak, and the time in which a container may still restart before it. */
const soakSeconds = applicationSoakSeconds.newImage + 30

export function appParts(_host: string, { apps }: AppsSettings): readonly Part[] {
  return [runtimePart(), ...apps.map(appPart)]
}

function appPart(app: AppSettings): Part {
  const { application, directories, healthyWithinSeconds } = app
  const { name, project } = application
  const runProgram = (...words: readonly string[]): HostEffect => {
    const maxSeconds = composeSeconds + healthyWithinSeconds
    return { acts: [applicationCommand(...words)], interrupts: [], maxSeconds }
  }

  const onChange = runProgram('up', name)
  const entry = serviceLabPath('apps', name)
  const files = listProjectFiles(app).map(({ source, ...file }) => {
    const from = source === undefined ? [entry] : [{ file: `apps/${name}/${source}`, path: [] }, entry]
    return defineFile({ ...file, from, onChange })
  })
  const folders = listFolders(app)
  return definePart({
    id: applicationPartId(name),
    layer: layers.applications,
    files,
    onRemove: runProgram('down', name, project),
    needs: { packages: {}, directories, ...(folders.length > 0 && { folders }) },
    probe: [containerProbe(app), ...app.probe],
    application,
  })
}

/** The project's own folder is the parent of most others. */
function listFolders({ application: { path }, folders }: AppSettings): readonly ManagedFolder[] {
  const isNeeded =
    folders.some((each) => each.path.startsWith(`${path}/`)) && folders.every((each) => each.path !== path)
  return [...(isNeeded ? [{ path }] : []), ...folders].toSorted((a, b) => compareStrings(a.path, b.path))
}

function containerProbe({ application: { name }, healthyWithinSeconds }: AppSettings): Probe {
  return {
    title: `the containers of ${name} are healthy`,
    subject: name,
    run: [applicationProgram, 'health', name],
    exit: [0],
    finalExit: 3,
    withinSeconds: healthyWithinSeconds,
    inOwnStep: {
      run: [
        applicationProgram,
        'settled',
        name,
        ...(healthyWithinSeconds < soakSeconds ? [String(healthyWithinSeconds)] : []),
      ],
      withinSeconds: Math.max(healthyWithinSeconds, soakSeconds),
    },
    logs: [applicationProgram, 'logs', name],
  }
}
