/** What a host says about itself, in one exec. */
import type { Renames } from '../../bundle/renames.ts'
import { createPublicKey } from 'node:crypto'
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import { isX25519 } from '../../bundle/text.ts'
import { troublesIn } from './troubles.ts'
import { waitingIn } from './guest-options.ts'
import { guestFactsIn, type GuestFact } from './guest-facts.ts'
import { pveFactsOf, type PveFacts } from './pve-facts.ts'
import { garbled } from '../host/garbled.ts'
import { text, type Fields, type HostAnswer } from '../host/host-side.ts'
import { refusal, type Session } from '../host/session.ts'

const haStates = ['none', 'idle', 'armed', 'disarming', 'disarmed', 'unknown'] as const

export interface Facts {
  readonly host: string
  /** The folder that stands for "/" there; "/" on every real host. */
  readonly root: string
  readonly clock: { readonly uptimeSeconds: number; readonly boot: string }
  readonly fence: number
  readonly lease: { readonly leftSeconds: number; readonly owner: string; readonly run: string } | null
  /** What was last confirmed; null where nothing ever was. */
  readonly manifest: Bundle | null
  /** Guests have other names in the lab than in the host's manifest.json. `manifest` has the new ones. */
  readonly renames?: Renames
  readonly deployed: Deployed | null
  /** What a run kept there that failed; see failed-run.ts. Absent where there is nothing. */
  readonly failed?: string
  readonly generations: readonly Generation[]
  readonly freeKib: number
  /** "13.2", or another word in /etc/debian_version; empty where there is none. */
  readonly debian: string
  /** The Proxmox web interface has a change waiting, which the next reboot would put over ours. */
  readonly interfacesNew: boolean
  /** Its first process is no systemd, so that no timer could take a step back. Absent where it is. */
  readonly withoutSystemd?: true
  readonly ha: (typeof haStates)[number]
  /** HA is armed there, and of a version that can be disarmed. */
  readonly canDisarm: boolean
  /** HA is disarmed for a step, and armed again by this host in so many seconds. Absent where no step of ours needed it. */
  readonly rearm?: { readonly step: string; readonly leftSeconds: number }
  /** Null for a host without Proxmox VE. */
  readonly pve: PveFacts | null
  /** Proxmox VE's own firewall may be enabled. Absent if it is off. */
  readonly hasPveFirewall?: true
  readonly managed: readonly Managed[]
  /** Of the guests that run on the node, what their next start brings, in a sentence each. */
  readonly waiting?: readonly string[]
  /** What needs a person, in a sentence each. */
  readonly troubles?: readonly string[]
  /** A command that is no part of a step is at work. */
  readonly isBusy?: boolean
  /** An update has begun there and is not finished. */
  readonly isUpkeepOpen?: true
  /** The files of apt that have to change for the lab's repository. Absent if none does. */
  readonly repositoryFiles?: readonly string[]
  /** Files that were asked for, by path. */
  readonly paths: Readonly<Record<string, PathFact>>
  /** Texts that were asked for, by path: one character per byte, empty where there is no file. */
  readonly texts: Readonly<Record<string, string>>
  /** Needs that are not there. */
  readonly missing: readonly string[]
  /** Packages that a deployment would install there, and that none of its sources has, as far as it knows them. Absent where there is none. */
  readonly unavailable?: readonly string[]
  /** An installation of packages has not come to its end there. Absent where none was begun, or it is over. */
  readonly halfInstalled?: true
  /** Units that came with packages of ours, and that no step has enabled yet. Absent where there is none. */
  readonly heldBack?: readonly string[]
  /** By path: the number in the live file, 0 where there is none. */
  readonly serials: Readonly<Record<string, number>>
  /** Those of the key pairs that were asked for that are there. */
  readonly keys: Readonly<Record<Id, MadeKey>>
  /** Of a node, what it knows of the guests that were asked for. Absent where none was. */
  readonly guests?: readonly GuestFact[]
  /** It does not exist, or not whole, and is made before the first step that writes on it. Absent of all others. */
  readonly unmade?: true
}

