/** Derives the effects of a change from the old lab, the new lab and the rollout. Pure. */
import { isDeepStrictEqual } from 'node:util'
import {
  defineEffect,
  listNodes,
  effectSeverities,
  setDifference,
  isManagedHost,
  type Lab,
  type LabEffect,
  type UpgradableProgram,
  type Renderer,
  type Host,
} from '../../../renderers/renderer.ts'
import { parseBackupKeyPath } from '../../../renderers/shared/model/backups.ts'
import { getOwn, unique } from '../../../renderers/shared/collections.ts'
import { listNextBootEffects } from '../rollout/next-boot-effects.ts'
import { listUnusedUnitEffects } from '../rollout/unused-unit-effects.ts'
import type { Rollout, Step } from '../rollout/rollout.ts'
import { typicalSeconds } from '../rollout/typical-times.ts'
import { cachedServiceSettings, enabledRenderers } from '../definition/service-settings.ts'
import { findStorageDependants } from '../bundle/guests/storage-dependants.ts'
import { describeCloudInitKeys } from './cloud-init-key-effects.ts'
import { describeFolders } from './folder-effects.ts'
import { addHandoverEffects } from './handover-effects.ts'
import { describeInterruptions } from './interruption-effects.ts'
import { describeRecordedFacts } from './recorded-effects.ts'
import { describeOrphanedAddresses } from './orphaned-addresses.ts'
import { describePorts } from './port-effects.ts'
import { describeLeftoverFiles } from './leftover-effects.ts'
import { describeHidingMounts } from './mount-effects.ts'
import { describeChangedProbe, findChangedProbes } from '../rollout/changed-probes.ts'
import {
  listVmidsWithoutDefaultBackups,
  warnAboutDefaultBackups,
  withoutDefaultBackups,
} from './default-backup-effects.ts'
import { describeNewPrograms } from './program-effects.ts'
import type { BackedUpVmids } from '../bundle/guests/backed-up-vmids.ts'
import type { LabRendering } from '../bundle/rendering.ts'

const nodeJoins = defineEffect('node-joins', 'info', 'Adds the node', 'node', false)
const nodeLeaves = defineEffect('node-leaves', 'notice', 'Removes the node', 'node', false)
const rebooted = defineEffect('guest-rebooted', 'outage', 'Reboots', 'guest')
const reencrypted = defineEffect('secrets-reencrypted', 'info', 'Re-encrypts', 'file')
const backupKeyReplaced = defineEffect('backup-key-replaced', 'loss', 'Replaces the backup key of', 'storage')
const policyChanged = defineEffect('policy-changed', 'info', 'Changes the', 'setting')

export interface EffectInputs {
  /** Null if the old lab is unknown. The effects then come from the rollout alone. */
  readonly before: Lab | null
  readonly after: Lab
  readonly renderings?: { readonly before: LabRendering; readonly after: LabRendering }
  readonly backedUp?: BackedUpVmids | undefined
  readonly rollout: Rollout
  readonly renderers: readonly Renderer[]
  /**
   * True if the secrets were re-encrypted with a new data key. Only decrypting them could then show whether any value
   * changed.
   */
  readonly isReencrypted?: boolean
}

/** Lists the effects of a change, most severe first. */
export function listLabChangeEffects(inputs: EffectInputs): readonly LabEffect[] {
  const { before, after, renderings, rollout, renderers, isReencrypted } = inputs
  const steps = rollout.waves.flat()
  const detail = 'The secrets are encrypted with a new key. The deployment checks whether any value changed.'
  const probes =
    renderings === undefined ? [] : findChangedProbes(renderings.before.hosts, renderings.after.hosts, steps)
  const all = [
    ...(renderings === undefined ? [] : describeNewPrograms(renderings, abbreviate)),
    ...(renderings === undefined ? [] : describeFolders(renderings, abbreviate)),
    ...(before === null ? [] : describeLabsAsRendered(before, inputs)),
    ...(renderings === undefined ? [] : describeCloudInitKeys(renderings)),
    ...probes.map((probe) => describeChangedProbe(probe, abbreviate)),
    ...describeReplacedBackupKeys(steps),
    ...describeReboots(steps),
    ...listNextBootEffects(rollout),
    ...describeInterruptions(steps, abbreviate),
    ...describeLeftoverFiles(steps, abbreviate),
    ...listUnusedUnitEffects(rollout, abbreviate),
    ...(isReencrypted === true ? [reencrypted('the secrets', detail)] : []),
  ]
  const withHandovers = renderings === undefined ? all : addHandoverEffects(all, renderings, abbreviate)
  return addStorageEffects(after, renderers, withHandovers).toSorted(
    (a, b) => effectSeverities.indexOf(a.severity) - effectSeverities.indexOf(b.severity),
  )
}

