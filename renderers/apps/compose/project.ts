/** Reads an application's files as Compose would. */
import type { Application } from '../../shared/model/application.ts'
import type { AppDefinition } from '../definitions.ts'

export interface ComposeProject {
  readonly application: Application
  /** The Compose files in the order in which they are merged, relative to the project's folder. */
  readonly composeFiles: readonly string[]
  /** The name that Compose chooses if somebody runs it in the project's folder with the lab's own .env. */
  readonly nameByHand: string
  /**
   * By service, its configs and secrets that come from `content` or `environment`. Compose copies those into a container,
   * and does not notice when they change. `definitions` is their interpolated text, in which `secrets` are unresolved.
   */
  readonly copied: Readonly<Record<string, { readonly definitions: string; readonly secrets: readonly string[] }>>
}

const defaultFiles = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml']

export function resolveComposeProject({ name, entry, path, files }: AppDefinition): ComposeProject {
  const project = entry.project ?? name
  return {
    application: { name, project, path, services: [], networks: [], externalNetworks: [] },
    composeFiles: defaultFiles.filter((file) => Object.hasOwn(files, file)).slice(0, 1),
    nameByHand: path.slice(path.lastIndexOf('/') + 1),
    copied: {},
  }
}
