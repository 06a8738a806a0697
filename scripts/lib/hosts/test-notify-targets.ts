/** Asks a node to send a test message to its alert targets. */
import { notifyFolder } from '../../../renderers/shared/health/alert-targets.ts'
import { asFailure, FailureError, type Failure } from '../failure.ts'
import { runReadOnlyHostCommand } from './client/commands.ts'
import type { Session } from './session.ts'

export interface NodeNotifyResult {
  readonly node: string
  /** `sent` and `reply` are null in a dry run. */
  readonly targets: readonly {
    readonly target: string
    readonly kind: string
    readonly sent: boolean | null
    readonly reply: string | null
  }[]
  readonly failure: Pick<Failure, 'what' | 'next'> | null
}

/** The node gives up on a target after 60 seconds. */
const timeoutSeconds = 75
const deploy = 'run "quorate deploy --apply"'

/** `expected` are the names of the lab's targets. Without `send`, the node only lists its targets. */
export async function testNotifyTargets(
  session: Session,
  node: string,
  expected: readonly string[],
  send: boolean,
): Promise<NodeNotifyResult> {
  const command = ['python3', '-B', `${notifyFolder}/main.py`, send ? 'test' : 'list']
  const result = await runReadOnlyHostCommand(session, node, command, timeoutSeconds, { retry: !send }).catch(asFailure)
  if (result instanceof FailureError)
    return { node, targets: [], failure: { what: result.failure.what, next: result.failure.next } }
  const targets = result.exit === 0 ? parseTargets(result.stdout) : null
  if (targets === null) {
    const what = `the sender is not deployed or does not run: ${result.stderr.trim().split('\n').at(-1)}`
    return { node, targets: [], failure: { what, next: deploy } }
  }
  const missing = expected.filter((name) => !targets.some(({ target }) => target === name))
  const failure = missing.length === 0 ? null : { what: `not deployed: ${missing.join(', ')}`, next: deploy }
  return { node, targets, failure }
}

function parseTargets(output: string): NodeNotifyResult['targets'] | null {
  try {
    const targets = JSON.parse(output) as NodeNotifyResult['targets']
    return targets.map(({ target, kind, sent, reply }) => ({ target, kind, sent, reply }))
  } catch {
    return null
  }
}
