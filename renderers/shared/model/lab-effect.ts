/** What a change of the lab means for guests, data and people. A review starts with these. */

/**
 * The worst first. loss: data is deleted. outage: a guest goes down. unprotected: backups, replication, HA or a firewall end. notice: a person has to look, for
 * example at an edit that takes no effect. info: anything else.
 */
export const severities = ['loss', 'outage', 'unprotected', 'notice', 'info'] as const

export interface LabEffect {
  /** For programs: "guest-created". */
  readonly kind: string
  readonly severity: (typeof severities)[number]
  /** Whether rolling the deployment back, or deploying the previous commit, undoes it. */
  readonly undoable: boolean
  /** The headline says `action` and `subject`: "Stops backups of", "wiki". It joins the subjects of equal actions, or counts them by `noun`: "12 guests". */
  readonly action: string
  readonly subject: string
  readonly noun: string
  /** Whole sentences. */
  readonly detail: string
  /** How long the subject is down, about. Absent if it is not. */
  readonly seconds?: number
}

/** Returns the function that creates effects of one kind. */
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

/** The items of `all` that `other` does not have, each once. */
export function without<T>(all: Iterable<T>, other: Iterable<T>): readonly T[] {
  const known = new Set(other)
  return [...new Set(all)].filter((item) => !known.has(item))
}
