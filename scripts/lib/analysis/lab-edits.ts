/**
 * Names what the user edited, where no effect does. The steps cannot tell, because one edit may change the files of many
 * services. Pure.
 */
import { isDeepStrictEqual } from 'node:util'
import type { Lab, LabEdit, LabEffect, Renderer, Host } from '../../../renderers/renderer.ts'
import { compareEntries, listChangedKeys } from '../../../renderers/shared/model/compare-entries.ts'
import type { Rollout } from '../rollout/rollout.ts'
import { listHandovers, type Renderings } from './handover-effects.ts'

interface LabEditInputs {
  readonly before: Lab
  readonly after: Lab
  readonly renderings: Renderings
  readonly rollout: Rollout
  readonly effects: readonly LabEffect[]
  readonly renderers: readonly Renderer[]
}

/** Empty if the hosts are not affected. */
export function listLabEdits(inputs: LabEditInputs): readonly LabEdit[] {
  const { before, after, renderings, rollout, effects } = inputs
  if (rollout.waves.length === 0 && effects.length === 0) return []
  // "Removes wiki" would alarm a reader if an application continues the item's project.
  const continued = new Set(listHandovers(renderings).flatMap(({ item, to }) => (to === 'application' ? item : [])))
  const services = describeServices(inputs).filter(
    ({ action, part = '' }) => action !== 'Removes' || !continued.has(part),
  )
  const edits = [...describeNetworks(inputs), ...describeHosts(inputs), ...services]
  for (const [subject, key] of Object.entries({ 'SSH settings': 'management', domain: 'domain' } as const)) {
    if (Object.keys(before.hosts).length > 0 && !isDeepStrictEqual(before[key], after[key]))
      edits.push({ action: 'Changes the', subject, noun: 'setting' })
  }
  for (const { name, old, next } of compareEntries(renderings.before.secrets, renderings.after.secrets)) {
    if (old === undefined || next === undefined || next.fingerprint === 'unset') continue
    const verb = old.fingerprint === 'unset' ? 'Sets' : 'Changes'
    edits.push({ action: `${verb} the secret`, subject: name, noun: 'secret' })
  }
  for (const { name } of compareEntries(before.asFound, after.asFound))
    edits.push({ action: 'Changes the imported files of', subject: name.replace(/\/.*/, ''), noun: 'host' })
  return edits
}

const networkLabels = {
  mtu: 'MTU',
  subnets: 'subnets',
  vlan: 'VLAN',
  bridge: 'bridge',
  gateway: 'gateway',
  router: 'router',
}

function describeNetworks({ before, after, rollout }: LabEditInputs): readonly LabEdit[] {
  const change = rollout.waves.length === 0 ? 'Records' : 'Changes'
  return compareEntries(before.networks, after.networks).flatMap(({ name, old, next }) => {
    const edit = (verb: string) => [{ action: `${verb} the network`, subject: name, noun: 'network' }]
    if (old === undefined || next === undefined) return edit(old === undefined ? 'Adds' : 'Removes')
    const keys = listChangedKeys(old, next)
    const label = findLabel(keys, networkLabels)
    return keys.length === 0 ? [] : edit(label === undefined ? change : `${change} the ${label} of`)
  })
}

const hostLabels = { addresses: 'network', tags: 'tags' }
const keysWithEffects = new Set(['timeoutFactor', 'debian'])
/** These describe a host to quorate. What a step applies of a guest has an effect of its own. */
const descriptiveKeys = new Set(['title', 'memoryMiB', 'reachedAt', 'guest'])

/** Hosts that are added or removed have effects of their own. */
function describeHosts({ before, after, rollout, effects }: LabEditInputs): readonly LabEdit[] {
  const described = new Set(
    effects.filter(({ kind, noun }) => noun === 'guest' && kind !== 'guest-rebooted').map(({ subject }) => subject),
  )
  const listSubjects = (kind: string) => effects.filter((each) => each.kind === kind).map(({ subject }) => subject)
  const [unapplied, recorded] = [listSubjects('network-recorded'), listSubjects('settings-recorded')]
  const parts = new Set(rollout.waves.flat().map(({ part }) => part))
  // A host's addresses include the prefix and the gateway of their network.
  const networks = new Set(compareEntries(before.networks, after.networks).map(({ name }) => name))
  return compareEntries(before.hosts, after.hosts).flatMap(({ name, old, next }) => {
    if (old === undefined || next === undefined) return []
    const isReaddressed = compareEntries(old.addresses, next.addresses).some((each) => !networks.has(each.name))
    const keys = listChangedKeys(old, next).filter((key) =>
      key === 'addresses' ? isReaddressed && !unapplied.includes(name) : !keysWithEffects.has(key),
    )
    if (keys.length === 0 || described.has(name)) return []
    if (keys.every((key) => descriptiveKeys.has(key)) && !parts.has(`proxmox.guest.${name}`))
      return recorded.length > 0 ? [] : [{ action: 'Records new settings for', subject: name, noun: 'host' }]
    return [{ action: `Changes the ${findLabel(keys, hostLabels) ?? 'settings'} of`, subject: name, noun: 'host' }]
  })
}

function describeServices({ before, after, rollout, effects, renderers }: LabEditInputs): readonly LabEdit[] {
  const steps = rollout.waves.flat()
  const [services, parts] = [new Set(steps.map(({ service }) => service)), new Set(steps.map(({ part }) => part))]
  const hasPortEffects = effects.some(({ kind }) => /^(?:port|firewall)-/.test(kind))
  return renderers.flatMap((renderer) => {
    // An edit of a part that does not change, such as one of a file that no host gets, is left out.
    if (renderer.edits !== undefined)
      return renderer
        .edits(before, after)
        .filter(({ part }) => part === undefined || steps.length === 0 || parts.has(part))
    const { service } = renderer
    const [old, next] = [before.services[service], after.services[service]]
    // A warning about leases does not say what was edited.
    const isDescribed = () => renderer.effects?.(before, after).some(({ kind }) => kind !== 'lease-outdated') === true
    if (isDeepStrictEqual(old, next) || isDescribed()) return []
    // The ports that open or close say more than the name of their packet filter.
    if (renderer.filtering !== undefined && old !== undefined && hasPortEffects) return []
    const action = next === undefined ? 'Removes' : services.has(service) ? 'Configures' : 'Changes the settings of'
    return [{ action, subject: service, noun: 'service' }]
  })
}

/** Returns the label of the only changed key. */
function findLabel(keys: readonly string[], labels: Readonly<Record<string, string>>): string | undefined {
  return keys.length === 1 ? labels[keys[0] ?? ''] : undefined
}

/** Returns one line per renamed host. Hosts are matched by VMID or node ID. */
export function describeRenamedHosts(before: Lab, after: Lab): string {
  const removed = Object.values(before.hosts).filter(({ name }) => !Object.hasOwn(after.hosts, name))
  let text = ''
  for (const host of Object.values(after.hosts)) {
    if (Object.hasOwn(before.hosts, host.name)) continue
    const previous = removed.find((other) => hostIdentity(other) === hostIdentity(host))
    if (previous === undefined) continue
    const advice = `, but a node's file must be named after the server's hostname, which quorate does not change. Rename the file back to nodes/${previous.name}.yaml, or rename the server first`
    text += `${previous.name} is renamed to ${host.name}${host.kind === 'guest' ? '' : advice}\n`
  }
  return text
}

function hostIdentity({ kind, id, guest }: Host): string {
  return `${kind} ${guest?.vmid ?? id ?? ''}`
}
