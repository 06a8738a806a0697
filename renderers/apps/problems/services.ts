/** The mistakes in the images and mounts of one application. */
import { posix } from 'node:path'
import type { Finding } from '../../renderer.ts'
import { showValue } from '../../shared/display-value.ts'
import type { Place } from '../compose/interpolate.ts'
import { resolveComposeProject } from '../compose/project.ts'
import { resolveHostPath, toFinding, type ProjectProblem } from '../compose/reader.ts'
import type { ServiceMount } from '../compose/resources.ts'
import type { ComposeService } from '../compose/services.ts'
import { getText, getValue, isResolved } from '../compose/values.ts'
import type { AppDefinition } from '../definitions.ts'

type Report = (place: Place, problem: ProjectProblem) => void

export function findServiceProblems(app: AppDefinition): readonly Finding[] {
  const findings: Finding[] = []
  const report: Report = (place, problem) => findings.push(toFinding(app.name, place, problem))
  for (const service of resolveComposeProject(app).services) {
    checkImage(report, service)
    for (const mount of service.mounts) checkMountedFile(report, app, mount)
  }
  return findings
}

/** [HOST[:PORT]/]NAME[:TAG][@DIGEST] */
const imageReference =
  /^(?:(?:[\w.-]+|\[[\da-fA-F:]+\])(?::\d+)?\/)?[a-z0-9][a-z0-9._/-]*(?::(\w[\w.-]{0,127}))?(@\w+:[\da-f]{32,})?$/
/** A tag without a version, or one that starts with the name of a channel. */
const movingTag = /^\D*$|latest|^(?:stable|edge|main|master|nightly|dev|develop|beta|release|lts)-[a-z]+[\d.]*$/

function checkImage(report: Report, { summary: { name, image }, definition }: ComposeService): void {
  const value = getText(definition, 'image')
  if (!isResolved(value)) return
  if (value === undefined || image === '') {
    const build = getValue(definition, 'build')
    const message =
      build === undefined
        ? `the service ${name} has no image`
        : `the service ${name} has "build" but no image, and hosts build nothing`
    const help = `${build === undefined ? '' : 'build the image elsewhere, push it to a registry, and '}write  image: NAME:TAG`
    return report((value ?? build ?? definition).place, { rule: 'app-image-missing', message, help })
  }

  const policy = getText(definition, 'pull_policy')
  if (getValue(definition, 'build') !== undefined && (policy?.text === 'build' || policy?.text === 'never')) {
    const message = `the service ${name} builds its image instead of pulling it, but hosts build nothing`
    const help = 'build the image elsewhere, push it to a registry, and remove "pull_policy"'
    return report(policy.place, { rule: 'app-image-missing', level: 'acceptable', message, help, detail: image })
  }

  const [isValid, tag = '', digest] = imageReference.exec(image) ?? []
  if (isValid === undefined) {
    const help = 'write NAME:TAG with a name in lower case, such as grafana/grafana:12.1.0'
    report(value.place, { rule: 'app-image-invalid', message: `${showValue(image)} is not a valid image`, help })
  } else if (digest === undefined && movingTag.test(tag)) {
    const message = `${image} has no fixed tag, so a host keeps whichever version it pulls first`
    const help = 'write a version or a digest, so that an update is a change that you can review and revert'
    report(value.place, { rule: 'app-image-not-pinned', level: 'warning', message, help, detail: image })
  }
}

/** Folders are often named after a domain, or end in ".d". */
const fileName = /[^.]\.(?!(?:d|git|com|org|net|io|lan|local|data)$)[a-z][a-z0-9]*$|^\.env$|^[A-Z][a-z]+file$/

function checkMountedFile(report: Report, app: AppDefinition, { mount, place, isFile }: ServiceMount): void {
  const { source, target } = mount
  if (!source.startsWith(`${app.path}/`)) return
  if (!isFile && ![source, target].every((path) => fileName.test(posix.basename(path)))) return

  const file = source.slice(app.path.length + 1)
  const { directories = [], secrets = [] } = app.entry
  const folders = directories.map((each) => resolveHostPath(app.path, typeof each === 'string' ? each : each.path))
  const paths = [...Object.keys(app.files).map((each) => `${app.path}/${each}`), ...folders]
  if (paths.some((path) => `${path}/`.startsWith(`${source}/`)) || (file === '.env' && secrets.length > 0)) return

  const result = isFile ? 'the container cannot start' : 'Docker creates a folder in its place'
  const message = `apps/${app.name}/ has no file ${showValue(file)}, and unless the host has it, ${result}`
  const help = isFile
    ? 'add the file or, for a secret, let Compose take it from an environment variable, and add that to "secrets" in services/apps.yaml'
    : 'add the file, and list it under "initial" if the application rewrites it, or list a folder under "directories"'
  report(place, { rule: 'app-mounted-file-missing', level: 'warning', message, help, detail: file })
}
