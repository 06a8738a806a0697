/** Resolves the entries of services/apps.yaml for each host. */
import { isServiceHost, type CopiedFile, type Lab, type PerHost, type Probe } from '../renderer.ts'
import { computeContentDigest } from '../shared/content-digest.ts'
import { resolveDirectories } from '../shared/directory-entries.ts'
import { normalizePath } from '../shared/formats/normalize-path.ts'
import type { Application } from '../shared/model/application.ts'
import type { ManagedFolder } from '../shared/model/part.ts'
import { resolveComposeProject, type ComposeProject } from './compose/project.ts'
import { listAppDefinitions, type AppDefinition } from './definitions.ts'

export type AppsSettings = { readonly apps: readonly AppSettings[] }

export type AppSettings = {
  readonly application: Application
  readonly composeFiles: readonly string[]
  readonly copied: ComposeProject['copied']
  readonly dependencies: ComposeProject['dependencies']
  /** Set if Compose would choose another project name without a line in .env. */
  readonly needsProjectName: boolean
  readonly secrets: readonly string[]
  /** By path in the project's folder. */
  readonly files: Readonly<Record<string, CopiedFile>>
  /** Only in stored settings, whose `files` is empty. */
  readonly filesDigest?: string
  /** The keys of `files` that are written only if they are missing. */
  readonly initial: readonly string[]
  /** The folders that must exist already. */
  readonly directories: readonly string[]
  readonly folders: readonly ManagedFolder[]
  readonly healthyWithinSeconds: number
  /** `Probe` as a mapped type, which makes it assignable to `Json`. */
  readonly probe: readonly { readonly [K in keyof Probe]: Probe[K] }[]
}

export function appsSettingsByHost(lab: Lab): PerHost<AppsSettings> {
  const all = listAppDefinitions(lab).map((app) => ({ hosts: app.entry.hosts, settings: resolveApp(app) }))
  const byHost: Record<string, AppsSettings> = {}
  for (const host of Object.values(lab.hosts)) {
    const apps = all.filter(({ hosts }) => isServiceHost(host, hosts)).map(({ settings }) => settings)
    if (apps.length > 0) byHost[host.name] = { apps }
  }
  return byHost
}

/** Every inspection of a host reads its stored settings. */
export function omitFileContents({ apps }: AppsSettings): AppsSettings {
  return { apps: apps.map((app) => ({ ...app, files: {}, filesDigest: computeContentDigest(app.files) })) }
}

function resolveApp(app: AppDefinition): AppSettings {
  const { entry, files, path } = app
  const { application, composeFiles, copied, dependencies, nameByHand } = resolveComposeProject(app)
  return {
    application,
    composeFiles,
    copied,
    dependencies,
    needsProjectName: nameByHand !== application.project,
    secrets: (entry.secrets ?? []).toSorted(),
    files,
    initial: Object.keys(files).filter((file) => entry.initial?.some((each) => coversFile(each, file))),
    ...resolveDirectories(entry.directories, path),
    healthyWithinSeconds: entry.healthyWithinSeconds ?? 300,
    probe: (entry.probe ?? []).map((probe) => ({ exit: [0], withinSeconds: 10, ...probe })),
  }
}

/** Whether an entry of `initial` is the file, or a folder above it. */
export function coversFile(entry: string, file: string): boolean {
  return `${normalizePath(`/${file}`)}/`.startsWith(`${normalizePath(`/${entry}`)}/`)
}
