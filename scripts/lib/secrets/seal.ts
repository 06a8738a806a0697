/** Encrypts for the people who may read the lab's secrets: age(1) decrypts it with the identity of any of them. */
import { join } from 'node:path'
import { secretsFile } from '../definition/secrets-file.ts'
import { FailureError } from '../failure.ts'
import { sopsRuleFor, type SopsRule } from './sops-rule.ts'

/** As which file of the lab .sops.yaml can name the copies. */
const copies = 'keep.age'

/** For whom the copies are: those whom .sops.yaml names for them, else all who may read the lab's secrets. */
export async function copiesRule(lab: string, repoRoot: string): Promise<SopsRule | null> {
  const own = await sopsRuleFor(join(lab, copies), repoRoot)
  return own !== null && own.fault === null ? own : await sopsRuleFor(join(lab, secretsFile), repoRoot)
}

/** Throws a FailureError where the rule names nobody whom age can encrypt for, or nobody who may read alone. */
export async function sealerFor(rule: SopsRule | null): Promise<(bytes: Uint8Array) => Promise<Uint8Array>> {
  if (rule?.together !== undefined) throw onlyTogether(rule.file, rule.together)
  const { Encrypter } = await import('age-encryption')
  const encrypter = new Encrypter()
  if (rule === null || rule.fault !== null || rule.recipients.length === 0)
    throw nobody(rule?.file ?? '.sops.yaml', rule?.fault ?? 'it names no age key')
  for (const recipient of rule.recipients) {
    try {
      encrypter.addRecipient(recipient)
    } catch {
      throw nobody(rule.file, `${recipient} is no public key of age-keygen`)
    }
  }
  return async (bytes) => await encrypter.encrypt(bytes)
}

function onlyTogether(file: string, people: number): FailureError {
  return new FailureError(
    {
      code: 'recipients-unusable',
      what: `${file} lets the lab's secrets be read by ${people} groups of keys together only, and whoever may open a copy opens it alone`,
      where: file,
      now: 'no host was contacted, and nothing was written',
      next: `say who may: as the first of creation_rules, write { path_regex: 'keep\\.age$', age: 'age1…,age1…' }, and run again`,
    },
    2,
  )
}

function nobody(file: string, why: string): FailureError {
  return new FailureError(
    {
      code: 'recipients-unusable',
      what: `nothing says for whom the copies are to be encrypted: ${why}`,
      where: file,
      now: 'no host was contacted, and nothing was written',
      next: 'put the public keys (age1…) of the people who may read the secrets into .sops.yaml, and run again',
    },
    2,
  )
}
