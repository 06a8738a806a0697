/** Runs operations, each at most once, and records how they ended. Only a cleanup starts after a failure. */
import pLimit, { type LimitFunction } from 'p-limit'
import { FailureError, nothingChangedMessage } from '../../failure.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import {
  operationId,
  type Operation,
  type OperationDescription,
  type OperationEffect,
  type OperationRecord,
} from './operation.ts'

export interface OperationRunner {
  /** Records the plan. An operation that has not started and that this plan lacks has nothing left to do. */
  setPlan(operations: readonly OperationDescription[]): void
  /**
   * Runs the operations kind by kind, or waits for them if they have started. Returns the context with their updates.
   * Throws the first failure, after the running operations have ended.
   */
  run<Context>(operations: readonly Operation<Context>[], context: Context): Promise<Context>
  /**
   * Starts an operation without waiting for it. `run` then returns its effect, or throws its failure. It does not start
   * if `signal` is aborted before its turn.
   */
  startAhead<Context>(operation: Operation<Context>, context: Context, signal: AbortSignal): void
  /** Waits until no operation is running. Never throws. */
  settle(): Promise<void>
  hasStarted(operation: OperationDescription): boolean
  /** Why confirmed steps can no longer be rolled back, or null. */
  rollbackBlocker(): string | null
  listRecords(): readonly OperationRecord[]
}

const maxConcurrentOperations = 32

/** If `beforeStart` throws, the operation does not start, and does not count as failed. */
export function createOperationRunner(beforeStart?: (operation: OperationDescription) => void): OperationRunner {
  const records = new Map<string, OperationRecord>()
  const started = new Map<string, Promise<unknown>>()
  const queues = new Map<string, LimitFunction>()
  const limit = pLimit(maxConcurrentOperations)
  const errors: unknown[] = []
  let blocker: string | null = null

  const execute = async <Context>(operation: Operation<Context>, context: Context, signal?: AbortSignal) => {
    signal?.throwIfAborted()
    if (errors.length > 0 && operation.when !== 'after-rollback') throw errors[0]
    beforeStart?.(operation)
    const id = operationId(operation)
    try {
      const effect = (await operation.run(context, () => void (blocker ??= operation.pointOfNoReturn ?? null))) ?? {}
      const { status, ...details } = typeof effect === 'string' ? { status: effect } : effect
      if (status === 'nothing-to-do') records.set(id, { ...operation, status })
      else if (status === 'tolerated-failure') records.set(id, { ...operation, status: 'failed', isTolerated: true })
      else {
        await operation.verify?.(context)
        records.set(id, { ...operation, ...details, status: 'done' })
      }
      return effect
    } catch (error) {
      errors.push(error)
      const leftState = error instanceof FailureError ? error.failure.now : nothingChangedMessage
      const isAmongSteps = operation.when === 'before-step' || operation.startsAfter !== undefined
      const hasLeftState = isAmongSteps && leftState !== nothingChangedMessage
      records.set(id, { ...operation, status: 'failed', ...(hasLeftState && { leftState }) })
      throw error
    }
  }
  const schedule = async <Context>(operation: Operation<Context>, context: Context, signal?: AbortSignal) => {
    const name = operation.queue ?? operationId(operation)
    const queue = queues.get(name) ?? pLimit(1)
    queues.set(name, queue)
    await Promise.all((operation.needs ?? []).flatMap((id) => started.get(id) ?? []))
    return await queue(() => limit(() => execute(operation, context, signal)))
  }
  const start = <Context>(operation: Operation<Context>, context: Context, signal?: AbortSignal) => {
    const effect = started.get(operationId(operation)) ?? schedule(operation, context, signal)
    started.set(operationId(operation), effect)
    return effect as Promise<OperationEffect<Context>>
  }

  return {
    setPlan(operations) {
      for (const [id, record] of records) if (!started.has(id)) records.set(id, { ...record, status: 'nothing-to-do' })
      for (const operation of operations.filter((each) => !started.has(operationId(each))))
        records.set(operationId(operation), { ...operation, status: 'not-started' })
    },
    async run(operations, context) {
      let current = context
      for (const batch of Map.groupBy(operations, ({ kind }) => kind).values()) {
        const before = current
        for (const effect of await mapConcurrently(batch, (operation) => start(operation, before)))
          if (typeof effect !== 'string') current = effect.update?.(current) ?? current
      }
      return current
    },
    startAhead: (operation, context, signal) => void start(operation, context, signal).catch(() => {}),
    async settle() {
      await Promise.allSettled(started.values())
    },
    hasStarted: (operation) => started.has(operationId(operation)),
    rollbackBlocker: () => blocker,
    listRecords: () => [...records.values()],
  }
}
