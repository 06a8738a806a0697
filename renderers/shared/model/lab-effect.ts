/** Describes how a lab change affects guests, data and users. A review lists these effects first. */
import { unique } from '../collections.ts'

/**
 * The severities, most severe first:
 * - loss: data is deleted
 * - outage: a guest goes down
 * - unprotected: backups, replication, HA or a firewall are turned off
 * - notice: needs attention, such as an edit that has no effect
 * - info: anything else
 */
export const effectSeverities = ['loss', 'outage', 'unprotected', 'notice', 'info'] as const

export interface LabEffect {
  /** A machine-readable name, such as "guest-created". */
  readonly kind: string
  readonly severity: (typeof effectSeverities)[number]
  /** Whether a rollback, or deploying the previous commit, undoes the effect. */
  readonly undoable: boolean
  /**
   * The start of the headline, which `subject` completes: "Stops backups of" + "wiki". Several subjects with the same
   * action are listed, or counted with `noun`: "12 guests".
   */
  readonly action: string
  readonly subject: string
  readonly noun: string
  /** An explanation in complete sentences. "run:" is markup, which says that the rest is a command. */
  readonly detail: string
  /** A second line, such as the data that is saved before an update. */
  readonly note?: string
  /** The approximate downtime of the subject. Absent if there is none. */
  readonly seconds?: number
  /** Set if the effect follows from another change and carries no risk, so that the headline leaves it out. */
  readonly secondary?: true
  /** The roles or privileges that the subject gains or loses. Absent for other effects. */
  readonly permissions?: readonly { readonly path: string; readonly right: string; readonly propagate: boolean }[]
}

/** An application gets other images. */
export const updateEffectKind = 'application-updated'

/** A refusal that only the hosts can confirm. */
export const possibleRefusalKind = 'refusal-possible'

/** Is followed by the failure code. */
export const refusalKindPrefix = 'refused-'

/** Whether the effect says that hosts at the old lab will refuse the deployment. It never fails a review. */
export function isRefusalEffect({ kind }: Pick<LabEffect, 'kind'>): boolean {
  return kind.startsWith(refusalKindPrefix)
}

/** The detail of such an effect is "The deployment will be refused: REASON. Fix: ADVICE." This returns all after the colon. */
export function findRefusalReason({ detail }: LabEffect): string {
  return detail.slice(detail.indexOf(': ') + 2)
}

const accessKinds = new Set([
  'access-granted',
  'access-kept',
  'access-revoked',
  'account-added',
  'account-kept',
  'account-removed',
  'expiry-changed',
  'firewall-removed',
  'node-access-granted',
  'passwords-allowed',
  'peer-access-granted',
  'peer-access-revoked',
  'peer-key-replaced',
  'realm-added',
  'realm-changed',
  'realm-removed',
  'role-changed',
  'token-limit-changed',
  'user-disabled',
  'user-enabled',
])

/** Whether the effect says who gains or loses access. A review shows every such effect in full. */
export function isAccessEffect({ kind, severity }: LabEffect): boolean {
  return accessKinds.has(kind) || (kind === 'port-opened' && severity !== 'info')
}

/** Separates an effect's detail from the command with which it ends. */
export function splitEffectCommand(detail: string): { readonly text: string; readonly command: string | null } {
  const [text = '', command = null] = detail.split(/(?<=\b[Rr]un:) (.*)/s)
  return { text, command }
}

/** The part of the detail of "guest-created" in which otherwise equal guests differ. */
export function formatGuestPlacement(vmid: number | string, node: string): string {
  return `${vmid} on ${node}`
}

export function findGuestPlacement({ kind, severity, detail }: LabEffect): string | undefined {
  if (kind !== 'guest-created' || severity !== 'info') return undefined
  return new RegExp(formatGuestPlacement('\\b\\d+', '[\\w-]+')).exec(detail)?.[0]
}

/** Something that the user changed in the lab, in the words of a headline: "Sends alerts to" + "phone". */
export interface LabEdit extends Pick<LabEffect, 'action' | 'subject' | 'noun'> {
  /** Set if the subject is one part of a service. The headline then counts the hosts on which that part changes. */
  readonly part?: string
}

/** Returns a function that creates effects of one kind. */
export function defineEffect(
  kind: string,
  severity: LabEffect['severity'],
  action: string,
  noun: string,
  undoable = true,
): (subject: string, detail: string, seconds?: number) => LabEffect {
  return (subject, detail, seconds) => {
    return { kind, severity, undoable, action, subject, noun, detail, ...(seconds === undefined ? {} : { seconds }) }
  }
}

/** Returns the items of `all` that are not in `other`, without duplicates. */
export function setDifference<T>(all: Iterable<T>, other: Iterable<T>): readonly T[] {
  const excluded = new Set(other)
  return unique(all).filter((item) => !excluded.has(item))
}
