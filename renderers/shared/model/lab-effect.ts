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
  /** An explanation in complete sentences. */
  readonly detail: string
  /** The approximate downtime of the subject. Absent if there is none. */
  readonly seconds?: number
  /** Set if the effect follows from another change and carries no risk, so that the headline leaves it out. */
  readonly secondary?: true
  /** The roles or privileges that the subject gains or loses. Absent for other effects. */
  readonly permissions?: readonly { readonly path: string; readonly right: string; readonly propagate: boolean }[]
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
