/** Adds as much of an entry to the service as the lab accepts, and says why the rest is left out. */
import type { Finding, Json, Lab } from '../../renderer.ts'
import { removeJsonPath } from '../../shared/remove-json-path.ts'
import { validateProxmoxService } from '../problems.ts'
import type { ProxmoxService } from '../schema.ts'
import { proxmoxSettingsByHost, type ProxmoxSettings } from '../settings.ts'
import { findDeploymentChange, type ImportableEntry } from './importable-entry.ts'

export interface EntryContext {
  readonly lab: Lab
  readonly listSchemaErrors: (service: Json) => readonly Finding[]
}

export interface AddedEntry {
  readonly service: ProxmoxService
  /** Why each of the entry's values that the lab rejects was left out. */
  readonly omissions: readonly string[]
}

/** Returns the reason instead if the entry cannot be imported. `service` must be valid. */
export function addEntry(context: EntryContext, service: ProxmoxService, entry: ImportableEntry): AddedEntry | string {
  const added = entry.addToService(service)
  if (typeof added === 'string') return added

  let next = added
  const omissions: string[] = []
  for (let error = findError(context, next); error !== undefined; error = findError(context, next)) {
    const { path } = error.at
    const reason = explainError(error, next)
    // The first two steps of a path are the section and the entry's name or number.
    const isOptional = path.slice(2).some((step) => entry.optionalKeys?.includes(String(step)))
    const remaining = isOptional ? removeJsonPath(next, path, true) : undefined
    if (remaining === undefined || JSON.stringify(remaining) === JSON.stringify(next)) return omissions[0] ?? reason
    omissions.push(reason)
    next = remaining as ProxmoxService
  }

  const change = findDeploymentChange(renderService(context.lab, next), entry)
  return change === null ? { service: next, omissions } : (omissions[0] ?? change)
}

/** Null if the lab accepts the service. */
export function findRejection(context: EntryContext, service: ProxmoxService): string | null {
  const error = findError(context, service)
  return error === undefined ? null : explainError(error, service)
}

/** `proxmox` must be valid. */
export function renderService(lab: Lab, proxmox: ProxmoxService): ProxmoxSettings {
  return Object.values(proxmoxSettingsByHost({ ...lab, services: { proxmox } }))[0]!
}

function findError({ lab, listSchemaErrors }: EntryContext, proxmox: ProxmoxService): Finding | undefined {
  const [schemaError] = listSchemaErrors(proxmox)
  return schemaError ?? validateProxmoxService({ ...lab, services: { proxmox } }).find(isError)
}

function isError({ severity }: Finding): boolean {
  return severity === 'error'
}

/** `check` says that an unknown name does not exist. Here it may well exist, but outside the lab. */
function explainError({ rule, message, at: { path }, onKey }: Finding, service: ProxmoxService): string {
  const kind = /^unknown-(guest|node|realm|role|storage)$/.exec(rule)?.[1]
  if (kind === undefined) {
    const key = path.slice(2).findLast((step) => !/^\d+$/.test(String(step)))
    return `the lab rejects ${key === undefined ? 'it' : `a value of "${key}"`}: ${message}`
  }

  const value = path.reduce<unknown>((inner, step) => Reflect.get(Object(inner), step), service)
  const name = String(onKey === true ? path.at(-1) : value)
  return kind === 'realm' ? `the realm of "${name}" is not in the lab` : `the ${kind} "${name}" is not in the lab`
}
