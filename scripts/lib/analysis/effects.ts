/** The effects of a change, from the two labs and the rollout. Pure. */
import { isDeepStrictEqual } from 'node:util'
import {
  defineEffect,
  nodesIn,
  severities,
  without,
  type Lab,
  type LabEffect,
  type Program,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { grouped } from '../rollout/grouped.ts'
import type { Rollout, Step } from '../rollout/rollout.ts'
import { hostOf } from '../rollout/safety/interruption.ts'
import { everything, reachChange, type Passage } from './reach.ts'

const nodeJoins = defineEffect('node-joins', 'info', 'Adds the node', 'node', false)
const nodeLeaves = defineEffect('node-leaves', 'notice', 'Removes the node', 'node', false)
const rebooted = defineEffect('guest-rebooted', 'outage', 'Reboots', 'guest')
const interrupted = defineEffect('service-interrupted', 'info', 'Interrupts', 'service')
const portOpened = defineEffect('port-opened', 'info', 'Opens', 'port')
const portClosed = defineEffect('port-closed', 'info', 'Closes', 'port')
const firewallRemoved = defineEffect('firewall-removed', 'unprotected', 'Removes the firewall of', 'host')
const reencrypted = defineEffect('secrets-reencrypted', 'info', 'Re-encrypts', 'file')
const labRenamed = defineEffect('lab-renamed', 'notice', 'Renames the', 'lab')
const policyChanged = defineEffect('policy-changed', 'info', 'Changes the', 'setting')

/** A guest's reboot, as it usually goes. The step's own limit is for the worst case. */
const rebootSeconds = 60

export interface EffectSources {
  /** Null if it is not known. Then only the rollout counts. */
  readonly before: Lab | null
  readonly after: Lab
  readonly rollout: Rollout
  readonly renderers: readonly Renderer[]
  /** The secrets have another data key, so nobody without the key can tell whether values changed. */
  readonly isReencrypted?: boolean
}

/** The worst first. */
export function listEffects({ before, after, rollout, renderers, isReencrypted }: EffectSources): readonly LabEffect[] {
  const steps = rollout.waves.flat()
  const detail = 'The secrets are encrypted with a new key. The deployment sees whether any value changed.'
  const all = [
    ...(before === null ? [] : describeLabs(before, after, renderers)),
    ...describeReboots(steps),
    ...describeInterruptions(steps),
    ...(isReencrypted === true ? [reencrypted('the secrets', detail)] : []),
  ]
  return all.toSorted((a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity))
}

function describeLabs(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  const [oldNodes = [], nodes = []] = [before, after].map((lab) => nodesIn(lab).map(({ name }) => name))
  const policies = [
    [before.upkeep, after.upkeep, 'update policy'],
    [before.packages, after.packages, 'package policy'],
    ...renderers.flatMap(({ service, program }) =>
      program === undefined
        ? []
        : [[installCommands(program(before)), installCommands(program(after)), `${service} version`] as const],
    ),
  ] as const
  const release = `The hosts belong to the lab ${before.name}. Before you deploy, run: quorate release HOSTS --apply`
  return [
    ...(before.name === after.name ? [] : [labRenamed('lab', release)]),
    ...without(nodes, oldNodes).map((node) => nodeJoins(node, `${node} joins the lab.`)),
    ...without(oldNodes, nodes).map((node) => nodeLeaves(node, `${node} leaves the lab, and its services stop.`)),
    ...renderers.flatMap((renderer) => renderer.effects?.(before, after) ?? []),
    ...describePorts(before, after, renderers),
    ...policies.flatMap(([was, is, name]) =>
      oldNodes.length === 0 || isDeepStrictEqual(was, is)
        ? []
        : [policyChanged(name, `Later runs use the new ${name}.`)],
    ),
  ]
}

function installCommands(program: Program | null): readonly string[] | undefined {
  return program?.install(program.hosts[0] ?? '')
}

/** Not of hosts that come or go, whose own effects say that. */
function describePorts(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  const isLasting = (name: string) => Object.hasOwn(before.hosts, name) === Object.hasOwn(after.hosts, name)
  // Comparing who reaches what takes a tenth of a large lab's plan.
  const [old, next] = [before, after].map(({ management, networks, services, hosts }) => {
    const lasting = Object.values(hosts).filter(({ name }) => isLasting(name))
    return JSON.stringify([management, networks, services, lasting.map(({ addresses, tags }) => [addresses, tags])])
  })
  if (old === next) return []
  const { opens, closes } = reachChange(before, after, renderers)
  const describe = (passages: readonly Passage[], isOpened: boolean) =>
    passages.flatMap(({ from, to, at }) => {
      const [sources, hosts] = [from.filter(isLasting), to.filter(isLasting)]
      if (sources.length === 0 || hosts.length === 0) return []
      return at.flatMap((port) => {
        if (isOpened && port === everything)
          return hosts.map((host) => firewallRemoved(host, `${host} no longer filters any traffic.`))
        const detail = `${isOpened ? 'Opens' : 'Closes'} ${port} on ${abbreviate(hosts)} for ${abbreviate(sources)}.`
        return [(isOpened ? portOpened : portClosed)(port, detail)]
      })
    })
  return [...describe(opens, true), ...describe(closes, false)]
}

function describeReboots(steps: readonly Step[]): readonly LabEffect[] {
  const guests = new Set(steps.flatMap(({ restarts = [] }) => restarts))
  return [...guests].map((guest) => rebooted(guest, `${guest} reboots to apply its new settings.`, rebootSeconds))
}

/** One for each service, with its longest interruption. A guest that reboots takes its services along. */
function describeInterruptions(steps: readonly Step[]): readonly LabEffect[] {
  const members = steps.flatMap(({ interrupts, maxSeconds, restarts = [] }) =>
    interrupts.flatMap((id) => {
      const host = hostOf(id)
      const isService = host !== '' && !id.includes(':') && !id.startsWith('guest.') && !restarts.includes(host)
      return isService && maxSeconds > 0 ? [{ service: id.slice(0, -host.length - 1), host, maxSeconds }] : []
    }),
  )
  return [...grouped(members, ({ service }) => service)].map(([service, same]) => {
    const seconds = same.reduce((longest, { maxSeconds }) => Math.max(longest, maxSeconds), 1)
    const hosts = [...new Set(same.map(({ host }) => host))]
    const where = `${hosts.length > 1 ? 'each of ' : ''}${abbreviate(hosts)}`
    return interrupted(service, `${service} is interrupted for up to ${seconds} s on ${where}.`, seconds)
  })
}

function abbreviate(names: readonly string[]): string {
  return names.length > 4 ? `${names.slice(0, 3).join(', ')} and ${names.length - 3} more` : names.join(', ')
}
