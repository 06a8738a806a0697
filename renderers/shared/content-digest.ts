/** Identifies large contents, so that settings and diffs need not contain them. */
import { hash } from 'node:crypto'

const digests = new WeakMap<object, string>()

/** The SHA-256 of the value's JSON. It is cached, because many hosts share one object. */
export function computeContentDigest(content: object): string {
  return digests.getOrInsertComputed(content, () => hash('sha256', JSON.stringify(content)))
}
