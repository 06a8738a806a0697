/**
 * The hidden first lines of a comment or issue. They let quorate find it again, and record which host changes were
 * reviewed.
 */

/** The host changes that the previous review showed, and the first commit that produced them. */
export interface ReviewedChanges {
  /** SHA-256 of the changes. */
  readonly state: string
  /** Full commit hash. */
  readonly since: string
}

/** The topic of a comment or issue. Each topic has its own marker. */
export type MarkerTopic = 'review' | 'deployment' | 'waiting' | 'drift' | 'upkeep'

/** A valid lab name, which cannot terminate an HTML comment. */
export const safeLabNamePattern = /^[a-z][a-z0-9-]{0,31}$/

/**
 * Returns the first line of a comment or issue. A lab with errors in its definition has no name, so the marker of the
 * replaced body (`before`) is kept.
 */
export function buildMarker(lab: string | null, before: string | null, topic: MarkerTopic = 'review'): string {
  const existing = before === null ? null : parseMarker(before, topic)
  return lab === null && existing !== null ? existing : formatMarker(lab, topic)
}

function formatMarker(lab: string | null, topic: MarkerTopic): string {
  const ofLab = lab !== null && safeLabNamePattern.test(lab) ? ` of ${lab}` : ''
  return `<!-- quorate ${topic}${ofLab} -->`
}

/** Returns the marker at the start of a body, with or without a lab name, or null if there is none for this topic. */
function parseMarker(body: string, topic: MarkerTopic): string | null {
  const [, marker, foundTopic] = /^(<!-- quorate ([a-z]+)(?: of [a-z0-9-]+)? -->)\r?(?:\n|$)/.exec(body) ?? []
  return marker !== undefined && foundTopic === topic ? marker : null
}

/**
 * Returns the index of the comment or issue body to replace, or -1. A marker with the lab's name wins over one without
 * a name. If the lab's name is unknown, any marked body matches, provided that there is only one.
 */
export function findByMarker(bodies: readonly string[], lab: string | null, topic: MarkerTopic = 'review'): number {
  const markers = bodies.map((body) => parseMarker(body, topic))
  const exactMatch = markers.indexOf(formatMarker(lab, topic))
  if (exactMatch !== -1) return exactMatch
  if (lab !== null) return markers.indexOf(formatMarker(null, topic))
  const marked = markers.flatMap((marker, index) => (marker === null ? [] : [index]))
  return marked.length === 1 ? (marked[0] ?? -1) : -1
}

/** Formats the second line of the comment. */
export function formatReviewedChangesMarker({ state, since }: ReviewedChanges): string {
  return `<!-- ${state} since ${since} -->`
}

/** Parses the second line of the comment. Returns null if it is absent. */
export function parseReviewedChangesMarker(body: string): ReviewedChanges | null {
  const [, state, since] = /^[^\n]*\n<!-- ([0-9a-f]{64}) since ([0-9a-f]{40,64}) -->/.exec(body) ?? []
  return state === undefined || since === undefined ? null : { state, since }
}
