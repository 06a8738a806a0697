/** Describes a project in one form, from quorate's model and from the output of the real Compose. */
import { spawnSync } from 'node:child_process'
import { posix } from 'node:path'
import { resolveComposeProject } from '../../../renderers/apps/compose/project.ts'
import type { AppDefinition } from '../../../renderers/apps/definitions.ts'
import { sortedEntries, unique } from '../../../renderers/shared/collections.ts'

type Named = Readonly<Record<string, { name: string; external?: boolean; file?: string }>>
type FileReference = { source: string; target?: string }

interface ComposeConfig {
  readonly name: string
  readonly services: Readonly<Record<string, ComposeConfigService>>
  readonly networks?: Named
  readonly volumes?: Named
  readonly configs?: Named
  readonly secrets?: Named
}

interface ComposeConfigService {
  readonly image?: string
  readonly platform?: string
  readonly container_name?: string
  readonly network_mode?: string
  readonly scale?: number
  readonly deploy?: { replicas?: number }
  readonly networks?: object
  readonly depends_on?: Readonly<Record<string, { restart?: boolean }>>
  readonly ports?: readonly { host_ip?: string; published?: string; protocol: string }[]
  readonly volumes?: readonly { type: string; source?: string; target: string; read_only?: boolean }[]
  readonly configs?: readonly FileReference[]
  readonly secrets?: readonly FileReference[]
}

/** One line for each fact, sorted. */
export function describeModel(app: AppDefinition): readonly string[] {
  const { application, nameByHand, dependencies } = resolveComposeProject(app)
  const lines = [
    `project ${nameByHand}`,
    ...application.networks.map((name) => `network ${name}`),
    ...application.externalNetworks.map((name) => `external network ${name}`),
    ...dependencies.map(({ service, on, restarts }) => `${service} needs ${on} ${restarts}`),
  ]
  for (const { name, image, platform = '-', containerName = '-', mounts, ports } of application.services) {
    lines.push(`${name} runs ${image} ${platform} ${containerName}`)
    for (const { kind, source, target, isWritable } of mounts)
      lines.push(`${name} mounts ${kind} ${source} ${target} ${isWritable}`)
    for (const { protocol, address, first, last } of ports)
      for (let port = first; port <= last; port += 1)
        lines.push(`${name} publishes ${address ?? '*'} ${port}/${protocol}`)
  }
  return unique(lines).toSorted()
}

/** Runs Compose in the folder as the hosts do. Returns its error output if it fails. */
export function describeRealProject(folder: string): readonly string[] | string {
  const env = { PATH: process.env['PATH'], HOME: '/root', PWD: folder, DOCKER_CONFIG: `${folder}/.none` }
  const { status, stdout, stderr } = spawnSync('docker-compose', ['config', '--format', 'json'], {
    cwd: folder,
    env,
    encoding: 'utf8',
  })
  if (status !== 0) return stderr

  const config = JSON.parse(stdout.replaceAll('$$', '$')) as ComposeConfig
  const started = sortedEntries(config.services).filter(([, { scale, deploy }]) => (scale ?? deploy?.replicas) !== 0)
  const lines = [`project ${config.name}`]
  for (const key of Object.values(config.services).flatMap(({ networks = {} }) => Object.keys(networks))) {
    const { name, external } = config.networks![key]!
    lines.push(`${external ? 'external ' : ''}network ${name}`)
  }
  for (const [name, service] of started) {
    const dependencies = Object.entries(service.depends_on ?? {}).filter(([on]) =>
      started.some(([each]) => each === on),
    )
    const facts = [
      ...describeService(config, service),
      ...dependencies.map(([on, { restart = false }]) => `needs ${on} ${restart}`),
    ]
    lines.push(...facts.map((fact) => `${name} ${fact}`))
  }
  return unique(lines).toSorted()
}

function describeService(config: ComposeConfig, service: ComposeConfigService): readonly string[] {
  const { image = '', platform = '-', container_name: containerName = '-', ports = [], volumes = [] } = service
  const lines = [`runs ${image} ${platform} ${containerName}`]
  for (const { host_ip: address = '*', published = '', protocol } of service.network_mode === 'host' ? [] : ports)
    if (/^[1-9]\d*$/.test(published)) lines.push(`publishes ${address} ${published}/${protocol}`)

  const addMount = (kind: string, source: string, target: string, isWritable: boolean) =>
    lines.push(
      `mounts ${kind} ${kind === 'bind' ? posix.resolve(source) : source} ${posix.resolve('/', target)} ${isWritable}`,
    )
  for (const { type, source = '', target, read_only: isReadOnly = false } of volumes) {
    const volume = config.volumes?.[source]
    if (type === 'bind') addMount('bind', source, target, !isReadOnly)
    if (type === 'volume')
      addMount(
        volume === undefined ? 'anonymous' : volume.external ? 'external' : 'volume',
        volume?.name ?? '',
        target,
        !isReadOnly,
      )
  }
  for (const [section, folder] of [
    ['configs', '/'],
    ['secrets', '/run/secrets'],
  ] as const)
    for (const { source, target = source } of service[section] ?? []) {
      const file = config[section]?.[source]?.file
      if (file !== undefined) addMount('bind', file, posix.resolve(folder, target), false)
    }
  return lines
}
