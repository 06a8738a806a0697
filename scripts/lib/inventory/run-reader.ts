/** Gives a service's import reader the checks that it cannot import itself. Pure. */
import type { ImportedService, Json, Lab, Renderer, RunningHost } from '../../../renderers/renderer.ts'
import { getSchemaValidator } from '../definition/schema/schema-validator.ts'
import { mayContainSecret } from './detect-secrets.ts'
import type { ServiceImportReader } from './scan-hosts.ts'

export function runServiceReader(
  { serviceName, reader }: ServiceImportReader,
  hosts: readonly RunningHost[],
  lab: Lab,
  renderers: readonly Renderer[],
): ImportedService {
  const listSchemaErrors = (service: Json) => getSchemaValidator(renderers)(serviceName, '', service)
  const isValid = (service: Json) => listSchemaErrors(service).length === 0
  return reader.service(hosts, lab, isValid, mayContainSecret, listSchemaErrors)
}
