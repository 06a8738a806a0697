/** The guests that a dead node has left: who they are, and their definitions brought to where they are of use. */
import { lookAt } from '../state/inspect.ts'
import type { Session } from '../host/session.ts'
import { backupsOf, runningOn, type Backup } from './backups.ts'
import { strandedOf, type Fate, type Stranded } from './stranded.ts'
import type { Vacancy } from './vacancy.ts'
import { rescueGuestConfigs } from '../host/client/proxmox-cluster.ts'

export interface Rescued extends Stranded {
  /** Where its definition is, below /etc/pve. */
  readonly from: string
  /** Where it has to be: the same for one that stays. */
  readonly to: string
  /** The newest one, where its disks are lost; null where none was found. */
  readonly backup: Backup | null
}

export interface Left {
  readonly guests: readonly Rescued[]
  /** Nodes and storages that did not say which backups they have, with the reason. */
  readonly silent: readonly string[]
}

const files = { storages: 'storage.cfg', jobs: 'replication.cfg', resources: 'ha/resources.cfg' }
const list = '.vmlist'

/** Asks the living nodes. Those whose definition was put aside before are among them, until they are guests again. */
export async function leftBy(
  session: Session,
  { node, living, place }: Vacancy,
  aside: readonly string[],
): Promise<Left> {
  const peer = living[0] ?? ''
  const read = async (paths: readonly string[]) => {
    const { texts } = await lookAt(
      peer,
      session,
      [],
      paths.map((path) => `/etc/pve/${path}`),
    )
    return (path: string) => texts[`/etc/pve/${path}`] ?? ''
  }
  const notes = `replaced/${node}/guests`
  const shared = await read([list, notes, ...Object.values(files)])
  const all = guestsIn(shared(list))
  // Once the new server is a member, what is under its name is its own.
  const own = all
    .filter((guest) => guest.node === node && place !== 'joined')
    .map(({ id, kind }) => ({ id, kind, from: `nodes/${node}/${kind}/${id}.conf` }))
  const put = aside.flatMap((path) => {
    const [, kind, id = ''] = /^[^/]+\/(lxc|qemu-server)\/([1-9]\d*)\.conf$/.exec(path) ?? []
    const isAgain = all.some((guest) => guest.id === id)
    return kind === undefined || isAgain || !path.startsWith(`${node}/`)
      ? []
      : [{ id, kind: kind as Stranded['kind'], from: `replaced/${path}` }]
  })
  const noted = await notedBy(session, peer, shared(notes), all)
  const definition = await read([...own, ...put].map(({ from }) => from))
  const texts = { storages: shared(files.storages), jobs: shared(files.jobs), resources: shared(files.resources) }
  const found = [...own, ...put].map(({ id, kind, from }) => {
    const stranded = strandedOf({ id, kind }, definition(from), texts, living)
    return { ...stranded, from, to: placeFor(stranded, node, from) }
  })
  const others = noted.filter(({ id }) => !found.some((guest) => guest.id === id))
  const guests = [...found, ...others].toSorted((a, b) => Number(a.id) - Number(b.id))
  const lost = guests.filter(({ fate }) => fate.kind === 'lost').map(({ id }) => id)
  const { newest, silent } = await backupsOf(session, living, lost)
  return { guests: guests.map((guest) => ({ ...guest, backup: newest.get(guest.id) ?? null })), silent }
}

type Placed = Omit<Rescued, 'backup'>

/** Guests that an earlier run found, that need no backup, and that nobody has started yet. */
async function notedBy(
  session: Session,
  peer: string,
  text: string,
  all: ReturnType<typeof guestsIn>,
): Promise<readonly Placed[]> {
  if (text === '') return []
  const running = await runningOn(session, peer)
  return text.split('\n').flatMap((line): readonly Placed[] => {
    const [id = '', name = '', kind = '', copy = ''] = line.split(' ')
    const guest = all.find((each) => each.id === id)
    if (guest === undefined || running.has(id)) return []
    const fate: Fate = kind === 'copied' ? { kind, node: copy } : kind === 'managed' ? { kind } : { kind: 'whole' }
    const from = `nodes/${guest.node}/${guest.kind}/${id}.conf`
    return [{ id, kind: guest.kind, name: name === '-' ? '' : name, fate, from, to: from }]
  })
}

function noteOf({ id, name, fate }: Rescued): readonly string[] {
  if (fate.kind === 'lost') return []
  return [`${id} ${name === '' ? '-' : name} ${fate.kind}${fate.kind === 'copied' ? ` ${fate.node}` : ''}`]
}

/**
 * A definition without its disks would keep its number from being restored: "pct restore --force" fails at disks that are not there (pve-container 6.1,
 * destroy_lxc_container).
 */
function placeFor({ id, kind, fate }: Stranded, node: string, from: string): string {
  if (fate.kind === 'lost') return `replaced/${node}/${kind}/${id}.conf`
  return fate.kind === 'copied' ? `nodes/${fate.node}/${kind}/${id}.conf` : from
}

/**
 * Has a living node bring every definition to its place, write down that a new server comes for this node, and shut out the old one's root, whose key is on its
 * disks.
 */
export async function rescue(session: Session, { node, living }: Vacancy, guests: readonly Rescued[]): Promise<void> {
  const moves = guests.filter(({ from, to }) => from !== to)
  await rescueGuestConfigs(session, living[0] ?? '', { node, notes: guests.flatMap(noteOf), moves })
}

const kinds: Readonly<Record<string, Stranded['kind']>> = { lxc: 'lxc', qemu: 'qemu-server' }

/** Of /etc/pve/.vmlist, as pmxcfs 9.1.6 writes it (status.c). */
function guestsIn(text: string): readonly (Pick<Stranded, 'id' | 'kind'> & { readonly node: string })[] {
  const { ids = {} } = (text === '' ? {} : JSON.parse(text)) as {
    readonly ids?: Readonly<Record<string, { readonly node: string; readonly type: string }>>
  }
  return Object.entries(ids).flatMap(([id, { node, type }]) => {
    const kind = kinds[type]
    return kind === undefined || !/^[1-9]\d*$/.test(id) ? [] : [{ id, kind, node }]
  })
}