/** A key pair that was made on its host. */
export interface MadeKey {
  /** SHA-256 of the private half, as a file there holds it. */
  readonly hash: string
  /** PKCS#1 DER in base64. */
  readonly publicHalf: string
}

/** Which commit a host is at. */
export interface Deployed {
  readonly commit: string | null
  readonly rollout: string
  /** ISO 8601. */
  readonly at: string
}

const generationStates = ['open', 'staged', 'armed', 'prepared', 'confirmed', 'done', 'reverting', 'reverted'] as const
export type GenerationState = (typeof generationStates)[number]

export interface Generation {
  readonly name: string
  readonly state: GenerationState
  /** Seconds until its timer fires; 0 where none can. */
  readonly timerSeconds: number
  /** What its last try to take itself back could not do, and whether the host tries again by itself. Absent where nothing is in the way. */
  readonly trouble?: { readonly what: string; readonly isTriedAgain: boolean }
}

/** A file that was written by us. */
export interface Managed {
  readonly path: string
  readonly mode: string
  readonly owner: string
  readonly store: string
  readonly renderHash: string
  /** yes; pending: as a step left it that is not over; edited: other bytes; mode: other mode or owner; missing. */
  readonly intact: 'yes' | 'pending' | 'edited' | 'mode' | 'missing'
}

/** content: sha256 of the bytes. other: no regular file. */
export type PathFact =
  | { readonly kind: 'absent' | 'other' }
  | { readonly kind: 'file'; readonly content: string; readonly mode: string; readonly owner: string }

export interface Questions {
  readonly paths: readonly string[]
  /** Files that others write too. */
  readonly texts?: readonly string[]
  readonly needs: readonly string[]
  /** By path of a need: the package that a deployment installs for it. */
  readonly packages?: Readonly<Record<string, string>>
  readonly serials: readonly { readonly path: string; readonly prefix: string }[]
  /** Key pairs that are made there. */
  readonly keys?: readonly Id[]
  /** VMIDs of guests that a deployment makes. */
  readonly guests?: readonly number[]
  /** Its own VMID. A manifest with that VMID is its own, under whichever name. */
  readonly vmid?: number
  /** Which of Proxmox's package repositories it should use. */
  readonly repository?: string
}

export type Look = Pick<Facts, 'paths' | 'managed' | 'texts'>

/** Asks about some files only: what they are now, and whether they are as they were written. `texts`: of which to tell the bytes, too. */
export async function lookAt(
  host: string,
  session: Session,
  paths: readonly string[],
  texts: readonly string[] = [],
): Promise<Look> {
  const input = [...paths.map((path) => ['path', path]), ...texts.map((path) => ['text', path])]
  return await asked(host, session, 'look', input)
}

/** Asks how HA is, and nothing else. */
export function haOn(host: string, session: Session): Promise<Pick<Facts, 'host' | 'ha' | 'canDisarm'>> {
  return asked(host, session, 'fencing', [])
}

/** Asks one host. Throws a FailureError where it does not answer. */
export async function inspect(host: string, session: Session, questions = noQuestions): Promise<Facts> {
  const input: Fields[] = [
    ...questions.paths.map((path) => ['path', path]),
    ...(questions.texts ?? []).map((path) => ['text', path]),
    ...questions.needs.map((path) => [
      'need',
      path,
      ...(questions.packages?.[path] === undefined ? [] : [questions.packages[path]]),
    ]),
    ...questions.serials.map(({ path, prefix }) => ['serial', path, prefix]),
    ...(questions.keys ?? []).map((id) => ['key', id]),
    ...(questions.guests ?? []).map((id) => ['guest', String(id)]),
    ...(questions.repository === undefined ? [] : [['repository', questions.repository]]),
  ]
  return await asked(host, session, 'inspect', input, questions.vmid)
}

