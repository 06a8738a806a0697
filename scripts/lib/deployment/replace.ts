/** A server that is gone for good is taken out of its cluster, so that a new one can join under its name. */
import type { Id } from '../../../renderers/shared/model/lab.ts'
import { refusedRun, FailureError, nothingChanged } from '../failure.ts'
import { inspect } from './state/inspect.ts'
import type { Facts } from './state/facts.ts'
import { noExceptions, type DeployRequest } from './request.ts'
import type { Session } from './host/session.ts'
import { otherKeysOf } from './step/files/made-keys.ts'
import { openRun, type Run } from './run/run.ts'
import { firstLook, start } from './run/start.ts'
import { survey } from './state/survey.ts'
import { forgetDead } from './cluster/leave.ts'
import { readMembersFile } from './cluster/members-file.ts'
import { leftBy, rescue, type Left } from './cluster/rescue.ts'
import { refuseRunning } from './cluster/still-runs.ts'
import { vacancyOf, type Vacancy } from './cluster/vacancy.ts'
import { untilVoting } from './cluster/until-voting.ts'
import { exportQdeviceCertificates, importQdeviceCertificates } from './host/client/proxmox-cluster.ts'
import { queryHostStatus } from './host/client/inspection.ts'
import { refuseIfCheckFails } from './run/preflight.ts'

type Means = 'target' | 'renderers' | 'apply' | 'without' | 'connect' | 'clock' | 'report' | 'owner' | 'run' | 'token'

export interface ReplaceRequest extends Pick<DeployRequest, Means | 'isInHistory'> {
  readonly node: string
  /** A person says that the old server is off, and never starts again with its old disks. */
  readonly isOff: boolean
}

export interface Replaced extends Left {
  /** As it was found. */
  readonly vacancy: Vacancy
  /** Hosts that are not there: the guests that the node had, and whoever was named. What follows has to do without them. */
  readonly without: readonly string[]
  /** Key pairs that the old server had made; the new one makes others. */
  readonly otherKeys: readonly Id[]
}

/** Who is there, and what the old server has left. Writes nothing on any host. Throws a FailureError where no server may take its place. */
export async function findWay(request: ReplaceRequest): Promise<Replaced> {
  const { node, apply, isOff } = request
  const run = runFor(request, request.without)
  const { session } = run
  try {
    await refuseAway(session, node)
    const without = [...new Set([...request.without, ...(await awayWith(session, request))])]
    const facts = await firstLook({ ...run, without })
    await refuseIfCheckFails('ownership', { request, facts, pullAdvice: '"git pull", then run again' })
    const found = await look(session, node, facts, request)
    if (apply && found.vacancy.place === 'taken' && !isOff) throw unsaid(node)
    return { ...found, without, otherKeys: otherKeysOf(node, run, facts) }
  } finally {
    session.close()
  }
}

/**
 * What comes after it is an ordinary deployment: it has the new server join, and brings its services. Throws a FailureError where nothing may be done; whatever
 * ends it halfway, it can be asked for again.
 */
export async function makeWay(request: ReplaceRequest, { vacancy: found, without }: Replaced): Promise<void> {
  if (found.place === 'joined') return
  const run = runFor(request, without)
  const { session } = run
  try {
    const begun = await start(run)
    try {
      // Until the lease was held somebody else may have been at work.
      const { vacancy, guests } = await look(session, request.node, begun.facts, request)
      if (vacancy.place === 'joined') return
      await copyDeviceCertificates(session, vacancy)
      await rescue(session, vacancy, guests)
      if (vacancy.place !== 'taken') return
      const detail = `${vacancy.living[0]} takes the old ${vacancy.node} out of the cluster`
      request.report({ kind: 'waiting', detail })
      await forget(run, vacancy)
    } finally {
      await begun.release()
    }
  } finally {
    session.close()
  }
}

function runFor(request: ReplaceRequest, without: readonly string[]): Run {
  return openRun({
    ...noExceptions,
    ...request,
    without,
    secrets: null,
    commit: null,
    last: [],
    replacing: request.node,
  })
}

/** With them the quorum device stays in the cluster, and the others keep their quorum while the new server joins. */
async function copyDeviceCertificates(session: Session, { node, living }: Vacancy): Promise<void> {
  const archive = await exportQdeviceCertificates(session, living[0] ?? '')
  if (archive !== null) await importQdeviceCertificates(session, node, archive)
}

async function forget(run: Run, { node, living }: Vacancy): Promise<void> {
  await forgetDead(run, node, living[0] ?? '')
  const why = await untilVoting(run.session, run.clock, living, 0, votingMs)
  if (why === null) return
  throw new FailureError(
    {
      code: 'cluster-not-quorate',
      what: `${node} is out of the cluster, and ${living.join(', ')} did not become quorate without it within ${votingMs / 1000} s: ${why}`,
      where: living.join(', '),
      now: 'no new server was let in',
      next: 'see on each: corosync-cfgtool -s and journalctl -u corosync; when all see each other, run quorate replace again: it goes on from here',
    },
    4,
  )
}

const votingMs = 120_000

async function look(
  session: Session,
  node: string,
  facts: ReadonlyMap<string, Facts>,
  { target }: Pick<ReplaceRequest, 'target'>,
) {
  const nodes = [...facts.values()].filter(({ pve }) => pve !== null).map(({ host }) => host)
  const texts = await Promise.all(nodes.map(async (host) => [host, await readMembersFile(session, host)] as const))
  const peer = [...facts.values()].find(({ host, pve }) => host !== node && (pve?.cluster ?? null) !== null)
  const aside = peer === undefined ? [] : await asideOn(session, peer.host)
  const vacancy = vacancyOf(node, { facts, members: new Map(texts), isMarked: aside.includes(node) })
  if (vacancy.place === 'taken') await refuseRunning(session, vacancy, target.hosts[node]?.way.addresses ?? [])
  return { vacancy, ...(await leftBy(session, vacancy, aside)) }
}

/** What is in /etc/pve/replaced. */
async function asideOn(session: Session, host: string): Promise<readonly string[]> {
  const { replaced } = await queryHostStatus(session, host, {})
  return replaced.map(({ path }) => path)
}

/** Guests of the lab that were on the node, and do not answer. */
async function awayWith(session: Session, { node, target }: ReplaceRequest): Promise<readonly string[]> {
  const guests = Object.values(target.hosts).filter(
    ({ kind, way, parts }) => kind === 'guest' && way.via[0] === node && parts.length > 0,
  )
  const { away } = await survey(
    session,
    target,
    guests.map(({ host }) => host),
  )
  return [...away.keys()]
}

async function refuseAway(session: Session, node: string): Promise<void> {
  try {
    await inspect(node, session)
  } catch (error) {
    if (!(error instanceof FailureError) || error.exit === 5) throw error
    throw new FailureError(
      {
        code: error.failure.code,
        what: `the new server for ${node} cannot be asked: ${error.failure.what}`,
        where: node,
        now: nothingChanged,
        next: `install Proxmox VE on it with the host name ${node}, write its address into nodes/${node}.yaml, pin its key (quorate trust ${node}=SHA256:… --replace ${node}), and run again`,
      },
      4,
      { cause: error },
    )
  }
}

function unsaid(node: string): FailureError {
  return refusedRun(
    'replace-unconfirmed',
    `nobody has said that the old ${node} is off for good: if it ever started again with its old disks, it could tear the cluster apart`,
    node,
    `switch it off where it is rented or stands, see to it that it stays off, and run again with --off-for-good`,
  )
}
