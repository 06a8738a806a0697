import type { Id } from '../../../renderers/shared/model/lab.ts'
import { failed } from '../failure.ts'
import { formatSetSecretCommandLine, type DeclaredSecrets } from './audit.ts'

const uuidPattern = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i

/** Throws a FailureError (exit 1) if the secret is the value of an API token but is not a UUID. */
export function requireSecretFormat(id: Id, value: string, declared: DeclaredSecrets): void {
  if (declared[id]?.format !== 'uuid' || uuidPattern.test(value)) return
  const what = `the secret "${id}" is the value of an API token and must be a UUID (value not shown)`
  const next = `set a random UUID: node -p 'crypto.randomUUID()' | ${formatSetSecretCommandLine(id)}`
  throw failed('secret-invalid', `secret ${id}`, { what, now: 'nothing was changed', next, exit: 1 })
}
