/** The protocol between `quorate rehearse` and its child process. */
import type { ExitCode, Failure } from '../../lib/failure.ts'
import type { RehearsalReport } from '../../lib/rehearsal/report.ts'
import type { RehearsalProgressListener } from '../../lib/rehearsal/request.ts'

/** One line of output from the child process that runs inside the rehearsal's namespaces. */
export type RehearsalSubprocessMessage =
  | Parameters<RehearsalProgressListener>[0]
  | { readonly kind: 'report'; readonly report: RehearsalReport }
  | { readonly kind: 'failure'; readonly failure: Failure; readonly exit: ExitCode }
