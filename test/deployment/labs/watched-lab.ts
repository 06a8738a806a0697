/**
 * The small lab with instrumentation: its daemon records the files it loads and logs its starts and stops, and
 * unmanaged files are placed next to the managed ones.
 */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Clock } from '../../../scripts/lib/clock.ts'
import { startTestBench, type TestBench } from '../bench.ts'
import {
  differingPaths,
  webFilesInventory,
  unmanagedInventory,
  deployedInventory,
  type FileInventory,
} from '../host-inventory.ts'
import { renderSmallLab, webRenderer } from './small-lab.ts'

export const watchedHosts = ['n1', 'n2', 'n3'] as const

/**
 * The two versions that are deployed alternately. Every file changes, one is added and removed with its folder, and one
 * contains a secret.
 */
export const watchedLabVersions = {
  one: renderSmallLab({ body: 'one', tells: 'restart' }),
  two: renderSmallLab({ body: 'two', tells: 'restart', more: true }),
}
export type WatchedLabVersion = keyof typeof watchedLabVersions
export const otherLabVersion = (side: WatchedLabVersion): WatchedLabVersion => (side === 'one' ? 'two' : 'one')

export interface WatchedLab {
  readonly bench: TestBench
  /**
   * A slow deployer's clock. It polls rarely, to keep runs short, and renews the lease only before a step, to keep runs
   * alike.
   */
  readonly clock: Clock
  /** The version that the host's files match completely, or null. */
  versionOf(host: string): WatchedLabVersion | null
  /** Like `versionOf`, but ignores folders and `ignoredPath`, which is relative to the host's folder. */
  versionOfFiles(host: string, ignoredPath: string | null): WatchedLabVersion | null
  /** The files and manifest that differ from that version. */
  listDifferences(host: string, side: WatchedLabVersion): readonly string[]
  /** Unmanaged files that were changed or added since the start. */
  touched(host: string): readonly string[]
  /** Whether the daemon has loaded the current files. */
  isFresh(host: string): boolean
  /** The log in chronological order: lines such as "n1 start" and "n1 stop", and those added by `note`. */
  daemonLog(): readonly string[]
  note(line: string): void
  close(): Promise<void>
}

export const testLeaseSeconds = 45

/** Every host starts at version one, after a deployment that adopted an existing file. */
export async function startWatchedLab(pace: number): Promise<WatchedLab> {
  const bench = await startTestBench(watchedLabVersions.one, pace, [webRenderer], { keepaliveMs: 150 })
  const { lab } = bench
  const clock: Clock = {
    ...lab.clock,
    sleep: (ms) => lab.clock.sleep(ms + 10_000),
    after: () => () => {},
    // Several labs share this process, so a step gets three times the usual time for this machine's own work.
    pace: pace * 3,
  }
  const shared = join(dirname(lab.folder('n1')), '.lab')
  const log = join(shared, 'told')
  writeFileSync(join(shared, 'bin/units/web.service'), daemon)
  writeFileSync(log, '')
  for (const host of watchedHosts) writeUnmanagedFiles(lab.folder(host))
  const inventories = new Map<string, { readonly all: FileInventory; readonly files: FileInventory }>()
  for (const side of ['two', 'one'] as const) {
    const { exit, failure } = await bench.deploy(watchedLabVersions[side], { clock, adopt: true })
    if (exit !== 0) {
      await bench.close()
      throw new Error(`the lab cannot be deployed to: ${failure?.what}`)
    }
    for (const host of watchedHosts)
      inventories.set(`${host} ${side}`, {
        all: deployedInventory(lab.folder(host)),
        files: webFilesInventory(lab.folder(host)),
      })
  }
  const foreign = new Map(watchedHosts.map((host) => [host as string, unmanagedInventory(lab.folder(host))]))
  const expectedInventory = (host: string, side: WatchedLabVersion) =>
    inventories.get(`${host} ${side}`) ?? { all: new Map(), files: new Map() }
  return {
    bench,
    clock,
    versionOf: (host) => {
      const files = webFilesInventory(lab.folder(host))
      return (
        (['one', 'two'] as const).find(
          (side) => differingPaths(files, expectedInventory(host, side).files).length === 0,
        ) ?? null
      )
    },
    versionOfFiles(host, ignoredPath) {
      const files = webFilesInventory(lab.folder(host))
      const isFile = (path: string, at: FileInventory) => at.get(path)?.startsWith('folder') === false
      return (
        (['one', 'two'] as const).find((side) => {
          const expected = expectedInventory(host, side).files
          return differingPaths(files, expected).every(
            (path) => path === ignoredPath || !(isFile(path, files) || isFile(path, expected)),
          )
        }) ?? null
      )
    },
    listDifferences: (host, side) =>
      differingPaths(deployedInventory(lab.folder(host)), expectedInventory(host, side).all),
    touched: (host) => differingPaths(unmanagedInventory(lab.folder(host)), foreign.get(host) ?? new Map()),
    isFresh: (host) => hasLoadedCurrentFiles(lab.folder(host)),
    daemonLog: () => readFileSync(log, 'utf8').split('\n').slice(0, -1),
    note: (line) => appendFileSync(log, `${line}\n`),
    close: () => bench.close(),
  }
}

/** The files that the daemon reads, in order. */
const daemonFiles = ['web.conf', 'sites/new/extra.conf', 'key.priv']

const daemon = `#!/bin/sh
# web: $1 what to do.
. "\${0%/*/*}/sim.sh"
first_line "$SIM/host"
printf '%s %s\\n' "$line" "$1" >>"$LAB/.lab/told"
cd "$QUORATE_ROOT/etc/web" || exit 1
# Two that go at the same time are to be seen.
if [ "$1" = stop ]; then sleep 0.1; else cat ${daemonFiles.join(' ')} 2>/dev/null >"$SIM/loaded/web"; fi
exit 0
`

function hasLoadedCurrentFiles(folder: string): boolean {
  const at = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8') : '')
  return (
    at(join(folder, 'run/sim/loaded/web')) === daemonFiles.map((name) => at(join(folder, 'etc/web', name))).join('')
  )
}

/** Writes one file that the deployment replaces, and unmanaged files in every folder that quorate writes to. */
function writeUnmanagedFiles(folder: string): void {
  const paths = [
    'etc/web/web.conf',
    'etc/web/foreign.conf',
    'etc/web/.quorate-foreign',
    'etc/systemd/system/foreign.service',
    'root/foreign',
    'var/lib/quorate/foreign',
    'var/lib/quorate/adopted/foreign',
  ]
  for (const path of paths) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    writeFileSync(join(folder, path), `of somebody else: ${path}\n`)
  }
}
