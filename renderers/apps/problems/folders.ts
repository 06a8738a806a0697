/** Matches the folders in lab/apps/ with the entries of services/apps.yaml. */
import { serviceLabPath, type Finding, type Lab } from '../../renderer.ts'
import { findClosestName } from '../../shared/did-you-mean.ts'
import { showValue } from '../../shared/display-value.ts'
import { collectFindings, type Reporter } from '../../shared/model/findings.ts'
import { appsFolder } from '../../shared/model/lab.ts'
import { resolveComposeProject } from '../compose/project.ts'
import { startOfFile, toFinding } from '../compose/reader.ts'
import { groupAppFiles, listAppDefinitions, type AppDefinition } from '../definitions.ts'

const composeFileName = /compose[^/]*\.ya?ml$/

/** For a lab without services/apps.yaml. */
export function findUndeployedFolders(lab: Lab): readonly Finding[] {
  return collectFindings(serviceLabPath('apps'), (report) => checkFolders(report, lab))
}

export function checkFolders(report: Reporter, lab: Lab): void {
  for (const file of Object.keys(lab.appFiles ?? {})) {
    if (/\/|^(?:readme|\.(?!env))/i.test(file)) continue
    const message = `this file is in no application's folder, so it is not deployed`
    report
      .about({ file: `${appsFolder}${file}`, path: [] })
      .acceptableError('app-file-loose', message, `move it to ${appsFolder}NAME/`)
  }

  const folders = groupAppFiles(lab)
  const names = listAppDefinitions(lab).map(({ name }) => name)
  const withoutFolder = names.filter((name) => !folders.has(name))
  for (const [folder, files] of folders) {
    // The entry has the error if one of the two is misspelled.
    if (names.includes(folder) || withoutFolder.some((name) => findSimilarFolder(lab, name) === folder)) continue
    const paths = Object.keys(files)
    const file = paths.find((path) => composeFileName.test(path)) ?? paths[0]!
    const message = `services/apps.yaml has no entry ${showValue(folder)}, so this folder is not deployed`
    const help = /^[a-z0-9][a-z0-9_-]{0,40}$/.test(folder)
      ? `add  ${folder}: { hosts: [HOST] }  there, or remove the folder`
      : 'rename the folder, using lower-case letters, digits, hyphens and underscores, and add its entry'
    report.add([
      toFinding(folder, startOfFile(file), { rule: 'app-entry-missing', level: 'acceptable', message, help }),
    ])
  }
}

export function checkOwnFolder(report: Reporter, lab: Lab, app: AppDefinition): void {
  const folder = `${appsFolder}${app.name}/`
  const files = Object.keys(app.files)
  if (files.length === 0) {
    const similar = findSimilarFolder(lab, app.name)
    const help =
      similar === null
        ? `create ${folder}compose.yaml, or remove this entry`
        : `rename the folder ${showValue(similar)}, or this entry`
    return report.keyError('app-folder-missing', `there is no folder ${folder}`, help)
  }

  const { composeFiles, findings, services, isComplete } = resolveComposeProject(app)
  if (composeFiles.length === 0 && findings.length === 0) {
    const similar =
      files.find((file) => composeFileName.test(file)) ?? files.find((file) => /compose.*\.ya?ml/.test(file))
    const help =
      similar === undefined
        ? `create ${folder}compose.yaml`
        : `if ${showValue(similar)} is the one, move it to ${folder}compose.yaml`
    report.keyError('app-compose-file-missing', `${folder} has no compose.yaml or docker-compose.yml`, help)
  } else if (isComplete && services.length === 0) {
    const help = 'add one under "services:", or enable a profile with  COMPOSE_PROFILES=NAME  in .env'
    const problem = { rule: 'app-without-services', message: 'Compose would start no service', help }
    report.add([toFinding(app.name, startOfFile(composeFiles[0]!), problem)])
  }
}

function findSimilarFolder(lab: Lab, name: string): string | null {
  const names = listAppDefinitions(lab).map((app) => app.name)
  return findClosestName(
    name,
    [...groupAppFiles(lab).keys()].filter((folder) => !names.includes(folder)),
  )
}
