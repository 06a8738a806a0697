/** The files of an application on its host: the lab's own, .env with the secrets, and the definition for the program. */
import { createHash } from 'node:crypto'
import { renderDataRequest } from '../shared/applications/data-request.ts'
import { sortedEntries, unique } from '../shared/collections.ts'
import { isExecutable } from '../shared/copied-files.ts'
import type { CopiedFile, FileContent, ManagedFile } from '../renderer.ts'
import { omitVariables } from './compose/dotenv.ts'
import { applicationDefinitionsFolder, initialFilesFolder } from '../shared/model/application.ts'
import type { AppSettings } from './settings.ts'

type ProjectFile = Pick<ManagedFile, 'path' | 'mode' | 'text' | 'isVerbatim'> & {
  /** The path in lab/apps/NAME/, if the file has one. */
  readonly source?: string
}

export function listProjectFiles(app: AppSettings): readonly ProjectFile[] {
  const { name, path } = app.application
  const envFile = renderEnvFile(app)
  const copies = sortedEntries(app.files).flatMap(([source, content]) => {
    if (source === '.env' && envFile !== null) return []
    const folder = app.initial.includes(source) ? initialFilesFolder(name) : path
    return { path: `${folder}/${source}`, source, ...copyFile(content) }
  })
  const files = envFile === null ? copies : [...copies, envFile]
  const inProject = files.flatMap((file) => (file.path.startsWith(`${path}/`) ? file.path.slice(path.length + 1) : []))
  const definition = renderDefinition(app, inProject.toSorted())
  return [...files, { path: `${applicationDefinitionsFolder}/${name}.conf`, mode: '0644', text: [definition] }]
}

function copyFile(content: CopiedFile): Omit<ProjectFile, 'path'> {
  return { mode: isExecutable(content) ? '0755' : '0644', text: [content], isVerbatim: true }
}

/** Null if the lab's own .env will do. The added lines come first, because the lab's lines may refer to them. */
function renderEnvFile({ application, files, secrets, needsProjectName }: AppSettings): ProjectFile | null {
  if (secrets.length === 0 && !needsProjectName) return null

  const added = new Map<string, FileContent>()
  if (needsProjectName) added.set('COMPOSE_PROJECT_NAME', [application.project])
  for (const name of secrets)
    added.set(name, [{ secret: `apps.${application.name}.${name}`, kind: 'text', half: 'whole', quoting: 'dotenv' }])

  const own = typeof files['.env'] === 'string' ? files['.env'] : ''
  const text: FileContent = [
    '# Written by quorate: edit the lab, not this file.\n',
    ...[...added].flatMap(([name, value]) => [`${name}=`, ...value, '\n']),
    omitVariables(own, [...added.keys()]),
  ]
  const mode = secrets.length > 0 ? '0600' : '0644'
  return { path: `${application.path}/.env`, mode, text, ...(own !== '' && { source: '.env' }) }
}

/** Also has what the program does not read, because a step needs a file that changes. */
function renderDefinition(app: AppSettings, files: readonly string[]): string {
  const { name } = app.application
  const copied = sortedEntries(app.copied).flatMap(([service, { definitions, secrets }]) => [
    `copies ${service} ${createHash('sha256').update(definitions).digest('hex')}`,
    ...(secrets.length === 0 ? [] : [`secrets ${service} ${secrets.join(' ')}`]),
  ])
  const lines = [
    `# Managed by quorate: "${name}" in services/apps.yaml.`,
    ...renderDataRequest(app.application),
    ...app.composeFiles.map((file) => `compose ${file}`),
    ...files.map((file) => `file ${file}`),
    ...app.initial.map((file) => `initial ${file}`),
    ...copied,
    ...unique(app.dependencies.map(({ on }) => `needed ${on}`)),
    ...app.dependencies.flatMap(({ service, on, restarts }) => (restarts ? `follows ${on} ${service}` : [])),
    ...app.folders.map((folder) => `folder ${folder.path} ${folder.owner ?? '-'} ${folder.mode ?? '-'}`),
    ...app.probe.map((probe) => `probe ${JSON.stringify(probe)}`),
  ]
  return `${lines.join('\n')}\n`
}
