/** Matches `acceptWarnings` in lab.yaml against what does not work on the hosts. Pure. */
import type { Lab } from '../../../renderers/renderer.ts'
import { applicationRuntimePartId } from '../../../renderers/shared/model/application.ts'

/** The rule under which `acceptWarnings` names each kind of fault. */
export const faultRules = {
  probe: 'probe-failed',
  unit: 'unit-failed',
  container: 'container-failed',
  backend: 'backend-down',
  storage: 'storage-offline',
} as const

/** Something on one host that should work. Its subject is HOST:NAME:DETAIL, and a shorter one covers more. */
export interface CheckedItem {
  readonly kind: keyof typeof faultRules
  readonly host: string
  /** The part, such as "custom.wiki" or "apps.photos", the unit, the proxy's service, such as "haproxy", or the storage's ID. */
  readonly name: string
  /** The probe's title, the container's service, or the backend's name. */
  readonly detail?: string
}

export function isFaultRule(rule: string): boolean {
  return Object.values<string>(faultRules).includes(rule)
}

/** Takes a lab or its rendering. */
export function isFaultAccepted({ acceptedFaults = [] }: Pick<Lab, 'acceptedFaults'>, item: CheckedItem): boolean {
  const entries = acceptedFaults.filter(({ rule }) => rule === faultRules[item.kind])
  return entries.some(({ subject }) => listFaultSubjects(item).includes(subject))
}

/** The subjects that cover the item, the narrowest first. */
export function listFaultSubjects(item: CheckedItem): readonly string[] {
  const names = item.detail === undefined ? [item.name] : [formatItemName(item), item.name]
  if (item.kind === 'container') names.push(applicationRuntimePartId)
  return names.flatMap((name) => [`${item.host}:${name}`, name])
}

/** The subject that covers the item on every host. */
export function formatItemName({ name, detail }: CheckedItem): string {
  return detail === undefined ? name : `${name}:${detail}`
}
