import { type Add, withLab } from './add.ts'

/** The verbs about the encrypted secrets; `check` needs no key, the others have the program sops do it. */
export function addSecretVerbs(add: Add): void {
  const loadCheck = async () => (await import('../../secrets/check.ts')).checkSecrets
  withLab(
    add(
      'secrets check',
      'check that all secrets are set, and encrypted for the right people',
      'secrets check',
      loadCheck,
    ),
  )

  const loadSet = async () => (await import('../../secrets/set.ts')).set
  withLab(add('secrets set', 'set a secret: type it without seeing it, or pipe it in', setExample, loadSet)).argument(
    '<name>',
    'the secret, as "secrets check" lists it',
  )

  const loadEdit = async () => (await import('../../secrets/edit.ts')).edit
  withLab(add('secrets edit', 'open the secrets in an editor', 'secrets edit', loadEdit))

  const loadRotate = async () => (await import('../../secrets/rotate.ts')).rotate
  withLab(
    add(
      'secrets rotate',
      'encrypt the secrets with a new data key, for the people in .sops.yaml',
      'secrets rotate',
      loadRotate,
    ),
  )
}

const setExample = 'secrets set keepalived.services.password'
