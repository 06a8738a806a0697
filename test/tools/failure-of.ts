import { FailureError } from '../../scripts/lib/failure.ts'

/** Returns the FailureError that an action throws. Throws if the action succeeds or throws any other error. */
export async function expectFailure(action: Promise<unknown> | (() => unknown)): Promise<FailureError> {
  try {
    await (typeof action === 'function' ? action() : action)
  } catch (error) {
    if (error instanceof FailureError) return error
    throw error
  }
  throw new Error('it should have been refused')
}

export const expectFailureMessage = async (action: Parameters<typeof expectFailure>[0]) =>
  (await expectFailure(action)).message
