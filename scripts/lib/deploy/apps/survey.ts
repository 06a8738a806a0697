/** Asks a host about its Docker, in one call that changes nothing. */
import { unique } from '../../../../renderers/shared/collections.ts'
import type { Application, PublishedPort } from '../../../../renderers/shared/model/application.ts'
import type { DeploymentRun } from '../../engine/run.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { malformedReplyError } from '../../hosts/call-errors.ts'
import { queryOrFail, type HostCommandRunner } from '../../hosts/command-runner.ts'
import type { HostFacts } from '../../hosts/state/facts.ts'
import { isResolved, type ApplicationHost } from './changes.ts'
import prelude from './docker.sh'
import { parseRemovalRecord } from './removal-record.ts'
import script from './survey.sh'

/** With Compose, the other fields may be empty. */
export interface DockerPrograms {
  /** Whether "docker compose" works, and is not a version 1. Some builds have no number. */
  readonly hasCompose: boolean
  /** Whether the host has a Docker client or daemon. */
  readonly hasDocker: boolean
  /** The installed packages whose name starts with "docker". */
  readonly packages: readonly string[]
  /** ID and VERSION_ID of /etc/os-release. Either may be empty. */
  readonly os: string
  readonly release: string
  /** Whether the host's own kernel has AppArmor, so that Docker loads a profile for its containers. */
  readonly hasAppArmor: boolean
}

export interface DockerObjects {
  readonly containers: readonly Container[]
  readonly volumes: readonly Volume[]
  /** Maps each network to the project that has created it, or to "". */
  readonly networks: ReadonlyMap<string, string>
  /** Maps each requested image that the host has to its platform, such as "linux/amd64". */
  readonly images: ReadonlyMap<string, string>
  /** The applications that earlier runs have removed from the host. */
  readonly removed: readonly Application[]
}

/** The values of Compose's labels are empty for other containers. */
export interface Container {
  readonly name: string
  readonly isRunning: boolean
  readonly image: string
  readonly mounts: readonly ContainerMount[]
  readonly ports: readonly PublishedPort[]
  readonly project: string
  /** Also empty for a container of "docker compose run". */
  readonly service: string
  readonly folder: string
  readonly composeFiles: readonly string[]
}

export interface ContainerMount {
  readonly kind: 'bind' | 'volume'
  /** A path on the host, or the name of a volume. */
  readonly source: string
  readonly target: string
  readonly isWritable: boolean
}

export interface Volume {
  readonly name: string
  /** Null if its files are not Docker's own, as those of an NFS share are. */
  readonly path: string | null
  readonly project: string
  /** Its key in the Compose file. */
  readonly key: string
}

export interface DockerSurvey {
  readonly programs: DockerPrograms
  /** Null if the daemon was not asked, or does not answer. */
  readonly objects: DockerObjects | null
  /** What the client said if the daemon does not answer. */
  readonly error: string
}

export interface SurveyedHost {
  readonly run: DeploymentRun
  readonly state: RolloutState
  readonly apps: ApplicationHost
  readonly objects: DockerObjects
}

/** Asks the daemon only if there are `applications`, whose images it looks for. */
export async function surveyDocker(
  commands: Pick<HostCommandRunner, 'query'>,
  { host, root }: Pick<HostFacts, 'host' | 'root'>,
  applications: readonly Application[] | null,
): Promise<DockerSurvey> {
  const images = applications?.flatMap(({ services }) => services.map(({ image }) => image)).filter(isResolved)
  const words = images === undefined ? ['programs'] : ['all', ...unique(images)]
  const output = await queryOrFail(commands, host, buildScriptCommand(script, words), `asking Docker on ${host}`)
  try {
    return parseSurvey(output, root)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw malformedReplyError(host, 'Docker described a container or a volume in an unknown form')
  }
}

export function buildScriptCommand({ text }: { readonly text: string }, words: readonly string[]): readonly string[] {
  return ['sh', '-c', `${prelude.text}\n${text}`, 'sh', ...words]
}

/** `root` is the host's root folder, which is removed from all paths. */
export function parseSurvey(output: string, root = '/'): DockerSurvey {
  const lines = Map.groupBy(output.split('\n'), (line) => line.split(' ', 1)[0])
  const values = (kind: string) => (lines.get(kind) ?? []).map((line) => line.slice(kind.length + 1))
  const pairs = (kind: string) => values(kind).map((value) => value.split(' ', 2) as [string, string?])
  const programs = {
    hasCompose: values('compose').some((version) => !/^v?[01]\./.test(version)),
    hasDocker: lines.has('docker'),
    packages: values('package'),
    os: values('ID')[0] ?? '',
    release: values('VERSION_ID')[0] ?? '',
    hasAppArmor: lines.has('apparmor'),
  }
  if (!lines.has('answers')) return { programs, objects: null, error: values('silent')[0] ?? '' }

  const toHostPath = (path: string) => (root !== '/' && path.startsWith(`${root}/`) ? path.slice(root.length) : path)
  const objects = {
    containers: values('container').map((json) => decodeContainer(JSON.parse(json) as ContainerRow, toHostPath)),
    volumes: values('volume').map((json) => decodeVolume(JSON.parse(json) as VolumeRow, toHostPath)),
    networks: new Map(pairs('network').map(([name, project = '']) => [name, project])),
    images: new Map(pairs('image').map(([platform, image = '']) => [image, platform])),
    removed: values('removed').flatMap(parseRemovalRecord),
  }
  return { programs, objects, error: '' }
}

type Label = string | null
type PortBindings = Readonly<Record<string, readonly { readonly HostIp: string; readonly HostPort: string }[] | null>>
type ContainerRow = readonly [
  name: string,
  status: string,
  image: string,
  mounts: readonly { Type: string; Name?: string; Source: string; Destination: string; RW: boolean }[] | null,
  ports: PortBindings | null,
  ...labels: Label[],
]
type VolumeRow = readonly [name: string, path: string, driver: string, device: Label, project: Label, key: Label]

function decodeContainer(row: ContainerRow, toHostPath: (path: string) => string): Container {
  const [name, status, image, mounts, ports, project, service, oneOff, folder, files] = row
  return {
    name: name.replace(/^\//, ''),
    isRunning: ['running', 'restarting', 'paused'].includes(status),
    image,
    mounts: (mounts ?? []).flatMap(({ Type: kind, Name = '', Source, Destination: target, RW: isWritable }) => {
      if (kind !== 'bind' && kind !== 'volume') return []
      return { kind, source: kind === 'bind' ? toHostPath(Source) : Name, target, isWritable }
    }),
    ports: decodePorts(ports ?? {}),
    project: project ?? '',
    service: oneOff === 'True' ? '' : (service ?? ''),
    folder: toHostPath(folder ?? ''),
    composeFiles: (files ?? '').split(',').filter(Boolean).map(toHostPath),
  }
}

/** From a range, Docker chooses a free port. */
function decodePorts(bindings: PortBindings): readonly PublishedPort[] {
  return Object.entries(bindings).flatMap(([inner, outer]) =>
    (outer ?? []).flatMap(({ HostIp, HostPort }) => {
      const port = Number(HostPort)
      return port > 0
        ? { protocol: inner.split('/')[1] ?? 'tcp', address: HostIp || null, first: port, last: port }
        : []
    }),
  )
}

function decodeVolume([name, path, driver, device, project, key]: VolumeRow, toHostPath: (path: string) => string) {
  const isOwn = driver === 'local' && (device ?? '') === ''
  return { name, path: isOwn ? toHostPath(path) : null, project: project ?? '', key: key ?? '' }
}
