/** The failures of reading a server. All of them leave the server and the local folder unchanged. */
import type { SshEndpoint } from '../../bundle/ssh-route.ts'
import { sanitizeForDisplay } from '../../../../renderers/shared/display-value.ts'
import type { FailureCode } from '../../failure-codes.ts'
import { failed, type FailureError } from '../../failure.ts'

export function serverError(code: FailureCode, { address }: SshEndpoint, what: string, next: string): FailureError {
  const now = 'nothing was changed on any server, and nothing was written'
  return failed(code, address, { what: sanitizeForDisplay(what), now, next })
}

/** `reason` is a clause such as "its address is on the bond bond0". */
export function needsImportError(login: SshEndpoint, reason: string): FailureError {
  const next = 'import the servers as they are, with --import'
  return serverError('server-needs-import', login, `init cannot describe ${login.address}, because ${reason}`, next)
}

export function malformedReportError(login: SshEndpoint, part: string): FailureError {
  const what = `${login.address} did not report ${part} in a form that quorate can read`
  const next = 'make sure that the SSH user can run sh, base64 and ip on the server, or describe the server with --node'
  return serverError('malformed-reply', login, what, next)
}

/** The usual advice for an unreachable host is about a lab, and there is none yet. Returns any other error unchanged. */
export function adviseOnUnreachableServer(error: FailureError, login: SshEndpoint): FailureError {
  const { code, what } = error.failure
  if (code !== 'host-unreachable') return error
  return serverError(code, login, what, 'check the address after --server, and that the server is up and runs sshd')
}
