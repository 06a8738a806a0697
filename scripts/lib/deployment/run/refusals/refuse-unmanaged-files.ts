/** Files on the hosts that are not ours to overwrite: a run that nobody told otherwise ends here, and shows them. */
import type { Rendering } from '../../../bundle/rendering.ts'
import { FailureError, nothingChanged } from '../../../failure.ts'
import type { FailureCode } from '../../../failure-codes.ts'
import type { Assessment } from '../../state/assess.ts'
import { isShared } from '../../cluster/as-joined.ts'
import { eachOnce, sharedId, sharing } from '../../state/stores.ts'
import { editsOf, type Edit, type Unmanaged } from '../../state/edits.ts'
import type { Facts } from '../../state/facts.ts'
import type { Run } from '../run.ts'
import { isAsked } from '../../only.ts'
import type { DeployRequest } from '../../request.ts'
import { runningParts } from '../../state/running.ts'
import type { Session } from '../../host/session.ts'

/** `target`: with what hosts hold that --only leaves out. */
interface Found {
  readonly facts: ReadonlyMap<string, Facts>
  readonly target: Rendering
  readonly found: Assessment
  /** Nodes join or leave the cluster, which --only cannot do in part. */
  readonly isForming: boolean
}

/** Where the old bytes go, on their host. */
const keptIn = '/var/lib/quorate/adopted/'

/**
 * Throws a FailureError where a host that would be written on holds files that somebody edited since we wrote them, or that we never wrote, and
 * notes in the run's progress what they hold. With --only the other hosts' files are nobody's concern.
 */
export async function refuseUnmanaged(run: Run, all: Found): Promise<void> {
  const { facts, target, found } = all
  refuseStray(found, run)
  const unmanaged = eachOnce(facts, blocking(facts, found, run))
  if (unmanaged.length === 0) return
  run.progress.edits = await editsOf(run.session, facts, target, unmanaged, run.secrets)
  throw refusalOf(unmanaged, await others(run, all, unmanaged))
}

/** Throws a FailureError (exit 2) where a file is to be overwritten on a host that is left out. */
export function refuseOutside(request: Pick<DeployRequest, 'override' | 'only'>): void {
  const outside = request.override.filter((name) => !isAsked(request, placeOf(name).host))
  if (outside.length === 0) return
  const next = `name ${outside.map((name) => placeOf(name).host).join(', ')} with --only too`
  throw refused(
    'usage',
    `${outside.join(', ')} is on a host that --only leaves out`,
    '--override',
    'nothing was changed',
    next,
    2,
  )
}

function blocking(
  facts: ReadonlyMap<string, Facts>,
  { drifted, kept, foreign, exposed }: Assessment,
  run: Run,
): readonly Unmanaged[] {
  // Who brought the edit into the lab wants what is there.
  const isWanted = (host: string, path: string) => kept[host]?.some(({ file }) => file.path === path) === true
  const overridden = new Set(run.override.map((name) => sharedId(facts, placeOf(name))))
  const edited = drifted.filter(
    (file) => isAsked(run, file.host) && !isWanted(file.host, file.path) && !overridden.has(sharedId(facts, file)),
  )
  const seen = (each: Unmanaged): Unmanaged => {
    const why = exposed[`${each.host}:${each.path}`]
    return why === undefined ? each : { ...each, why }
  }
  if (edited.length > 0) return edited.map(seen)
  return run.adopt ? [] : foreign.map((name) => seen({ ...placeOf(name), kind: 'foreign' }))
}

function placeOf(name: string): Pick<Edit, 'host' | 'path'> {
  const end = name.indexOf(':')
  return { host: name.slice(0, end), path: name.slice(end + 1) }
}

function refuseStray({ drifted, foreign }: Assessment, { override }: Run): void {
  const isEdited = (name: string) => drifted.some(({ host, path }) => name === `${host}:${path}`)
  const stray = override.filter((name) => !isEdited(name))
  const [first] = stray
  if (first !== undefined) {
    const ours =
      'name HOST:PATH as "quorate drift" shows it, or leave it out: a file that nobody edited is written anyway'
    const next = foreign.includes(first) ? `quorate never wrote ${first}: --adopt takes it over` : ours
    throw refused(
      'nothing-to-override',
      `${stray.join(', ')} was not edited by anybody`,
      stray.join(', '),
      nothingChanged,
      next,
      2,
    )
  }
}

/** What the hosts that have nothing in the way do. */
async function others(
  run: Run,
  { facts, target, found, isForming }: Found,
  unmanaged: readonly Unmanaged[],
): Promise<string> {
  // Edits are reported first, but foreign files would stop the next run. A file below /etc/pve blocks every node that shares it.
  const files = [...unmanaged, ...blocking(facts, found, run), ...(run.adopt ? [] : found.foreign.map(placeOf))]
  const blocked = new Set(
    files.flatMap(({ host, path }) => (isShared(path) ? sharing(facts, host).map((each) => each.host) : [host])),
  )
  const asked = [...facts.keys()].filter((host) => isAsked(run, host))
  const free = asked.filter((host) => !blocked.has(host))
  const idle = await idleOf(run.session, new Map([...facts].filter(([host]) => blocked.has(host))), target)
  const groups = free.flatMap((host) => target.hosts[host]?.groups ?? [])
  // A guest that does not exist yet is created by its node.
  const needsBlocked = free.some(
    (host) => facts.get(host)?.unmade === true && blocked.has(target.guests?.[host]?.node ?? ''),
  )
  if (
    free.length === 0 ||
    isForming ||
    needsBlocked ||
    groups.some(({ members }) => members.some(({ host }) => idle.includes(host)))
  )
    return nothingChanged
  const names = [...blocked].toSorted().join(', ')
  return `${nothingChanged}; only ${names} ${blocked.size === 1 ? 'is' : 'are'} blocked, and --only ${free.join(' ')} goes on without`
}

/** Hosts that nothing was deployed to, and on which not all of it runs anyway: a group cannot get healthy without them. */
async function idleOf(
  session: Session,
  facts: ReadonlyMap<string, Facts>,
  target: Rendering,
): Promise<readonly string[]> {
  const bare = new Map([...facts].filter(([, { manifest }]) => manifest === null))
  const running = await runningParts(session, bare, target)
  return [...bare.keys()].filter((host) => (running.get(host)?.size ?? 0) < (target.hosts[host]?.parts.length ?? 0))
}

function refusalOf(unmanaged: readonly Unmanaged[], now: string): FailureError {
  const names = unmanaged.map(({ host, path }) => `${host}:${path}`)
  const all = names.join(', ')
  const isOne = names.length === 1
  if (unmanaged.some(({ kind }) => kind === 'foreign')) {
    return refused(
      'unmanaged-files',
      `${names.length} ${isOne ? 'file is' : 'files are'} there already, and quorate never wrote ${isOne ? 'it' : 'them'}: ${all}`,
      all,
      now,
      `bring what is worth keeping into the lab; --adopt overwrites ${isOne ? 'it' : 'them'} (the old bytes stay on the host in ${keptIn})`,
      4,
    )
  }
  const overrides = names.map((name) => `--override ${name}`).join(' ')
  return refused(
    'files-drifted',
    `${names.length} ${isOne ? 'file was' : 'files were'} changed on the hosts since they were deployed: ${all}`,
    all,
    now,
    `bring the change into the lab, or have it overwritten: ${overrides} (the old bytes stay on the host in ${keptIn})`,
    4,
  )
}

function refused(code: FailureCode, what: string, where: string, now: string, next: string, exit: 2 | 4): FailureError {
  return new FailureError({ code, what, where, now, next }, exit)
}
