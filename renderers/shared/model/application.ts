/** What a deployment, a review and the site know about a Compose project. It is stored in the hosts' manifests. */
import type { HostAction } from './host-effect.ts'

export type Application = {
  /** The key in services/apps.yaml. */
  readonly name: string
  /** The Compose project name, which Docker has as a label on containers, volumes and networks. */
  readonly project: string
  /** The project's folder on the host. */
  readonly path: string
  /** The services that Compose starts, sorted by name. Those of inactive profiles are left out. */
  readonly services: readonly ApplicationService[]
  /** Docker's names of the networks that the project creates, including its default network. */
  readonly networks: readonly string[]
  /** Docker's names of the networks that must exist before the project starts. */
  readonly externalNetworks: readonly string[]
  /** Absent if its networks and volumes all have Docker's defaults. */
  readonly fixedSettings?: readonly FixedSettings[]
  /**
   * What is copied before an update: `volume:DOCKER_NAME`, `path:/PATH/ON/HOST` or `mount:SERVICE:/PATH/IN/CONTAINER`.
   * Absent if the lab has no list, which means all of the project's own data, up to a size limit.
   */
  readonly save?: readonly string[]
}

/** Identifies the settings of a network or volume that cannot change while it exists, such as a subnet. */
export type FixedSettings = { readonly kind: 'network' | 'volume'; readonly name: string; readonly digest: string }

/** Values are interpolated. A secret is never resolved, and appears as `${NAME}`. */
export type ApplicationService = {
  readonly name: string
  /** As the Compose file has it, such as "postgres:17.6". */
  readonly image: string
  readonly platform?: string
  readonly containerName?: string
  /** "host" or "container:NAME", if the service listens in a network that is not the project's. */
  readonly networkMode?: string
  readonly mounts: readonly ApplicationMount[]
  readonly ports: readonly PublishedPort[]
}

export type ApplicationMount = {
  /** `external` is a volume that the project does not create. */
  readonly kind: 'bind' | 'volume' | 'external' | 'anonymous'
  /** The absolute path on the host, or Docker's name of the volume. Empty for an anonymous volume. */
  readonly source: string
  /** The path in the container. */
  readonly target: string
  readonly isWritable: boolean
  /** Set for a volume whose data is not in Docker's own folder. */
  readonly backing?: VolumeBacking
  /** The key of the project's own volume in the Compose file. Absent if Docker's name is PROJECT_KEY. */
  readonly key?: string
}

/** `share` stands for any other driver or file system. */
export type VolumeBacking = { readonly kind: 'share' | 'memory' } | { readonly kind: 'folder'; readonly path: string }

/** Ports of the host. Those that Docker chooses at random are left out. */
export type PublishedPort = {
  readonly protocol: string
  /** Null for all addresses. */
  readonly address: string | null
  readonly first: number
  readonly last: number
}

/** The part that has what all applications of a host need. It is deployed before them, and removed after them. */
export const applicationRuntimePartId = 'apps'

export function applicationPartId(name: string): string {
  return `apps.${name}`
}

/** Returns the application's name, or null for any other part. */
export function parseApplicationPartId(id: string): string | null {
  return id.startsWith('apps.') ? id.slice('apps.'.length) : null
}

/** The program on the hosts that makes an application's containers match its files. */
export const applicationProgram = 'quorate-app'
export const applicationDefinitionsFolder = '/etc/quorate/apps'

export function applicationCommand(...words: readonly string[]): HostAction {
  return { run: [applicationProgram, ...words] }
}

export function isApplicationCommand(action: HostAction): boolean {
  return 'run' in action && action.run[0] === applicationProgram
}

/** Has the files that are copied into the project's folder if they are missing there. */
export function initialFilesFolder(name: string): string {
  return `${applicationDefinitionsFolder}/${name}.initial`
}

/** How long a container without a health check must keep running. renderers/apps/program/health.sh enforces it. */
export const applicationSoakSeconds = { sameImage: 10, newImage: 60 } as const

/** Without the registry and the tag, because images move between registries. */
export function toRepository({ image }: { readonly image: string }): string {
  return image.replace(/@.*|:[^/]*$/g, '').replace(/^(?:[^/]*[.:][^/]*\/)?(?:library\/)?/, '')
}