/** The old lab may have been rendered by a version with other defaults. */
function describeLabsAsRendered(before: Lab, { after, backedUp, renderers }: EffectInputs): readonly LabEffect[] {
  const vmids = backedUp === undefined ? [] : listVmidsWithoutDefaultBackups(before, after, backedUp)
  const effects = describeLabs(withoutDefaultBackups(before, vmids), after, renderers)
  return warnAboutDefaultBackups(effects, after, vmids)
}

function describeLabs(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  const [oldNodes = [], nodes = []] = [before, after].map((lab) => listNodes(lab).map(({ name }) => name))
  return [
    ...setDifference(nodes, oldNodes).map((node) => nodeJoins(node, `${node} joins the lab.`)),
    ...setDifference(oldNodes, nodes).map((node) => nodeLeaves(node, describeDeparture(before, node))),
    ...renderers.flatMap((renderer) => renderer.effects?.(before, after) ?? []),
    ...describeGuestSystemChanges(before, after, renderers),
    ...describeRecordedFacts(before, after),
    ...describeLeftServices(before, after, renderers),
    ...describeOrphanedAddresses(before, after, renderers),
    ...describeHidingMounts(before, after, renderers),
    ...describePorts(before, after, renderers, abbreviate),
    ...(oldNodes.length === 0 ? [] : describePolicies(before, after, renderers)),
  ]
}

function describeDeparture(before: Lab, node: string): string {
  const cluster = Object.hasOwn(before.services, 'corosync') ? "the cluster's passwords and keys, " : ''
  const secrets = `${cluster}its VPN keys, its certificates and the saved versions of its files`
  return `${node} leaves the lab, and its services stop. The deployment then deletes the secrets on it: ${secrets}.`
}

function describePolicies(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  const effects: LabEffect[] = []
  const compare = (name: string, old: unknown, next: unknown) => {
    if (!isDeepStrictEqual(old, next)) effects.push(policyChanged(name, `Later runs use the new ${name}.`))
  }
  compare('update policy', before.upkeep, after.upkeep)
  compare('package policy', before.packages, after.packages)
  compare('timeout factor', statedTimeoutFactors(before, after), statedTimeoutFactors(after, before))
  for (const { service, program } of renderers) {
    if (program !== undefined && Object.hasOwn(before.services, service) && Object.hasOwn(after.services, service))
      compare(`${service} version`, installCommands(program(before)), installCommands(program(after)))
  }
  return effects
}

/** Leaves out the hosts that only this lab has, because adding or removing a host changes no policy. */
function statedTimeoutFactors({ timeoutFactor, hosts }: Lab, other: Lab): readonly unknown[] {
  const overriding = Object.values(hosts).filter(
    (host) => host.timeoutFactor !== undefined && Object.hasOwn(other.hosts, host.name),
  )
  return [timeoutFactor, Object.fromEntries(overriding.map((host) => [host.name, host.timeoutFactor]))]
}

function installCommands(program: UpgradableProgram | null): readonly string[] | undefined {
  return program?.install(program.hosts[0] ?? '')
}

/** Only the steps show that a secret has changed. */
function describeReplacedBackupKeys(steps: readonly Step[]): readonly LabEffect[] {
  const changes = steps.flatMap(({ writes }) => writes.flatMap((write) => write.changes))
  const storages = changes.flatMap(({ kind, path }) => (kind === 'changed' ? (parseBackupKeyPath(path) ?? []) : []))
  return unique(storages).map((id) =>
    backupKeyReplaced(
      id,
      `Earlier backups on ${id} need the old key. Unless the lab still has that key, or no backup needs it, the deployment stops without --accept-loss key@${id}.`,
    ),
  )
}

function describeReboots(steps: readonly Step[]): readonly LabEffect[] {
  const guests = unique(steps.flatMap(({ restarts = [] }) => restarts))
  return guests.map((name) => rebooted(name, `${name} reboots to apply its new settings.`, typicalSeconds.rebootGuest))
}

function abbreviate(names: readonly string[]): string {
  const all = names.join(', ')
  const abbreviated = `${names.slice(0, 3).join(', ')} and ${names.length - 3} more`
  return names.length > 4 && abbreviated.length < all.length ? abbreviated : all
}

const loginEnded = defineEffect('guest-login-ended', 'notice', 'Stops logging in to', 'guest')
const loginStarted = defineEffect('guest-login-started', 'notice', 'Starts logging in to', 'guest')
const systemChanged = defineEffect('guest-system-changed', 'notice', 'Changes the declared system of', 'guest')

