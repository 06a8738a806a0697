/**
 * Leaves out what a change would do only in another lab. The JSON documents list the ports that the services use even on
 * hosts that filter nothing, and a guest as created even if the hosts already have it.
 */
import type { LabEffect } from '../../../renderers/renderer.ts'
import { allOtherPortsLabel, isVpnClient, type AllowedTrafficDiff, type TrafficRule } from '../analysis/reachability.ts'
import type { FileChange } from '../bundle/compare.ts'
import type { Rollout } from '../rollout/rollout.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { applicationPartId } from '../../../renderers/shared/model/application.ts'
import { updateEffectKind } from '../../../renderers/shared/model/lab-effect.ts'
import { isFirewallRuleset } from '../../../renderers/shared/model/own-files.ts'

/** Keeps the traffic for which `changes` add or remove a rule. */
export function selectFilteredTraffic(reach: AllowedTrafficDiff, changes: readonly FileChange[]): AllowedTrafficDiff {
  const firewalls = findChangedFirewalls(changes)
  const narrow = ({ from, to, at }: TrafficRule): readonly TrafficRule[] => {
    const others = to.filter((host) => !firewalls.has(host))
    const forwarded = at.filter(isFilteredOnTheWay)
    if (others.length === 0 || forwarded.length === at.length || from.every(isVpnClient)) return [{ from, to, at }]
    return [
      { from, to: to.filter((host) => firewalls.has(host)), at },
      { from, to: others, at: forwarded },
      { from: from.filter(isVpnClient), to: others, at: at.filter((port) => !forwarded.includes(port)) },
    ].filter((rule) => Object.values(rule).every(({ length }) => length > 0))
  }
  return { opens: reach.opens.flatMap(narrow), closes: reach.closes.flatMap(narrow) }
}

function findChangedFirewalls(changes: readonly FileChange[]): ReadonlySet<string> {
  return new Set(changes.filter(isFirewallRuleset).map(({ host }) => host))
}

/** A node has the rule for a forwarded port. All other ports open or close only with a firewall. */
function isFilteredOnTheWay(port: string): boolean {
  return port.includes(' via ') || port === allOtherPortsLabel
}

/** The effects that `rollout` really has. */
export function selectActualEffects(effects: readonly LabEffect[], rollout: Rollout): readonly LabEffect[] {
  const writes = rollout.waves.flat().flatMap((step) => step.writes)
  const firewalls = findChangedFirewalls(writes.flatMap(({ changes }) => changes))
  const created = new Set(rollout.makes?.map(({ host }) => host))
  return effects.flatMap((effect) => {
    if (effect.kind.startsWith('port-') && effect.severity === 'info') return narrowPortEffect(effect, firewalls)
    return isCreation(effect) && !created.has(effect.subject) ? [] : [effect]
  })
}

/** The lab's files cannot tell that a destruction is postponed, or that its guest is gone already. */
export function omitDestructions(effects: readonly LabEffect[], spared: readonly string[]): readonly LabEffect[] {
  return effects.filter(
    ({ kind, severity, subject }) => !(kind === 'guest-destroyed' && severity === 'loss' && spared.includes(subject)),
  )
}

/** Nor can they tell that an update is left out, or that the one that a commit reverts has never reached its hosts. */
export function omitSkippedUpdates(effects: readonly LabEffect[], { waves }: Rollout): readonly LabEffect[] {
  const parts = new Set(waves.flat().map(({ part }) => part))
  return effects.filter(({ kind, subject }) => kind !== updateEffectKind || parts.has(applicationPartId(subject)))
}

/**
 * A guest is not created if an earlier one still has its VMID. `abandoned` has the guests that left the lab without being
 * destroyed, by VMID.
 */
export function qualifyReusedVmids(
  effects: readonly LabEffect[],
  { guests = {} }: Pick<LabRendering, 'guests'>,
  abandoned: ReadonlyMap<number, string>,
): readonly LabEffect[] {
  return effects.map((effect) => {
    const { subject, detail } = effect
    const vmid = isCreation(effect) ? guests[subject]?.vmid : undefined
    const owner = vmid === undefined ? undefined : abandoned.get(vmid)
    if (owner === undefined) return effect

    const history = `VMID ${vmid} belonged to ${owner}, which left the lab. If that guest still exists,`
    if (owner === subject) {
      const reuse = `${history} it is managed again and keeps its data.`
      return { ...effect, action: 'Reuses or creates', detail: `${reuse} Otherwise, ${detail}` }
    }

    const advice = `Write the VMID that "quorate next vmid" prints or, to take ${owner} over with its data, write  existing: true  under "create".`
    const refusal = `${history} the deployment is refused. ${advice}`
    return { ...effect, severity: 'notice', action: 'May be unable to create', detail: refusal }
  })
}

export function isCreation({ kind, severity }: LabEffect): boolean {
  return kind === 'guest-created' && severity === 'info'
}

/** The detail is "Opens tcp 53 on a, b, c and 2 more for d, e." */
function narrowPortEffect(effect: LabEffect, firewalls: ReadonlySet<string>): readonly LabEffect[] {
  const [, start, names, more = '', sources = ''] =
    /^(\w+ [^,]{1,40} on )([\w., -]{1,400}?)( and \d+ more)? for (.*)\.$/.exec(effect.detail) ?? []
  if (names === undefined || isFilteredOnTheWay(effect.subject)) return [effect]

  // Without a firewall, the nodes that pass on a client's traffic could always reach the port themselves.
  const clients = sources.split(', ').filter(isVpnClient)
  if (clients.length > 0)
    return [firewalls.size > 0 ? effect : { ...effect, detail: `${start}${names}${more} for ${clients.join(', ')}.` }]

  const hosts = names.split(', ').filter((host) => firewalls.has(host))
  // The hosts that are only counted may have a firewall.
  if (more !== '' && firewalls.size > hosts.length) return [effect]
  return hosts.length === 0 ? [] : [{ ...effect, detail: `${start}${hosts.join(', ')} for ${sources}.` }]
}