async function asked(
  host: string,
  session: Session,
  verb: string,
  input: readonly Fields[],
  vmid?: number,
): Promise<Facts> {
  const answer = await session.ask(host, verb, [], input, 30_000)
  if (answer.refused !== null) throw refusal(host, 'be inspected', answer.refused)
  return factsOf(host, answer, vmid)
}

function factsOf(host: string, { records }: HostAnswer, vmid?: number): Facts {
  const all = (kind: string) => records.filter((record) => record[0] === kind)
  const one = (kind: string) => all(kind)[0]
  const clock = one('clock')
  const fence = one('fence')
  const lease = one('lease')
  const manifest = one('manifest')
  const deployed = one('deployed')
  const rearm = one('rearm')
  const failed = one('failed')
  return {
    host,
    root: one('root')?.[1] ?? '/',
    clock: { uptimeSeconds: clock === undefined ? 0 : number(host, 'uptime', clock[1]), boot: clock?.[2] ?? '' },
    fence: fence === undefined ? 0 : number(host, 'fence', fence[1]),
    lease:
      lease === undefined
        ? null
        : { leftSeconds: number(host, 'lease', lease[1]), owner: text(lease[2]), run: text(lease[3]) },
    manifest: manifest === undefined ? null : manifestOf(host, manifest[1], vmid),
    deployed: deployed === undefined ? null : (json(host, 'deployed', deployed.slice(1).join('\t')) as Deployed | null),
    ...(failed === undefined ? {} : { failed: text(failed[1]) }),
    generations: all('generation').map(([, name, state, left]) => ({
      name: name ?? '',
      state: oneOf(host, 'generation', generationStates, state),
      timerSeconds: number(host, 'timer', left),
      ...troubleOf(all('trouble').find((record) => record[1] === name)),
    })),
    freeKib: Number(one('free')?.[1] ?? 0),
    debian: one('debian')?.[1] ?? '',
    interfacesNew: one('interfaces-new') !== undefined,
    ...(one('no-systemd') === undefined ? {} : { withoutSystemd: true }),
    // Not known is as good as armed.
    ha: haStates.find((state) => state === one('ha')?.[1]) ?? 'unknown',
    canDisarm: one('disarms') !== undefined,
    ...(rearm === undefined
      ? {}
      : { rearm: { step: rearm[1] ?? '', leftSeconds: number(host, 'time to arm HA', rearm[2]) } }),
    pve: pveFactsOf(host, one('pve')),
    ...(one('pve-firewall') === undefined ? {} : { hasPveFirewall: true }),
    troubles: troublesIn(records),
    isBusy: all('task-running').length > 0,
    ...(one('upkeep-open') === undefined ? {} : { isUpkeepOpen: true }),
    ...(one('other-repository') === undefined
      ? {}
      : { repositoryFiles: all('other-repository').map(([, path = '']) => path) }),
    waiting: waitingIn(records),
    managed: all('managed').map(managedOf),
    paths: Object.fromEntries(all('path').map((record) => [record[1] ?? '', pathOf(record)])),
    texts: Object.fromEntries(all('text').map(([, path, bytes]) => [path ?? '', bytesOf(bytes)])),
    missing: all('missing').map((record) => record[1] ?? ''),
    ...(one('unavailable') === undefined ? {} : { unavailable: all('unavailable').map((record) => record[1] ?? '') }),
    ...(one('half-installed') === undefined ? {} : { halfInstalled: true }),
    ...heldBackIn(records),
    serials: Object.fromEntries(all('serial').map((record) => [record[1] ?? '', number(host, 'serial', record[2])])),
    keys: keysIn(host, records),
    ...guestFactsIn(records),
  }
}

function heldBackIn(records: readonly Fields[]): Pick<Facts, 'heldBack'> {
  const units = records.flatMap(([kind, unit = '']) => (kind === 'held' ? [unit] : []))
  return units.length === 0 ? {} : { heldBack: [...new Set(units)] }
}

