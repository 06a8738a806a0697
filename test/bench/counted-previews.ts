/**
 * Counts the work of the previews for a lab and for one with four times as many hosts. Prints `PreviewWorkCounts` for
 * each kind of change.
 */
import type { PreviewStageTimes } from '../../scripts/lib/bench/preview-times.ts'
import { previewChanges, smallHostCount, largeHostCount, measurePreviews } from './previews.ts'
import { startWorkCounter } from './work-counter.ts'

/** The work of each preview with few hosts and with many. */
export type PreviewWorkCounts = Readonly<Record<string, readonly [number, number]>>

const work = startWorkCounter()
const counts = previewChanges.map(([title, to]): readonly [string, PreviewWorkCounts] => {
  const [before, after] = [smallHostCount, largeHostCount].map((hosts) =>
    measurePreviews(hosts, { shape: 'cells', to }, work.done),
  )
  const names = Object.keys(before!) as (keyof PreviewStageTimes)[]
  return [title, Object.fromEntries(names.map((name) => [name, [before![name], after![name]]]))]
})
work.end()
process.stdout.write(JSON.stringify(Object.fromEntries(counts)))
