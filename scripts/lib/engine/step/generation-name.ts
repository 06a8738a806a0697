/** The name under which a step's files are stored on its hosts. */
export function formatGenerationName(fence: number, step: number, isRollback: boolean, previousAttempts = 0): string {
  const name = `${String(fence).padStart(6, '0')}-${isRollback ? 'b' : 's'}${String(step).padStart(4, '0')}`
  return previousAttempts === 0 ? name : `${name}-${previousAttempts + 1}`
}
