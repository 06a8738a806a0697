/** The state of a host, as an inspection finds it. */
import type { Id } from '../../../../renderers/shared/model/lab.ts'
import type { Renames } from '../../bundle/renames.ts'
import type { Bundle } from '../../bundle/rendering.ts'
import type { HostStatusReply } from '../host/client/inspection.ts'
import type { GuestFact } from './guest-facts.ts'
import type { PveFacts } from './pve-facts.ts'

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
  readonly ha: HostStatusReply['ha']['state']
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

export type GenerationState = HostStatusReply['generation'][number]['state']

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
