/** Derives the effects of a change from the old lab, the new lab and the rollout. Pure. */
import { isDeepStrictEqual } from 'node:util'
import {
  defineEffect,
  listNodes,
  effectSeverities,
  setDifference,
  type Lab,
  type LabEffect,
  type UpgradableProgram,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { parseBackupKeyPath } from '../../../renderers/shared/model/backup-key.ts'
import { groupByKey, unique } from '../../../renderers/shared/collections.ts'
import { listNextBootEffects } from '../rollout/next-boot-effects.ts'
import type { Rollout, Step } from '../rollout/rollout.ts'
import { extractHostFromMemberId } from '../rollout/safety/interruption.ts'
import { typicalSeconds } from '../rollout/typical-times.ts'
import { allOtherPortsLabel, diffAllowedTraffic, type AllowedTrafficRule } from './reachability.ts'
import { describeGuestSystemChanges } from './guest-system-effects.ts'
import { addStorageEffects } from './storage-effects.ts'
import { describeLeftoverFiles } from './leftover-effects.ts'

const nodeJoins = defineEffect('node-joins', 'info', 'Adds the node', 'node', false)
const nodeLeaves = defineEffect('node-leaves', 'notice', 'Removes the node', 'node', false)
const rebooted = defineEffect('guest-rebooted', 'outage', 'Reboots', 'guest')
const interrupted = defineEffect('service-interrupted', 'info', 'Interrupts', 'service')
const portOpened = defineEffect('port-opened', 'info', 'Opens', 'port')
const portClosed = defineEffect('port-closed', 'info', 'Closes', 'port')
const firewallRemoved = defineEffect('firewall-removed', 'unprotected', 'Removes the firewall of', 'host')
const reencrypted = defineEffect('secrets-reencrypted', 'info', 'Re-encrypts', 'file')
const backupKeyReplaced = defineEffect('backup-key-replaced', 'loss', 'Replaces the backup key of', 'storage')
const labRenamed = defineEffect('lab-renamed', 'notice', 'Renames the', 'lab')
const policyChanged = defineEffect('policy-changed', 'info', 'Changes the', 'setting')

export interface LabChangeEffectInputs {
  /** Null if the old lab is unknown. The effects then come from the rollout alone. */
  readonly before: Lab | null
  readonly after: Lab
  readonly rollout: Rollout
  readonly renderers: readonly Renderer[]
  /**
   * True if the secrets were re-encrypted with a new data key. Only decrypting them could then show whether any value
   * changed.
   */
  readonly isReencrypted?: boolean
}

/** Lists the effects of a change, most severe first. */
export function listLabChangeEffects({
  before,
  after,
  rollout,
  renderers,
  isReencrypted,
}: LabChangeEffectInputs): readonly LabEffect[] {
  const steps = rollout.waves.flat()
  const detail = 'The secrets are encrypted with a new key. The deployment checks whether any value changed.'
  const all = [
    ...(before === null ? [] : describeLabs(before, after, renderers)),
    ...describeReplacedBackupKeys(steps),
    ...describeReboots(steps),
    ...listNextBootEffects(rollout),
    ...describeInterruptions(steps),
    ...describeLeftoverFiles(steps, abbreviate),
    ...(isReencrypted === true ? [reencrypted('the secrets', detail)] : []),
  ]
  return addStorageEffects(after, renderers, all).toSorted(
    (a, b) => effectSeverities.indexOf(a.severity) - effectSeverities.indexOf(b.severity),
  )
}

function describeLabs(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  const [oldNodes = [], nodes = []] = [before, after].map((lab) => listNodes(lab).map(({ name }) => name))
  const policies = [
    [before.upkeep, after.upkeep, 'update policy'],
    [before.packages, after.packages, 'package policy'],
    [statedTimeoutFactors(before, after), statedTimeoutFactors(after, before), 'timeout factor'],
    ...renderers.flatMap(({ service, program }) =>
      program === undefined || [before, after].some(({ services }) => !Object.hasOwn(services, service))
        ? []
        : [[installCommands(program(before)), installCommands(program(after)), `${service} version`] as const],
    ),
  ] as const
  const release = `The hosts still belong to the lab ${before.name}. Before you deploy, run: quorate release HOSTS --apply`
  return [
    ...(before.name === after.name ? [] : [labRenamed('lab', release)]),
    ...setDifference(nodes, oldNodes).map((node) => nodeJoins(node, `${node} joins the lab.`)),
    ...setDifference(oldNodes, nodes).map((node) => nodeLeaves(node, `${node} leaves the lab, and its services stop.`)),
    ...renderers.flatMap((renderer) => renderer.effects?.(before, after) ?? []),
    ...describeGuestSystemChanges(before, after, renderers),
    ...describePorts(before, after, renderers),
    ...policies.flatMap(([previous, current, name]) =>
      oldNodes.length === 0 || isDeepStrictEqual(previous, current)
        ? []
        : [policyChanged(name, `Later runs use the new ${name}.`)],
    ),
  ]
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

/** Skips hosts that are added or removed, because those have effects of their own, unless a port is forwarded to them. */
function describePorts(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  const isInBothLabs = (name: string) => Object.hasOwn(before.hosts, name) === Object.hasOwn(after.hosts, name)
  // Skip the reachability comparison if its inputs are unchanged, because it takes a tenth of a large lab's planning
  // time.
  const [old, next] = [before, after].map(({ management, networks, services, hosts }) => {
    const commonHosts = Object.values(hosts).filter(({ name }) => isInBothLabs(name))
    return JSON.stringify([management, networks, services, commonHosts.map(({ addresses, tags }) => [addresses, tags])])
  })
  if (old === next) return []
  const { opens, closes } = diffAllowedTraffic(before, after, renderers)
  // A service that connects the nodes exposes nothing to guests or to the outside.
  const hasSameRules = renderers.every((each) => isDeepStrictEqual(each.filtering?.(before), each.filtering?.(after)))
  const isNode = (name: string) => Object.hasOwn(after.hosts, name) && after.hosts[name]?.kind === 'node'
  const describe = (rules: readonly AllowedTrafficRule[], isOpened: boolean) =>
    rules.flatMap(({ from, to, at }) => {
      const [sources, commonHosts] = [from.filter(isInBothLabs), to.filter(isInBothLabs)]
      return at.flatMap((port) => {
        const hosts = port.includes(' via ') ? to : commonHosts
        if (sources.length === 0 || hosts.length === 0) return []
        if (isOpened && port === allOtherPortsLabel)
          return hosts.map((host) => firewallRemoved(host, `${host} no longer filters any traffic.`))
        const detail = `${isOpened ? 'Opens' : 'Closes'} ${port} on ${abbreviate(hosts)} for ${abbreviate(sources)}.`
        const effect = (isOpened ? portOpened : portClosed)(port, detail)
        return [hasSameRules && [...sources, ...hosts].every(isNode) ? { ...effect, secondary: true as const } : effect]
      })
    })
  return [...describe(opens, true), ...describe(closes, false)]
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
  const guests = new Set(steps.flatMap(({ restarts = [] }) => restarts))
  return [...guests].map((guest) =>
    rebooted(guest, `${guest} reboots to apply its new settings.`, typicalSeconds.rebootGuest),
  )
}

/** One effect per service, with its longest interruption. Services on a rebooting guest are covered by the reboot. */
function describeInterruptions(steps: readonly Step[]): readonly LabEffect[] {
  const members = steps.flatMap(({ interrupts, maxSeconds, restarts = [], dependants = [] }) =>
    interrupts.flatMap((id) => {
      const host = extractHostFromMemberId(id)
      const isService =
        host !== '' && !id.includes(':') && !id.startsWith('guest.') && ![...restarts, ...dependants].includes(host)
      return isService && maxSeconds > 0 ? [{ service: id.slice(0, -host.length - 1), host, maxSeconds }] : []
    }),
  )
  return [...groupByKey(members, ({ service }) => service)].map(([service, entries]) => {
    const seconds = entries.reduce((longest, { maxSeconds }) => Math.max(longest, maxSeconds), 1)
    const hosts = unique(entries.map(({ host }) => host))
    const where = `${hosts.length > 1 ? 'each of ' : ''}${abbreviate(hosts)}`
    return interrupted(service, `${service} is interrupted for up to ${seconds} s on ${where}.`, seconds)
  })
}

function abbreviate(names: readonly string[]): string {
  return names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ')
}
