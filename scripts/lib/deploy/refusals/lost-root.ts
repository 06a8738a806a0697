/** Refuses a change that removes root= from a host's kernel command line. */
import {
  findRootParameter,
  grubCommandLine,
  isGrubDefaultsPath,
  kernelCommandLinePath,
} from '../../../../renderers/shared/boot/kernel-command-line.ts'
import type { FileChange } from '../../bundle/compare.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import { runBatchedCommands } from '../../hosts/probe.ts'
import type { Session } from '../../hosts/session.ts'
import { mapConcurrently } from '../../map-concurrently.ts'
import { inspectFilesOnHost } from '../../hosts/state/inspect.ts'
import type { RolloutState } from '../../engine/step/rollout-state.ts'
import { reportWarningsOnce, type DeploymentRun } from '../../engine/run.ts'
import { listPlannedChanges } from '../step-writes.ts'

type TextsByPath = Readonly<Record<string, string>>

interface RootChange {
  readonly host: string
  readonly path: string
  readonly before: string
  readonly after: string | null
  readonly isFatal: boolean
}

/**
 * Compares with the hosts' own files, so that an adopted file counts too. Throws a FailureError (exit 4) before the
 * first step, and warns of a root= that gets another value. Only hosts whose command line changes are queried.
 */
export async function refuseLostRootParameter(run: DeploymentRun, state: RolloutState): Promise<void> {
  const { rollout, target, facts } = state
  const changes = listPlannedChanges(rollout)
    .filter(({ path, stays }) => stays !== true && (path === kernelCommandLinePath || isGrubDefaultsPath(path)))
    .filter(({ host }) => facts.get(host)?.isUncreated !== true)
  const perHost = await mapConcurrently([...Map.groupBy(changes, ({ host }) => host)], async ([host, hostChanges]) =>
    findRootChanges(host, await readLiveTexts(run.session, host), plannedTexts(target, hostChanges)),
  )
  const found = perHost.flat()
  const fatal = found.filter(({ isFatal }) => isFatal)
  if (fatal.length > 0) {
    const describe = ({ host, path, before }: RootChange) =>
      `${host} would not boot, because this change to ${path} removes ${before} from the kernel command line`
    throw refused('boot-would-fail', fatal.map(({ host, path }) => `${host}:${path}`).join(', '), {
      what: fatal.map(describe).join('; '),
      next: `keep root= in the lab's file; in GRUB's settings, append with GRUB_CMDLINE_LINUX="$GRUB_CMDLINE_LINUX …". If the host boots without root=, make the same edit on the host first`,
    })
  }
  for (const { host, path, before, after } of found) {
    const change = after === null ? `removes ${before}` : `replaces ${before} with ${after}`
    reportWarningsOnce(run, [`${host}: ${path} ${change}; check the root device before you reboot`])
  }
}

async function readLiveTexts(session: Session, host: string): Promise<TextsByPath> {
  const [listing] = await runBatchedCommands(host, session, [['sh', '-c', 'ls "${QUORATE_ROOT-}/etc/default/grub.d"']])
  const dropIns = (listing?.stdout.split('\n') ?? []).map((name) => `/etc/default/grub.d/${name}`)
  const paths = [kernelCommandLinePath, '/etc/default/grub', ...dropIns.filter(isGrubDefaultsPath)]
  return (await inspectFilesOnHost(host, session, [], paths)).texts
}

function plannedTexts({ contents }: LabRendering, changes: readonly FileChange[]): TextsByPath {
  const read = (id: string) => (contents[id] ?? []).map((piece) => (typeof piece === 'string' ? piece : 'SECRET'))
  return Object.fromEntries(changes.map(({ path, contentAfter }) => [path, read(contentAfter ?? '').join('')]))
}

function findRootChanges(host: string, live: TextsByPath, planned: TextsByPath): readonly RootChange[] {
  const grubPaths = Object.keys(planned).filter(isGrubDefaultsPath).join(' and ')
  const sources = [
    { path: kernelCommandLinePath, read: (texts: TextsByPath) => texts[kernelCommandLinePath] ?? '', needed: /^root=/ },
    // grub-mkconfig adds a root= of its own, but cannot read the name of every ZFS pool.
    { path: grubPaths, read: readGrubCommandLine, needed: /^root=ZFS=/ },
  ]
  return sources.flatMap(({ path, read, needed }) => {
    const before = findRootParameter(read(live))
    const after = findRootParameter(read({ ...live, ...planned }))
    if (before === null || before === after) return []
    return [{ host, path, before, after, isFatal: after === null && needed.test(before) }]
  })
}

function readGrubCommandLine(texts: TextsByPath): string {
  const paths = Object.keys(texts).filter(isGrubDefaultsPath).toSorted()
  return grubCommandLine(paths.map((path) => texts[path] ?? ''))
}
