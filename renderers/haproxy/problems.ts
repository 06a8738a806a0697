import { warningFinding, errorFinding, serviceDefinition, serviceLabPath, type Finding, type Lab } from '../renderer.ts'
import { formatDidYouMeanHelp } from '../shared/did-you-mean.ts'
import { errorsForUnknownHostsInList } from '../shared/unknown-name.ts'
import { validateChallengeListeners } from './acme-challenge.ts'
import type { HaproxyFrontendDefinition } from './definition.ts'
import { validateHaproxyListenAddresses } from './listen-problems.ts'
import { validateHaproxyBackendServers } from './server-problems.ts'
import type { HaproxyService } from './schema.ts'
import { validateHaproxyTls } from './tls-problems.ts'

/**
 * Finds errors that `haproxy -c` reports only on the host or not at all, such as a route to a missing backend, two
 * frontends that split the traffic of one port, or a port used by another daemon.
 */
export function validateHaproxyService(lab: Lab): readonly Finding[] {
  const service = serviceDefinition<HaproxyService>(lab, 'haproxy')
  if (service === null) return []
  const frontends = Object.entries(service.frontends)
  return [
    ...errorsForUnknownHostsInList(lab, service.hosts, serviceLabPath('haproxy', 'hosts')),
    ...validateHaproxyListenAddresses(lab, service),
    ...validateChallengeListeners(lab, service),
    ...frontends.flatMap(([name, frontend]) => [
      ...checkHasBackend(name, frontend),
      ...checkHttpOnlyKeys(name, frontend),
      ...backendReferences(name, frontend).flatMap((target) => checkBackendReference(service, frontend, target)),
    ]),
    ...validateHaproxyTls(lab, service),
    ...checkUnusedBackends(service),
    ...validateHaproxyBackendServers(lab, service),
  ]
}

interface BackendReference {
  readonly backend: string
  readonly path: readonly string[]
}

function backendReferences(
  name: string,
  { backend, routes = {} }: HaproxyFrontendDefinition,
): readonly BackendReference[] {
  const defaultBackend = backend === undefined ? [] : [{ backend, path: ['frontends', name, 'backend'] }]
  return [
    ...defaultBackend,
    ...Object.entries(routes).map(([host, to]) => ({ backend: to, path: ['frontends', name, 'routes', host] })),
  ]
}

function checkBackendReference(
  service: HaproxyService,
  { mode = 'http' }: HaproxyFrontendDefinition,
  target: BackendReference,
): readonly Finding[] {
  const at = serviceLabPath('haproxy', ...target.path)
  const backend = service.backends[target.backend]
  if (backend === undefined) {
    const help = formatDidYouMeanHelp(target.backend, Object.keys(service.backends), 'backend')
    return [errorFinding('unknown-backend', at, `there is no backend "${target.backend}"`, help)]
  }
  const backendMode = backend.mode ?? 'http'
  if (backendMode === mode) return []
  const message = `the frontend uses ${mode} mode, but the backend "${target.backend}" uses ${backendMode} mode`
  return [errorFinding('modes-differ', at, message, 'give both the same "mode:" (the default is http)')]
}

function checkHasBackend(name: string, frontend: HaproxyFrontendDefinition): readonly Finding[] {
  const redirectsAll =
    frontend.redirect !== undefined && frontend.listen.every(({ certificate }) => certificate === undefined)
  if (redirectsAll || backendReferences(name, frontend).length > 0) return []
  const message = `the frontend "${name}" has no backend, so every client gets an error`
  return [
    errorFinding('leads-nowhere', serviceLabPath('haproxy', 'frontends', name), message, 'add "backend:" or "routes:"'),
  ]
}

/** In tcp mode HAProxy does not parse requests, so it would ignore "redirect" and "routes". */
function checkHttpOnlyKeys(name: string, frontend: HaproxyFrontendDefinition): readonly Finding[] {
  if (frontend.mode !== 'tcp') return []
  const keys = (['redirect', 'routes'] as const).filter((key) => frontend[key] !== undefined)
  return keys.map((key) => {
    const at = serviceLabPath('haproxy', 'frontends', name, key)
    const message = `"${key}" has no effect, because "${name}" uses tcp mode, in which HAProxy does not parse requests`
    return {
      ...errorFinding('needs-http', at, message, `remove "${key}:", or remove "mode: tcp" here and in its backends`),
      onKey: true,
    }
  })
}

function checkUnusedBackends(service: HaproxyService): readonly Finding[] {
  const targets = Object.entries(service.frontends).flatMap(([frontend, definition]) =>
    backendReferences(frontend, definition),
  )
  const used = new Set(targets.map(({ backend }) => backend))
  const names = Object.keys(service.backends).filter((name) => !used.has(name))
  return names.map((name) => {
    const at = serviceLabPath('haproxy', 'backends', name)
    const help = 'use it in a frontend, or remove it'
    return { ...warningFinding('backend-unused', at, `no frontend uses the backend "${name}"`, help), onKey: true }
  })
}
