/** A host whose commands answer from a script, and a clock that advances only on waits. */
import type { Probe } from '../../renderers/renderer.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import { fakeSession } from '../deployment/raw-calls.ts'

export const containerProbe: Probe = {
  title: 'the containers of shop are healthy',
  subject: 'shop',
  run: ['health'],
  exit: [0],
  finalExit: 3,
  withinSeconds: 300,
  logs: ['logs'],
}

/** The exit code and the output. Null makes the host unreachable. */
export type Answer = readonly [number, string?] | null

export function scriptProbes(answer: (program: string, seconds: number) => Answer) {
  let now = 0
  const calls: number[] = []
  const session = fakeSession((_host, _verb, _args, input) => {
    calls.push(now / 1000)
    const answers = input.map(([, program = '']) => answer(program, now / 1000))
    const failure = { code: 'host-unreachable', what: 'box is gone', where: 'box', now: '-', next: '-' } as const
    if (answers.includes(null)) return Promise.reject(new FailureError(failure, 4))

    const outputs = answers.map((each) => Buffer.from(each?.[1] ?? ''))
    const ran = answers.map((each, index) => ['ran', index, each?.[0], outputs[index]?.length, 0].map(String))
    return Promise.resolve({ records: [...ran, ['said', Buffer.concat(outputs).toString('base64')]], refused: null })
  })
  const clock = { now: () => now, sleep: (ms: number) => Promise.resolve(void (now += ms)), after: () => () => {} }
  return { session, clock, calls }
}
