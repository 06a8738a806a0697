/** Determines how a service moves from its old settings to its new ones. */
import type { Json, PerHost, Renderer } from '../../../../renderers/renderer.ts'
import { isConfigOfGuest } from '../../../../renderers/shared/guests/config-path.ts'
import { sortedEntries } from '../../../../renderers/shared/collections.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import type { PlannerOptions } from '../planner-options.ts'
import { changedSecretIds } from './shared-secret.ts'
import type { PlannedTransition } from './draft.ts'

type LiveGuestSettings = NonNullable<PlannerOptions['liveGuestSettings']>

/**
 * Falls back to the effects that the changed files declare if the service's renderer no longer exists, or if either
 * revision was rendered by another version of it. Lost hosts are ignored.
 */
export function resolveTransition(
  before: LabRendering,
  after: LabRendering,
  service: string,
  renderers: readonly Renderer[],
  lost: readonly string[],
  live: LiveGuestSettings = {},
): PlannedTransition {
  const renderer = renderers.find((candidate) => candidate.service === service)
  if (renderer === undefined) return { kind: 'rolling' }
  const old = serviceSettings(before, service, lost)
  const next = serviceSettings(after, service, lost)
  const versions = [...old.versions, ...next.versions]
  if (versions.some((version) => version !== renderer.version))
    return { kind: 'unexplained', reason: `${service} was rendered by another version of quorate` }
  const found = hostsWithAsFoundChanges(before, after, service)
  const secrets = changedSecretIds(before, after, service)
  const transition = renderer.transition(old.settings, next.settings, secrets, found, live)
  if (found.size === 0 || transition.kind !== 'rolling') return transition
  return { kind: 'unexplained', reason: `${service} has as-found files` }
}

/**
 * The live settings for a plan that has not asked the nodes. A VM that quorate creates without a cloud-init drive is
 * taken to have only its deployed lines, so that the plan, like the deployment, does not reboot it for a new address.
 */
export function assumeGuestsWithoutCloudInit(before: LabRendering, after: LabRendering): LiveGuestSettings {
  const findConfig = ({ hosts }: LabRendering, vmid: number) =>
    Object.values(hosts)
      .flatMap(({ parts }) => parts.flatMap(({ files }) => files))
      .find(({ path }) => isConfigOfGuest(path, vmid))
  const live: Record<string, string[]> = {}
  for (const { vmid, lacksCloudInit } of Object.values(after.guests ?? {})) {
    if (lacksCloudInit !== true) continue
    const old = findConfig(before, vmid)
    const next = findConfig(after, vmid)
    if (old === undefined || next === undefined || old.content === next.content) continue
    live[next.path] = Object.values(old.entries ?? {}).map((line) => line.replace(/\n$/, ''))
  }
  return live
}

/**
 * Returns the hosts on which the service changes a file that is kept verbatim ("as found") in the old or the new
 * revision.
 */
function hostsWithAsFoundChanges(before: LabRendering, after: LabRendering, service: string): ReadonlySet<string> {
  const serviceFiles = (rendering: LabRendering, host: string) =>
    (rendering.hosts[host]?.parts ?? []).filter((part) => part.service === service).flatMap(({ files }) => files)
  const hasAsFoundChange = (host: string) => {
    const [old, next] = [serviceFiles(before, host), serviceFiles(after, host)]
    if (![...old, ...next].some(({ asFound }) => asFound === true)) return false
    return next.some(({ path, content, asFound }) => {
      const previous = old.find((file) => file.path === path)
      return previous !== undefined && previous.content !== content && (asFound ?? previous.asFound) === true
    })
  }
  return new Set(Object.keys(after.hosts).filter(hasAsFoundChange))
}

function serviceSettings(rendering: LabRendering, service: string, lost: readonly string[]) {
  const entries = sortedEntries(rendering.hosts).flatMap(([host, bundle]) =>
    !lost.includes(host) && Object.hasOwn(bundle.services, service) ? [{ host, ...bundle.services[service] }] : [],
  ) as readonly { readonly host: string; readonly version: number; readonly settings: Json }[]
  const settings: PerHost<Json> = Object.fromEntries(entries.map((entry) => [entry.host, entry.settings]))
  return { settings, versions: new Set(entries.map((entry) => entry.version)) }
}
