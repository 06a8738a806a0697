/** Turns a call with an error-first callback into a promise. */
export function callbackToPromise<T = void>(
  start: (done: (error?: Error | null, value?: T) => void) => unknown,
): Promise<T> {
  return new Promise((resolve, reject) => {
    start((error, value) => (error ? reject(error) : resolve(value as T)))
  })
}
