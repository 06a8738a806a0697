/**
 * Runs `task` for all items concurrently and returns the results in order. If any task fails, waits for all the others
 * to finish and then throws the first error, so that no work continues in the background.
 */
export async function mapConcurrently<T, R>(items: readonly T[], task: (item: T) => Promise<R>): Promise<readonly R[]> {
  const results = await Promise.allSettled(items.map(task))
  const failed = results.find((result) => result.status === 'rejected')
  if (failed !== undefined) throw failed.reason
  return results.map((result) => (result as PromiseFulfilledResult<R>).value)
}
