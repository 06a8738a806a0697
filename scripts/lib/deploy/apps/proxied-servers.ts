/** Finds the servers of a proxy that the applications of a step provide. Pure. */
import type { BackendQuery, ProxyBackend } from '../../../../renderers/renderer.ts'
import {
  applicationPartId,
  type Application,
  type PublishedPort,
} from '../../../../renderers/shared/model/application.ts'
import { isCustomPart } from '../../../../renderers/shared/model/part.ts'
import { isSameBackend } from '../breakage/proxies.ts'
import type { ServerName } from '../health/backends.ts'
import { isSameIp, isWithinSubnet } from '../traffic/ranges.ts'

export interface ProxyServer extends ServerName {
  /** Address and port. */
  readonly endpoint: string
  readonly ip: string
  readonly port: number
  /** Its present names, and those that it has after the run. */
  readonly names: readonly ServerName[]
  /** False if the commit removes it, moves it, or changes its check. */
  readonly isKept: boolean
  /** A result that is read this long after a change is from after that change. */
  readonly lagSeconds: number
}

/** The applications of one host, at one step. */
export interface HostApplications {
  readonly deployed: readonly Application[]
  readonly wanted: readonly Application[]
  /** The parts that other steps have yet to change on the host. */
  readonly pendingParts: readonly string[]
}

/** `final` is what the proxy has after the run, or null if the lab removes it. */
export function listProxyServers(current: BackendQuery, final: BackendQuery | null): readonly ProxyServer[] {
  return current.backends.flatMap((backend) =>
    Object.entries(backend.servers).map(([server, endpoint]) => {
      const name = { backend: backend.name, server }
      const later = listLaterNames(backend, endpoint, final?.backends ?? [])
      const [, ip = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(endpoint) ?? []
      const lagSeconds = current.lagSeconds + (backend.check?.answerSeconds ?? 0)
      return {
        ...name,
        endpoint,
        ip,
        port: Number(port),
        names: [name, ...later],
        isKept: later.length > 0,
        lagSeconds,
      }
    }),
  )
}

function listLaterNames(backend: ProxyBackend, endpoint: string, final: readonly ProxyBackend[]): ServerName[] {
  return final
    .filter((each) => isSameBackend(each, backend) && each.check?.id === backend.check?.id)
    .flatMap(({ name, servers }) =>
      Object.keys(servers).flatMap((server) => (servers[server] === endpoint ? { backend: name, server } : [])),
    )
}

export function isLoopback(ip: string): boolean {
  return ['127.0.0.0/8', '::1'].some((subnet) => isWithinSubnet(ip, subnet))
}

/** Whether the application has the server's port before or after its step, provided that the address is its host's. */
export function providesServer(apps: HostApplications, name: string, server: ProxyServer): boolean {
  const all = [...apps.deployed, ...apps.wanted]
  const publishers = all.filter((each) => publishes(each, server))
  const modes = all.filter((each) => each.name === name).flatMap(({ services }) => services.map((s) => s.networkMode))

  // Nothing says on which ports a container listens in the network of the host, or of another container.
  if (publishers.length === 0) return modes.includes('host')
  const isJoined = (application: Application) =>
    listContainerNames(application).some((container) => modes.includes(`container:${container}`))
  return publishers.some((each) => each.name === name || isJoined(each))
}

/** Whether the port changes hands, so that the server may not work until a later step. */
export function awaitsHandover(apps: HostApplications, name: string, server: ProxyServer): boolean {
  const { deployed, wanted, pendingParts } = apps
  const hasPort = (side: readonly Application[], app: string) =>
    side.some((each) => each.name === app && publishes(each, server))
  const isGivenUp = hasPort(deployed, name) && !hasPort(wanted, name)
  if (isGivenUp && pendingParts.some(isCustomPart)) return true

  return wanted.some(
    (other) =>
      pendingParts.includes(applicationPartId(other.name)) &&
      hasPort(deployed, other.name) !== hasPort(wanted, other.name),
  )
}

function publishes({ services }: Application, server: ProxyServer): boolean {
  return services.some(({ ports }) => ports.some((port) => accepts(port, server)))
}

function accepts({ protocol, address, first, last }: PublishedPort, { ip, port }: ProxyServer): boolean {
  if (protocol !== 'tcp' || port < first || port > last) return false
  return address === null || [ip, ip.includes(':') ? '::' : '0.0.0.0'].some((each) => isSameIp(each, address))
}

function listContainerNames({ project, services }: Application): readonly string[] {
  return services.map(({ name, containerName }) => containerName ?? `${project}-${name}-1`)
}
