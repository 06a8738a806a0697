/** Runs the cases that run.ts sends, one at a time: node test/ts.js test/release/worker.ts OLD_CHECKOUT CACHE_FOLDER */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { mapValues } from '../../renderers/shared/collections.ts'
import { repositoryRoot } from '../conventions/source-tree.ts'
import { compareObservations, type Difference, type Observations } from './differences.ts'
import { newHistoryTexts } from './intended-differences.ts'
import type { LabCase } from './lab-cases.ts'
import { assertExampleTakeover, assertTakeover, type ExampleTakeoverCase, type TakeoverCase } from './takeover.ts'
import { loadCommandLine } from './versions.ts'
import { loadHarness, observeHistory, type HistoryCase } from './with-hosts.ts'
import { observeHelp, observeLab } from './without-hosts.ts'

type ObservedCase = LabCase | HistoryCase | { readonly kind: 'help'; readonly name: string }
export type ReleaseCase = ObservedCase | TakeoverCase | ExampleTakeoverCase

export interface CaseResult {
  readonly differences: readonly Difference[]
  /** Why the case failed, whatever its differences. */
  readonly error?: string
}

const [oldRoot = '', cacheFolder = ''] = process.argv.slice(2)

function once<Value>(load: () => Promise<Value>): () => Promise<Value> {
  let loading: Promise<Value> | undefined
  return () => (loading ??= load())
}

const openVersion = (root: string) => ({
  root,
  commandLine: once(() => loadCommandLine(root)),
  harness: once(() => loadHarness(root)),
})
const [old, now] = [openVersion(oldRoot), openVersion(repositoryRoot)]
/** A harness deploys its initial lab only once, and in this one the old version does that. */
const takeoverHarness = once(() => loadHarness(repositoryRoot))

async function observe(version: typeof old, each: ObservedCase): Promise<Observations> {
  if (each.kind === 'history') return observeHistory(await version.harness(), each)
  if (each.kind === 'help') return observeHelp(await version.commandLine(), version.root)
  return observeLab(await version.commandLine(), each)
}

async function observeOld(each: ObservedCase): Promise<Observations> {
  // What is seen of the schema depends on changedSchemaPaths, which the cache does not know.
  if (each.kind === 'help') return observe(old, each)

  const file = join(cacheFolder, `${createHash('sha256').update(JSON.stringify(each)).digest('hex')}.json.gz`)
  if (existsSync(file)) return JSON.parse(gunzipSync(readFileSync(file)).toString())
  const seen = await observe(old, each)
  if (seen['error'] !== undefined) throw new Error(`with the old version: ${seen['error']}`)
  writeFileSync(`${file}.${process.pid}`, gzipSync(JSON.stringify(seen), { level: 1 }))
  renameSync(`${file}.${process.pid}`, file)
  return seen
}

async function observeNow(each: ObservedCase): Promise<Observations> {
  const seen = await observe(now, each)
  if (each.kind !== 'history') return seen
  return mapValues(seen, (text) => newHistoryTexts.reduce((rest, pattern) => rest.replace(pattern, ''), text))
}

async function runCase(each: ReleaseCase): Promise<CaseResult> {
  if (each.kind === 'takeover') await assertTakeover(await old.harness(), await takeoverHarness(), each)
  else if (each.kind === 'example takeover') await assertExampleTakeover(await old.harness(), await now.harness(), each)
  else {
    const before = await observeOld(each)
    const { error, ...after } = await observeNow(each)
    if (error === undefined) return { differences: compareObservations(each.name, before, after) }
    // What the history did not reach is not a difference.
    const reached = Object.fromEntries(Object.entries(before).filter(([label]) => label in after))
    return { differences: compareObservations(each.name, reached, after), error }
  }
  return { differences: [] }
}

process.on('message', (each: ReleaseCase) => {
  void runCase(each)
    .catch((error: unknown): CaseResult => ({ differences: [], error: String(error) }))
    .then((result) => process.send?.(result))
})
// A killed deployer leaves timers behind that would keep the process alive.
process.on('disconnect', () => process.exit())
process.send?.('ready')