function troubleOf(record: Fields | undefined): Pick<Generation, 'trouble'> {
  return record === undefined ? {} : { trouble: { what: text(record[2]), isTriedAgain: record[3] === 'again' } }
}

/** The pairs that a host says it has. */
export function keysIn(host: string, records: readonly Fields[]): Readonly<Record<Id, MadeKey>> {
  const found = records.filter(([kind, , hash]) => kind === 'key' && hash !== 'absent')
  return Object.fromEntries(
    found.map(([, id = '', hash = '', publicHalf = '']) => {
      if (/^[0-9a-f]{64}$/.test(hash) && (isX25519(publicHalf) || isRsa(publicHalf))) return [id, { hash, publicHalf }]
      throw garbled(host, `its key "${id}" is no RSA key of 2048 bits or more`)
    }),
  )
}

function isRsa(publicHalf: string): boolean {
  try {
    const key = createPublicKey({ key: Buffer.from(publicHalf, 'base64'), format: 'der', type: 'pkcs1' })
    return (key.asymmetricKeyDetails?.modulusLength ?? 0) >= 2048
  } catch {
    return false
  }
}

/** A file of the host side's own: only a damaged disk, or somebody's hand, makes it anything but JSON; and its copy was damaged as well. */
function json(host: string, name: string, written: string): object | null {
  const next = removing(host, name)
  const what = `its /var/lib/quorate/${name} is not what was written there`
  let value: unknown
  try {
    value = JSON.parse(written)
  } catch (error) {
    throw garbled(host, what, error, next)
  }
  if (typeof value === 'object') return value
  throw garbled(host, what, undefined, next)
}

function removing(host: string, name: string): string {
  return `on ${host}: rm -r /var/lib/quorate/copy /var/lib/quorate/${name}; the files that are in place there are compared anew then`
}

/** What a host holds is planned with, so it has to have the form of a bundle; what is in it concerns that host alone. */
function manifestOf(host: string, base64: string | undefined, vmid?: number): Bundle {
  const value: Partial<Bundle> | null = json(host, 'manifest.json', text(base64))
  const isOwn = value?.host === host || (vmid !== undefined && value?.way?.guest?.vmid === vmid)
  const isBundle = value?.format === 1 && isOwn && Array.isArray(value.parts) && Array.isArray(value.groups)
  if (isBundle && typeof value.services === 'object') return value as Bundle
  throw garbled(
    host,
    'its /var/lib/quorate/manifest.json is no bundle of this host in a format that this version knows',
    undefined,
    removing(host, 'manifest.json'),
  )
}

function oneOf<T extends string>(host: string, kind: string, known: readonly T[], value: string | undefined): T {
  const found = known.find((each) => each === value)
  if (found !== undefined) return found
  throw garbled(host, `its ${kind} is said to be ${JSON.stringify(value ?? '')}`)
}

/** What is no number must not pass for one. */
function number(host: string, kind: string, value: string | undefined): number {
  if (value !== undefined && /^\d{1,15}$/.test(value)) return Number(value)
  throw garbled(host, `its ${kind} is said to be ${JSON.stringify(value ?? '')}`)
}

function bytesOf(base64: string | undefined): string {
  return base64 === '-' ? '' : Buffer.from(base64 ?? '', 'base64').toString('latin1')
}

function managedOf([, path, mode, owner, store, renderHash, intact]: Fields): Managed {
  return {
    path: path ?? '',
    mode: mode ?? '',
    owner: owner ?? '',
    store: store ?? '',
    renderHash: renderHash ?? '',
    intact: intact as Managed['intact'],
  }
}

function pathOf([, , content, mode, owner]: Fields): PathFact {
  if (content === 'absent' || content === 'other') return { kind: content }
  return { kind: 'file', content: content ?? '', mode: mode ?? '', owner: owner ?? '' }
}

export const noQuestions: Questions = { paths: [], needs: [], serials: [] }
