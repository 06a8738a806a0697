/** Finds the places where a service's file puts the service on a guest that quorate never logs in to. */
import {
  errorFinding,
  hostDefinitionFile,
  isHostSelected,
  isManagedHost,
  keyErrorFinding,
  serviceLabPath,
  type Finding,
  type Host,
  type Json,
  type Lab,
  type LabPath,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { cachedServicePlacement, addServiceNetworkFlowsToLab, enabledRenderers } from './service-settings.ts'

/** A key or a value in a service's file that selects a guest. */
interface HostMention {
  readonly path: LabPath['path']
  readonly text: string
  readonly isKey: boolean
}

/** The lab must have no errors and must include its flows. */
export function findServicesOnOtherGuests(lab: Lab, renderers: readonly Renderer[]): readonly Finding[] {
  if (Object.values(lab.hosts).every(isManagedHost)) return []
  const findings: Finding[] = []
  for (const renderer of enabledRenderers(lab, renderers)) {
    for (const name of cachedServicePlacement(lab, renderer).skipped) {
      const guest = lab.hosts[name]!
      for (const mention of findPlacingMentions(lab, renderer, guest))
        findings.push(needsLoginError(renderer, guest, mention))
    }
    // A deployment logs in to the quorum device to set it up, although the device gets no settings.
    const device = lab.hosts[renderer.quorumDevice?.(lab)?.host ?? '']
    if (device === undefined || isManagedHost(device)) continue
    const mentions = listMentions(lab.services[renderer.service] ?? null, device, [])
    const mention = mentions.find(({ text }) => text === device.name) ?? { path: [], text: device.name, isKey: false }
    findings.push(needsLoginError(renderer, device, mention))
  }
  return findings
}

/**
 * For a lab in which services have reported errors. Those may only follow from the guest being in the wrong list.
 * Renderers expect a valid lab, so nothing is found if one throws.
 */
export function tryFindServicesOnOtherGuests(lab: Lab, renderers: readonly Renderer[]): readonly Finding[] {
  if (Object.values(lab.hosts).every(isManagedHost)) return []
  try {
    return findServicesOnOtherGuests(addServiceNetworkFlowsToLab(lab, renderers), renderers)
  } catch {
    return []
  }
}

/**
 * A file can also name the guest as a client or a target, and only the renderer knows which key means what. So each
 * mention of the name is tried as the only one that selects the guest.
 */
function findPlacingMentions(lab: Lab, renderer: Renderer, guest: Host): readonly HostMention[] {
  const definition = lab.services[renderer.service] ?? null
  const mentions = listMentions(definition, guest, [])
  const isPlacedWithout = (removed: readonly HostMention[]) => {
    const paths = new Set(removed.map(({ path }) => JSON.stringify(path)))
    const services = { ...lab.services, [renderer.service]: omitPaths(definition, paths, []) }
    try {
      return Object.hasOwn(renderer.settings({ ...lab, services }), guest.name)
    } catch {
      // The renderer needs a key that was removed.
      return null
    }
  }
  return mentions.filter((mention) => {
    if (mention.text !== guest.name) return false
    const others = mentions.filter(({ path }) => !path.every((step, index) => step === mention.path[index]))
    const isPlaced = isPlacedWithout(others)
    if (isPlaced === null) return isPlacedWithout([mention]) === false
    return isPlaced && isPlacedWithout([...others, mention]) !== true
  })
}

function listMentions(value: Json, guest: Host, path: LabPath['path']): readonly HostMention[] {
  if (typeof value === 'string') return isHostSelected(guest, [value]) ? [{ path, text: value, isKey: false }] : []
  return listChildren(value).flatMap(([step, child]) => {
    const inner = listMentions(child, guest, [...path, step])
    // In `guests: [a, b]`, the key is the name of a setting and not the group of all guests.
    if (typeof step !== 'string' || (step === 'guests' && Array.isArray(child))) return inner
    return isHostSelected(guest, [step]) ? [{ path: [...path, step], text: step, isKey: true }, ...inner] : inner
  })
}

function omitPaths(value: Json, paths: ReadonlySet<string>, path: LabPath['path']): Json {
  if (value === null || typeof value !== 'object') return value
  const kept = listChildren(value)
    .filter(([step]) => !paths.has(JSON.stringify([...path, step])))
    .map(([step, child]) => [step, omitPaths(child, paths, [...path, step])] as const)
  return Array.isArray(value) ? kept.map(([, child]) => child) : Object.fromEntries(kept)
}

function listChildren(value: Json): readonly (readonly [string | number, Json])[] {
  if (value === null || typeof value !== 'object') return []
  return Array.isArray(value) ? [...(value as readonly Json[]).entries()] : Object.entries(value)
}

function needsLoginError({ service }: Renderer, guest: Host, { path, isKey }: HostMention): Finding {
  const message = `${service} needs a login on ${guest.name}, but quorate never logs in to a guest with "os: other"`
  const help = `remove ${guest.name} here or, if it runs Debian or Ubuntu, change "os" in ${hostDefinitionFile(guest)}`
  const createError = isKey ? keyErrorFinding : errorFinding
  return createError('service-needs-login', serviceLabPath(service, ...path), message, help)
}
