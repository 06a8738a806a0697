/** Both sides of a rehearsal with values for every secret, made up. What is made on hosts the machines make, too. */
import type { Rendering } from '../bundle/rendering.ts'
import { standInSecrets } from '../deployment/secrets/secrets.ts'
import type { Sided } from './machines/held.ts'

/** A side with the values that were made up for it. */
export type Furnished = Sided & { readonly made: ReadonlyMap<string, string> }

/** What is declared secret has the same value on both sides unless its ciphertext changed. `there`: values that machines have already, by "kind id". */
export function secretsFor(
  before: Rendering,
  after: Rendering,
  there: Readonly<Record<string, string>> = {},
): { readonly before: Furnished; readonly after: Furnished } {
  const sideOf = (rendering: Rendering, inherited: ReadonlyMap<string, string>) => {
    const made = new Map(inherited)
    const secrets = standInSecrets(made)
    for (const [id, { kind, madeOn }] of Object.entries(rendering.secrets)) {
      if (madeOn === undefined) secrets.value(id, kind, kind === 'rsa-key-pair' ? 'private' : 'whole')
    }
    return { rendering, secrets, made }
  }
  const old = sideOf(before, new Map(Object.entries(there)))
  const kept = [...old.made].filter(([key]) => {
    const id = key.slice(key.indexOf(' ') + 1)
    return before.secrets[id]?.fingerprint === after.secrets[id]?.fingerprint
  })
  return { before: old, after: sideOf(after, new Map(kept)) }
}
