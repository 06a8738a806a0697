/** The mistakes in services/apps.yaml and in lab/apps/. */
import { posix } from 'node:path'
import { isServiceHost, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { checkCommandSyntax, checkProbePatterns } from '../shared/command-syntax.ts'
import { findClosestName } from '../shared/did-you-mean.ts'
import { showValue } from '../shared/display-value.ts'
import { collectFindings, type Reporter } from '../shared/model/findings.ts'
import { unknownHostErrors } from '../shared/unknown-name.ts'
import { resolveComposeProject } from './compose/project.ts'
import { listAppDefinitions, listNeighbors, type AppDefinition } from './definitions.ts'
import { checkNeighbors } from './problems/neighbors.ts'
import { checkFolders, checkOwnFolder } from './problems/folders.ts'
import { checkHost } from './problems/hosts.ts'
import { checkSaveList } from './problems/save.ts'
import { findServiceProblems } from './problems/services.ts'
import { coversFile } from './settings.ts'

export function validateApps(lab: Lab): readonly Finding[] {
  const apps = listAppDefinitions(lab)
  const findings = collectFindings(serviceLabPath('apps'), (report) => {
    checkFolders(report, lab)
    for (const app of apps) checkApp(report.at(app.name), lab, app)
    for (const host of apps.length === 0 ? [] : Object.values(lab.hosts)) {
      const neighbors = apps.filter(({ entry }) => isServiceHost(host, entry.hosts))
      checkHost(report, host, neighbors)
      checkNeighbors(report, host, neighbors)
    }
  })
  return omitRepeatedFindings(findings)
}

function checkApp(report: Reporter, lab: Lab, app: AppDefinition): void {
  const { hosts, probe = [] } = app.entry
  report.add(unknownHostErrors(lab, hosts, report.at('hosts').location))
  checkPath(report.at('path'), app)
  for (const [index, each] of probe.entries()) {
    checkCommandSyntax(report.at('probe', index, 'run'), each.run, 'write the value itself')
    checkProbePatterns(report.at('probe', index), each)
  }

  checkOwnFolder(report, lab, app)
  const project = resolveComposeProject(app)
  report.add(project.findings)
  if (!project.isComplete) return
  report.add(findServiceProblems(app))
  checkSecrets(report.at('secrets'), app)
  checkInitialFiles(report.at('initial'), app)
  if (app.entry.save !== undefined) checkSaveList(report.at('save'), app, listNeighbors(lab, app))
}

/** They are not kept on disk, or belong to Docker, Proxmox VE or quorate. */
const reservedFolders =
  /^\/(?:proc|sys|dev|run|tmp|var\/(?:run|lock|tmp)|etc\/(?:pve|quorate)|var\/lib\/(?:quorate|docker|containerd))(?:\/|$)/
const systemFolders = /^\/(?:(?:boot|s?bin|lib\w*|usr(?!\/local\/|\/src\/))(?:\/|$)|(?:etc|var|var\/lib)$)/

function checkPath(report: Reporter, { name, path }: AppDefinition): void {
  const help = `use a folder of its own, such as /opt/${name} or /srv/${name}`
  if (posix.normalize(path) !== path)
    report.error('path-not-plain', `${path} is not a normalized path`, 'write it without "." and ".."')
  else if (reservedFolders.test(path)) report.error('app-path-reserved', `${path} is reserved`, help)
  else if (systemFolders.test(path))
    report.acceptableError('app-path-in-system', `${path} belongs to the operating system`, help)
}

/** Compose takes these from its environment, or they decide what it reads. */
const reservedVariables = /^(?:PATH|HOME|PWD|COMPOSE_(?:FILE|PATH_SEPARATOR|PROFILES|PROJECT_NAME))$/

function checkSecrets(report: Reporter, app: AppDefinition): void {
  const { secrets = [] } = app.entry
  const { usedVariables, services } = resolveComposeProject(app)
  const sources = services.flatMap(({ mounts }) => mounts.map(({ mount }) => mount.source))
  const isEnvFileMounted = sources.includes(app.path) || sources.includes(`${app.path}/.env`)

  for (const [index, name] of secrets.entries()) {
    if (reservedVariables.test(name)) {
      report
        .at(index)
        .error(
          'app-secret-misplaced',
          `${name} is a setting of Compose, so it cannot be a secret`,
          'choose another name',
        )
    } else if (!usedVariables.has(name) && !isEnvFileMounted) {
      const similar = findClosestName(name, [...usedVariables.difference(new Set(secrets))])
      const help =
        similar === null
          ? `write \${${name}} in the Compose file or in an env_file, or remove the secret`
          : `did you mean ${showValue(similar)}?`
      report.at(index).warning('app-secret-unused', `nothing refers to ${name}, so no container gets this secret`, help)
    }
  }
}

function checkInitialFiles(report: Reporter, app: AppDefinition): void {
  const { readFiles } = resolveComposeProject(app)
  for (const [index, entry] of (app.entry.initial ?? []).entries()) {
    const files = Object.keys(app.files).filter((file) => coversFile(entry, file))
    const read = files.find((file) => readFiles.has(file))
    if (files.length === 0) {
      const similar = findClosestName(entry, Object.keys(app.files))
      const help = similar === null ? 'add the file, or remove this entry' : `did you mean ${showValue(similar)}?`
      report.at(index).error('app-initial-missing', `apps/${app.name}/ has no file ${showValue(entry)}`, help)
    } else if (read !== undefined) {
      const message = `Compose reads ${showValue(read)}, so the host must always have the lab's version`
      report
        .at(index)
        .error('app-initial-read-by-compose', message, 'list only files that the application itself rewrites')
    }
  }
}

/** Two applications that share several hosts have their conflict on each. */
function omitRepeatedFindings(findings: readonly Finding[]): readonly Finding[] {
  const first = new Map<string, Finding>()
  for (const finding of findings) {
    const { rule, at, span, subject, detail } = finding
    first.getOrInsert(JSON.stringify([rule, at, span, subject, detail]), finding)
  }
  return [...first.values()]
}
