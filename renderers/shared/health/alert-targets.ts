/** All targets under "notify", including the kinds whose only setting is a secret URL. */
import { serviceDefinition, type Lab } from '../model/lab.ts'
import { listNotifyTargets, type HttpTarget, type NotifyTarget } from '../model/notify-targets.ts'

const secretUrlKinds = ['discord', 'slack', 'heartbeat'] as const

export type AlertTarget = NotifyTarget | (Omit<HttpTarget, 'kind'> & { readonly kind: (typeof secretUrlKinds)[number] })

/** Returns the targets, keyed and sorted by name. */
export function listAlertTargets(lab: Lab): Readonly<Record<string, AlertTarget>> {
  const definitions = serviceDefinition<Readonly<Record<string, object>>>(lab, 'notify') ?? {}
  const targets = Object.entries(listNotifyTargets(lab)).map(([name, target]): [string, AlertTarget] => {
    const kind = secretUrlKinds.find((each) => Object.hasOwn(definitions[name] ?? {}, each))
    return [name, kind === undefined ? target : { kind, url: null, secrets: ['url'], ca: null }]
  })
  return Object.fromEntries(targets)
}

/** Leaves out heartbeats, which receive no messages. */
export function listMessageTargets(lab: Lab): readonly (readonly [string, AlertTarget])[] {
  return Object.entries(listAlertTargets(lab)).filter(([, { kind }]) => kind !== 'heartbeat')
}
