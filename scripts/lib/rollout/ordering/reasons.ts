/** Why a step comes when it comes, in words for a person. */
import type { Group, Move } from '../../../../renderers/renderer.ts'
import { byCodeUnits } from '../../bundle/canonical.ts'
import type { Draft } from '../steps/draft.ts'
import { inCharge } from '../safety/in-charge.ts'
import { restartReason } from '../steps/restarts.ts'
import { manifestOf } from '../steps/share.ts'
import { partOf, type World } from '../world.ts'

/** `steps`: all of the rollout, in order. */
export function reasons(
  world: World,
  draft: Draft,
  steps: readonly Draft[],
  last: readonly string[],
): readonly string[] {
  const hosts = draft.writes.map((write) => write.host)
  const later = steps.slice(steps.indexOf(draft) + 1)
  const isFinal = !later.some((step) => step.service === draft.service && step.part === draft.part)
  const siblings = steps.some((step) => step !== draft && step.service === draft.service && step.part === draft.part)
  const jump = hosts.filter((host) => last.includes(host))
  const hasOthers = steps.some(
    ({ layer, writes }) => layer === draft.layer && writes.some(({ host }) => !last.includes(host)),
  )
  return [
    ...(jump.length > 0 && hasOthers && draft.move === null
      ? [`${jump.join(', ')} ${jump.length === 1 ? 'comes' : 'come'} last: quorate's own connections go through it`]
      : []),
    ...(isFinal && siblings && jump.length === 0 ? finalReason(world, draft) : []),
    ...(draft.first === null ? [] : [draft.first]),
    ...draft.restarts.map(restartReason),
    ...draft.readdresses.flatMap(({ guest, gains }) =>
      gains.length === 0 ? [] : [`${guest} gets ${gains.join(', ')} before any file that names it`],
    ),
    ...(draft.reach === 'cluster' ? [`${draft.part} is the same for all its hosts: one step`] : []),
    ...(raised(world, draft) ? [`${draft.part} carries a quorum: less important changes come first`] : []),
    ...(draft.move === null ? [] : inTurn(draft, draft.move)),
    ...(draft.unlike === null ? [] : [`${draft.unlike}: one host at a time`]),
    ...leaving(world, draft),
    ...abandoning(world, draft, later),
  ]
}

/** What is to be known of hosts that a part leaves; the same words for all of them. */
function leaving(world: World, { kind, part, writes }: Draft): readonly string[] {
  const changes = writes.flatMap((write) => write.changes)
  const { afterwards } = kind === 'removed' ? manifestOf(world, writes[0]?.host ?? '', part) : {}
  return [
    ...(changes.some(({ stays }) => stays === true)
      ? [
          'what "stays" is left as it is and is nobody\'s any more: its host may need it to boot, to be reached or to be logged in to',
        ]
      : []),
    ...(afterwards === undefined ? [] : [`without ${part}: ${afterwards}`]),
  ]
}

/** The last step of a group that gives an address up for good: who was told of it, by DHCP for days, still goes there. */
function abandoning({ abandoned, before, after }: World, draft: Draft, later: readonly Draft[]): readonly string[] {
  return [...abandoned].flatMap(([group, addresses]) => {
    const members = new Set(before.groups.get(group)?.members.map(({ id }) => id))
    const isOwn = ({ own }: Draft) => own.some((id) => members.has(id))
    if (!isOwn(draft) || later.some(isOwn)) return []
    const it = addresses.length === 1 ? 'it' : 'them'
    const stay = after.groups.has(group)
      ? `; to avoid that, keep ${it} in the lab until every DHCP lease has run out`
      : ''
    return [`no host has ${addresses.join(', ')} afterwards: whoever still uses ${it} reaches nothing${stay}`]
  })
}

/** What takes the member in charge away waits for the others. */
function finalReason(world: World, draft: Draft): readonly string[] {
  const hosts = draft.writes.map((write) => write.host).toSorted(byCodeUnits)
  const [come, it, keep] = hosts.length === 1 ? ['comes', 'it', 'keeps'] : ['come', 'one of them', 'keep']
  return [...inCharge(world)]
    .filter(([id]) => draft.away.has(id) || draft.own.includes(id))
    .map(([, group]) => {
      const others = hosts.length === 1 ? it : 'they'
      const why = isOwned(group)
        ? `${it} is in charge of ${group.id}`
        : `${others} ${keep} ${group.id} available until then`
      return `${hosts.join(', ')} ${come} last: ${why}`
    })
}

/** One member owns what the group stands for; else any is as good as the last one. */
function isOwned({ agree }: Group): boolean {
  return agree.some(({ across }) => across === 'one')
}

/** Why several hosts have to change in one step, and who goes on meanwhile. */
function inTurn({ part, writes }: Draft, { inCharge: chief, why, isLast = false }: Move): readonly string[] {
  const others = writes.map(({ host }) => host).filter((host) => host !== chief)
  const names = others.toSorted(byCodeUnits).join(', ')
  const isWritten = others.length < writes.length
  if (isLast) {
    return [
      `${why}: hosts with the old ${part} and hosts with the new one would not let each other in`,
      `so ${names} ${others.length === 1 ? 'gets' : 'get'} what is new first, and then ${chief} changes`,
    ]
  }
  return [
    `${why}: hosts with the old ${part} and hosts with the new one would not hear each other, and more than one would be in charge`,
    `so ${names} stop first, ${chief} ${isWritten ? 'changes' : 'goes on'} alone, and then ${names} start with what is new`,
  ]
}

function raised(world: World, draft: Draft): boolean {
  const host = draft.writes[0]?.host ?? ''
  const part = partOf(world.after.rendering, host, draft.part) ?? partOf(world.before.rendering, host, draft.part)
  return part !== undefined && part.layer !== draft.layer
}
