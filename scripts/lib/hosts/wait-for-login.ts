/** Waits until a guest that has just started accepts the deployer's login. */
import { timeoutFactor } from '../bundle/timeout-factors.ts'
import type { FailureCode } from '../failure-codes.ts'
import { FailureError } from '../failure.ts'
import type { Clock } from '../clock.ts'
import { UnusableHostError } from '../ssh/remote.ts'
import { doublingPauses, pollUntil } from './poll-until.ts'
import { runBatchedCommands } from './probe.ts'
import type { Session } from './session.ts'

interface LoginContext {
  readonly session: Session
  readonly clock: Clock
  readonly keepLease?: () => Promise<void>
}

interface LoginWait {
  /** Before the timeout factor. */
  readonly seconds: number
  /** Set for a new VM, because cloud-init may install the keys after sshd has started. */
  readonly awaitsKeys?: boolean
  /** Runs each time that the guest refuses the deployer's keys. */
  readonly onRefusal?: () => Promise<void>
}

export interface LoginProblem {
  readonly what: string
  /** The error's own advice, if the guest has responded. Otherwise the caller knows better where to look. */
  readonly next: string | null
}

const lastingCodes: readonly FailureCode[] = [
  'ssh-login-refused',
  'ssh-too-many-keys',
  'ssh-key-encrypted',
  'ssh-key-unsupported',
  'ssh-shell-output',
  'host-key-changed',
  'host-key-revoked',
]

/** sshd can start before the boot is complete, and until then pam_nologin refuses every user except root. */
const graceSeconds = 20

/** Returns null once the login works. Gives up early on an error that more time cannot fix. */
export async function waitForLogin(context: LoginContext, host: string, wait: LoginWait): Promise<LoginProblem | null> {
  const { session, clock, keepLease } = context
  const { seconds, awaitsKeys = false, onRefusal } = wait
  const deadlineIn = (duration: number) => clock.now() + duration * 1000 * timeoutFactor(session, host)
  const end = deadlineIn(seconds)
  let deadline = end
  let last: FailureError | null = null
  const logIn = async (): Promise<FailureError | null> => {
    session.reconnect(host)
    try {
      await runBatchedCommands(host, session, [['true']])
      return null
    } catch (error) {
      if (!(error instanceof FailureError) || error.exit === 5) throw error
      // sshd throttles a client whose logins have failed (PerSourcePenalties), which would hide the cause.
      if (last !== null && error.failure.code === 'ssh-throttled' && lastingCodes.includes(last.failure.code))
        return last
      if (['ssh-login-refused', 'ssh-too-many-keys'].includes(error.failure.code)) await onRefusal?.()
      const isLasting = !awaitsKeys && lastingCodes.includes(error.failure.code)
      deadline = isLasting ? Math.min(deadline, deadlineIn(graceSeconds)) : end
      return (last = error)
    }
  }
  const describeAwaited = () => {
    const secondsLeft = Math.max(0, Math.ceil((deadline - clock.now()) / 1000))
    return `${host} to accept SSH connections (${last === null ? '' : `${last.failure.what}; `}${secondsLeft} s left)`
  }
  const error = await pollUntil(clock, {
    awaited: describeAwaited,
    poll: logIn,
    isDone: (found) => found === null,
    deadline: () => deadline,
    pauseMs: doublingPauses(200, 1000),
    beforePause: () => keepLease?.(),
  })
  if (error === null) return null
  const hasResponded = error instanceof UnusableHostError || lastingCodes.includes(error.failure.code)
  return { what: error.failure.what, next: hasResponded ? error.failure.next : null }
}