/** What a change of a guest's `os` means. */
function describeGuestSystemChanges(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  return Object.values(after.hosts).flatMap((next) => {
    const { name } = next
    const old = before.hosts[name]
    if (old?.guest == null || next.guest === null || old.guest.os === next.guest.os) return []
    if (!isManagedHost(next)) return loginEnded(name, describeLoginEnd(name, listServices(before, name, renderers)))
    if (!isManagedHost(old)) return loginStarted(name, describeLoginStart(next))
    return systemChanged(name, `${name} is now treated as ${systemName(next)}. The guest is not reinstalled.`)
  })
}

const servicesLeft = defineEffect('guest-services-left', 'notice', 'Leaves services running on', 'guest')

/** A forgotten DHCP server, for example, keeps handing out leases. */
function describeLeftServices(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  return Object.values(before.hosts).flatMap((host) => {
    const { name, kind } = host
    if (kind !== 'guest' || !isManagedHost(host) || Object.hasOwn(after.hosts, name)) return []
    const isRenamed = Object.values(after.hosts).some(({ guest }) => guest?.vmid === host.guest?.vmid)
    if (isRenamed || getOwn(after.guestsToDestroy ?? {}, name)?.host.guest.vmid === host.guest?.vmid) return []

    const services = listServices(before, name, renderers).join(', ')
    const detail = `${name} keeps its files for ${services}, and those services keep running until you stop them or the guest.`
    return services === '' ? [] : [servicesLeft(name, detail)]
  })
}

function describeLoginEnd(name: string, services: readonly string[]): string {
  const left =
    services.length === 0
      ? ''
      : ` Its files for ${services.join(', ')} stay, and those services keep running with their old settings until you stop them.`
  return `quorate no longer logs in to ${name}, updates it or checks it for drift.${left} The guest is not reinstalled.`
}

function describeLoginStart(host: Host): string {
  const { name } = host
  return [
    `quorate manages ${name} as ${systemName(host)} from now on, and needs SSH access to it. The guest is not reinstalled.`,
    'Files that quorate did not write, or that were edited since, are not replaced without your consent.',
    'If it still has files from an earlier deployment, the steps may differ from this plan.',
    `If its host key is not known, run: quorate trust ${name}`,
  ].join(' ')
}

function listServices(lab: Lab, host: string, renderers: readonly Renderer[]): readonly string[] {
  const running = enabledRenderers(lab, renderers)
  return running.filter((each) => Object.hasOwn(cachedServiceSettings(lab, each), host)).map(({ service }) => service)
}

function systemName({ guest }: Host): string {
  return guest?.os === 'ubuntu' ? 'Ubuntu' : 'Debian'
}

const shutDown = defineEffect('dependant-stopped', 'outage', 'Shuts down and starts', 'guest')
const storageInterrupted = defineEffect('storage-interrupted', 'outage', 'Interrupts the storage', 'storage')
const restartHeld = defineEffect('restart-held', 'notice', 'Does not restart', 'guest')

/** Adds what else a guest's restart interrupts: the storages that it serves, and the guests that use them. */
function addStorageEffects(
  lab: Lab,
  renderers: readonly Renderer[],
  effects: readonly LabEffect[],
): readonly LabEffect[] {
  if (!effects.some(isRestart)) return effects
  const running = enabledRenderers(lab, renderers)
  const guestOrder = running.flatMap((renderer) => renderer.guestOrder?.(lab) ?? [])
  const servers = new Map(guestOrder.flatMap(({ name, serves }) => (serves === undefined ? [] : [[name, serves]])))
  const described = new Set<string>()
  return effects.flatMap((effect) => {
    const { subject: server, seconds } = effect
    const storages = isRestart(effect) ? servers.get(server) : undefined
    if (storages === undefined) return [effect]
    const dependants = findStorageDependants({ guestOrder }, [server])
    const blocker = dependants.find(({ name }) => lab.hosts[name]?.guest?.create?.restart === false)
    if (blocker !== undefined) {
      const reason = `${blocker.name} needs its storage and has "restart: false"`
      return [restartHeld(server, `${server} is not restarted, because ${reason}. The deployment prints the command.`)]
    }
    if (described.has(server)) return [effect]
    described.add(server)
    const down = [server, ...dependants.map(({ name }) => name)]
    const all = [effect]
    for (const { name, uses = {} } of dependants) {
      const [storage, host] = Object.entries(uses).find(([, each]) => down.includes(each)) ?? []
      const reason = `it uses the storage "${storage}" of ${host}`
      all.push(shutDown(name, `${name} is shut down while ${server} restarts, because ${reason}.`, seconds))
    }
    for (const id of storages) {
      const detail = `The storage "${id}" is offline while ${server} restarts, so a backup to it would fail.`
      if (!dependants.some(({ uses = {} }) => Object.hasOwn(uses, id))) all.push(storageInterrupted(id, detail))
    }
    return all
  })
}

function isRestart({ kind, severity }: LabEffect): boolean {
  return severity === 'outage' && (kind === 'guest-rebooted' || kind === 'guest-moved')
}
