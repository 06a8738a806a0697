/** Lists the files on a simulated host: managed files, unmanaged files, and leftovers that no run may leave. */
import { createHash } from 'node:crypto'
import { existsSync, lstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { SimulatedLab } from '../../scripts/lib/simulator/lab.ts'

/** The type and content of each file, by path relative to the host's folder. */
export type FileInventory = ReadonlyMap<string, string>

/** Paths that the simulation itself changes all the time. */
const simulationPathPattern = /^(run|proc)(\/|$)/

/** Paths that the host script may write, and those that a deployment of the small lab installs. */
const managedPathPattern =
  /^(etc\/web(\/(web\.conf|key\.priv|sites(\/new(\/extra\.conf)?)?))?|etc\/systemd\/system(\/quorate-guard(-early)?\.service|\/[a-z-]+\.target\.wants(\/.*)?)?|var\/lib\/quorate(\/(generations(\/.*)?|files|folders|copy(\/.*)?|manifest\.json|deployed|fence|lease|lock|host\.sh))?)$/

/**
 * Lists everything except the simulation's files, with modification times. The lock is excluded, because every query
 * opens it.
 */
export function fullInventory(folder: string): FileInventory {
  return takeInventory(folder, (path) => !simulationPathPattern.test(path) && path !== 'var/lib/quorate/lock', true)
}

/** Lists everything that belongs to neither the simulation nor quorate, with modification times. */
export function unmanagedInventory(folder: string): FileInventory {
  return takeInventory(folder, (path) => !simulationPathPattern.test(path) && !managedPathPattern.test(path), true)
}

/**
 * Lists the small lab's files and quorate's records of them. The file list is sorted, because its order only reflects
 * which file was written last.
 */
export function deployedInventory(folder: string): FileInventory {
  const deployed = takeInventory(folder, (path) => path.startsWith('etc/web/') || path === manifest, false)
  const listed = existsSync(join(folder, list)) ? readFileSync(join(folder, list), 'utf8').split('\n') : []
  return new Map([...deployed, [list, listed.toSorted().join('\n')]])
}

const manifest = 'var/lib/quorate/manifest.json'
const list = 'var/lib/quorate/files'

/** Lists only the small lab's files, which its daemon reads. */
export function webFilesInventory(folder: string): FileInventory {
  return takeInventory(folder, (path) => path.startsWith('etc/web/'), false)
}

export function differingPaths(a: FileInventory, b: FileInventory): readonly string[] {
  return [...new Set([...a.keys(), ...b.keys()])].filter((path) => a.get(path) !== b.get(path)).toSorted()
}

/** Returns a short description of each thing that a finished run must not leave behind. */
export function findLeftovers(folder: string): readonly string[] {
  const state = join(folder, 'var/lib/quorate')
  const temporary = walk(folder).filter(
    (path) => /(^|\/)\.quorate-[^/]*~$|\.tmp$/.test(path) && !simulationPathPattern.test(path),
  )
  const pending = visibleNames(join(state, 'generations')).flatMap((name) => {
    const markers = visibleNames(join(state, 'generations', name))
    return markers.includes('done') || markers.includes('reverted') ? [] : [`generation ${name} is not over`]
  })
  const timers = pendingTimers(folder).map((timer) => `the timer ${timer}`)
  const lease = isLeased(folder) ? ['a lease'] : []
  return [...temporary.map((path) => `the temporary file ${path}`), ...pending, ...timers, ...lease]
}

/** An expired lease does not count, because it blocks nothing and a run with nothing to do does not remove it. */
export function isLeased(folder: string): boolean {
  const file = join(folder, 'var/lib/quorate/lease')
  if (!existsSync(file)) return false
  const [, expiry, boot] = readFileSync(file, 'utf8').split(' ')
  const isOfThisBoot = readFileSync(join(folder, 'proc/sys/kernel/random/boot_id'), 'utf8').trim() === boot
  return isOfThisBoot && Number(expiry) > Number(readFileSync(join(folder, 'proc/uptime'), 'utf8').split(' ')[0])
}

/** Returns the timers that can still fire or are still running. */
export function pendingTimers(folder: string): readonly string[] {
  return ['timers', 'firing'].flatMap((name) => visibleNames(join(folder, 'run/sim', name)))
}

function takeInventory(folder: string, isIncluded: (path: string) => boolean, withTime: boolean): FileInventory {
  return new Map(
    walk(folder)
      .filter(isIncluded)
      .map((path) => [path, describeFile(join(folder, path), withTime)]),
  )
}

function describeFile(path: string, withTime: boolean): string {
  const stats = lstatSync(path)
  if (stats.isSymbolicLink()) return `link to ${readlinkSync(path)}`
  const access = (stats.mode & 0o7777).toString(8)
  if (stats.isDirectory()) return `folder ${access}`
  const sum = createHash('sha256').update(readFileSync(path)).digest('hex')
  return `file ${access} ${sum}${withTime ? ` ${stats.mtimeMs}` : ''}`
}

/** Returns every path below a folder, relative to that folder. Does not follow symlinks. */
function walk(folder: string, below = ''): readonly string[] {
  return readdirSync(join(folder, below), { withFileTypes: true }).flatMap((item) => {
    const path = join(below, item.name)
    return item.isDirectory() ? [path, ...walk(folder, path)] : [path]
  })
}

function visibleNames(folder: string): readonly string[] {
  return existsSync(folder) ? readdirSync(folder).filter((name) => !basename(name).startsWith('.')) : []
}

/** Waits until no lease or timer can block the next run. */
export async function waitForLeasesAndTimers(lab: SimulatedLab, hosts: readonly string[]): Promise<void> {
  await lab.clock.sleep(5000)
  const folders = hosts.map((host) => lab.folder(host))
  if (folders.some((folder) => existsSync(join(folder, 'var/lib/quorate/lease')))) await lab.clock.sleep(45_000)
  for (let waits = 0; waits < 100 && folders.some((folder) => pendingTimers(folder).length > 0); waits += 1)
    await lab.clock.sleep(5000)
}
