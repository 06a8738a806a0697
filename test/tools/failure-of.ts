import { FailureError } from '../../scripts/lib/failure.ts'

/** What an action was refused with. Throws where it went through, or failed in a way that is no message for a person. */
export async function failureOf(action: Promise<unknown> | (() => unknown)): Promise<FailureError> {
  try {
    await (typeof action === 'function' ? action() : action)
  } catch (error) {
    if (error instanceof FailureError) return error
    throw error
  }
  throw new Error('it should have been refused')
}

export const refusalOf = async (action: Parameters<typeof failureOf>[0]) => (await failureOf(action)).message
