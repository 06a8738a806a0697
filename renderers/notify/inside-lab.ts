/** Finds targets that depend on the lab whose failure they should report. */
import {
  labFile,
  listNodes,
  serviceDefinition,
  warningFinding,
  type Finding,
  type Host,
  type Lab,
} from '../renderer.ts'
import type { AcmeCertificate } from '../shared/certificates/acme-certificates.ts'
import { listAlertTargets, listMessageTargets, type AlertTarget } from '../shared/health/alert-targets.ts'

type Frontend = {
  readonly listen: readonly { readonly certificate?: string }[]
  readonly backend?: string
  readonly routes?: object
}

/** One target outside the lab is enough. A secret URL is assumed to be outside. */
export function checkTargetsOutsideLab(lab: Lab): readonly Finding[] {
  // With several nodes, the heartbeat continues when the target's node fails.
  const hasHeartbeat = Object.values(listAlertTargets(lab)).some(({ kind }) => kind === 'heartbeat')
  if (hasHeartbeat && listNodes(lab).length === 1) return []
  const targets = listMessageTargets(lab)
  const findings = targets.flatMap(([name, target]) => {
    const dependency = describeDependency(lab, target)
    if (dependency === null) return []
    const at = { file: labFile, path: ['notify', name, target.kind] }
    const help = 'have at least one target outside the lab'
    return [{ ...warningFinding('notify-inside-lab', at, `"${name}" ${dependency}`, help), onKey: true }]
  })
  return findings.length === targets.length ? findings : []
}

function describeDependency(lab: Lab, target: AlertTarget): string | null {
  const server = findServerName(target)
  if (server === null) return null
  const host = Object.values(lab.hosts).find((candidate) => isNameOfHost(lab, candidate, server))
  if (host !== undefined)
    return `is on ${host.name}, so alerts cannot reach it while ${host.guest?.node ?? host.name} is down`
  const source = describeSharedName(lab, server, target.kind !== 'email')
  return source === null ? null : `is at ${server}, ${source}, so alerts cannot reach it while the lab is down`
}

function findServerName(target: AlertTarget): string | null {
  if (target.kind === 'email') return target.host.toLowerCase().replace(/\.$/, '')
  return target.url === null ? null : new URL(target.url).hostname.replaceAll(/^\[|[\].]$/g, '')
}

function isNameOfHost({ domain }: Lab, { name, addresses, reachedAt }: Host, server: string): boolean {
  const attachments = Object.values(addresses)
  const names =
    domain === null ? [] : [`${name}.${domain}`, ...attachments.map(({ network }) => `${name}.${network}.${domain}`)]
  return (
    [name, reachedAt, ...names].includes(server) ||
    attachments.some((each) => each.addresses.some(({ ip }) => ip === server))
  )
}

function describeSharedName(lab: Lab, server: string, isHttp: boolean): string | null {
  const virtualIps = Object.values(lab.networks).flatMap(({ router, virtual = {} }) =>
    router.concat(...Object.values(virtual)),
  )
  if (virtualIps.includes(server)) return 'a virtual IP of the lab'
  const haproxy = serviceDefinition<{ readonly frontends: Readonly<Record<string, Frontend>> }>(lab, 'haproxy')
  const frontends = Object.values(haproxy?.frontends ?? {})
  if (frontends.some(({ routes = {} }) => Object.hasOwn(routes, server))) return "a route of the lab's HAProxy"
  // A wildcard also covers names that are hosted elsewhere, so it counts only if HAProxy serves all of them.
  const catchAll = frontends.flatMap(({ backend, listen }) => (isHttp && backend !== undefined ? listen : []))
  const wildcard = server.replace(/^[^.]+/, '*')
  const acme = serviceDefinition<{ readonly certificates: Readonly<Record<string, AcmeCertificate>> }>(lab, 'acme')
  const found = Object.entries(acme?.certificates ?? {}).find(
    ([name, { names }]) =>
      names.includes(server) || (names.includes(wildcard) && catchAll.some(({ certificate }) => certificate === name)),
  )
  return found === undefined ? null : `a name of the lab's certificate "${found[0]}"`
}
