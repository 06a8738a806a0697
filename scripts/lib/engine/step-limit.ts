/** Limits how many steps run at the same time. */
import pLimit from 'p-limit'

/** The number of steps that upload, activate or wait for their daemons. */
export const maxBusySteps = 16
/** This limit includes the steps that are only being watched, which takes one call every few seconds. */
const maxRunningSteps = 64

/** Starts steps in the order of the calls. A step calls `onSoakStart` once it is only being watched, and the next one starts. */
export function createStepLimit(): <T>(runStep: (onSoakStart: () => void) => Promise<T>) => Promise<T> {
  const [running, busy] = [pLimit(maxRunningSteps), pLimit(maxBusySteps)]
  return (runStep) =>
    running(async () => {
      const release = await new Promise<() => void>((start) => void busy(() => new Promise<void>((end) => start(end))))
      return runStep(release).finally(release)
    })
}
