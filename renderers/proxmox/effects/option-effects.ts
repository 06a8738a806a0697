/** Describes changes to a guest's sub-options, features and start settings. */
import { defineEffect, setDifference, type Lab, type LabEffect } from '../../renderer.ts'
import { describeGuestKey, formatSubOptionLines, listGuestItems, parseGuestKey } from '../../shared/guests/keys.ts'
import type { LabGuest } from '../../shared/guests/kind.ts'
import { nicKind } from '../../shared/guests/nics.ts'
import { describeSubOptionRisk, isPermanentSubOption } from '../../shared/guests/sub-options.ts'
import { toLabGuest, type GuestWithCreateOptions } from '../guests/guest-spec.ts'

const changed = defineEffect('guest-hardware-changed', 'info', 'Changes the hardware of', 'guest')
const riskyOptionSet = defineEffect('guest-option-risky', 'notice', 'Sets a risky option of', 'guest')
const permitted = defineEffect('guest-feature-added', 'notice', 'Loosens the isolation of', 'guest')

const featureRights: ReadonlyMap<string, string> = new Map([
  ['force_rw_sys', 'write to /sys'],
  ['mknod', 'create device nodes'],
  ['mount', 'mount file systems, which can hang the node or attack its kernel'],
])

type GuestInLab = readonly [Lab, GuestWithCreateOptions]

/** `old` is null for a guest that is new, or gets `create`. Then only risks are described. */
export function describeOptionChanges(old: GuestInLab | null, next: GuestInLab): readonly LabEffect[] {
  const [
    {
      name,
      guest: { create },
    },
    previous,
  ] = [next[1], old?.[1].guest.create ?? {}]
  const guest = toLabGuest(...next)
  const [before, after] = [formatSubOptionLines(old === null ? {} : toLabGuest(...old)), formatSubOptionLines(guest)]
  const set = [...after]
    .filter(([key, value]) => before.get(key) !== value)
    .map(([key, value]) => {
      const option = parseGuestKey(key)
      return {
        text: `${option.name}=${value} for ${describeGuestKey(option.owner!.key)}`,
        risk: describeSubOptionRisk(option.name, value),
      }
    })
  const features = setDifference(create.features ?? [], previous.features ?? ['nesting']).map((feature) => ({
    text: `the feature ${feature}`,
    right: featureRights.get(feature.replace(/=.*/, '')),
  }))
  const harmlessOptions = [
    ...set.flatMap(({ text, risk }) => (risk === undefined ? [text] : [])),
    ...features.flatMap(({ text, right }) => (right === undefined ? [text] : [])),
    ...(['order', 'startDelay', 'shutdownTimeout', 'boot'] as const).flatMap((key) =>
      create[key] === undefined || create[key] === previous[key] ? [] : [`${key}: ${create[key]}`],
    ),
  ]
  const resets = [...before.keys()].filter((key) => !after.has(key) && isReset(key, guest)).map(describeGuestKey)
  return [
    ...(old === null || harmlessOptions.length === 0
      ? []
      : [changed(name, `${name} gets ${harmlessOptions.join(', ')}.`)]),
    ...(resets.length === 0
      ? []
      : [changed(name, `${name} returns to Proxmox VE's default for ${resets.join(', ')}.`)]),
    ...set.flatMap(({ text, risk }) =>
      risk === undefined ? [] : [riskyOptionSet(name, `${name} gets ${text}, so ${risk}.`)],
    ),
    ...features.flatMap(({ text, right }) =>
      right === undefined ? [] : [permitted(name, `With ${text}, ${name} can ${right}.`)],
    ),
  ]
}

/** False if the option's hardware has left the lab too. */
function isReset(key: string, guest: LabGuest): boolean {
  const { owner } = parseGuestKey(key)
  return owner?.kind === nicKind
    ? !isPermanentSubOption(key)
    : listGuestItems(guest).some((item) => item.key === owner?.key)
}
