import { FailureError, reworded } from '../../lib/failure.ts'
import { type RegisterCliCommand, addLabFolderCliOption } from './add-command.ts'

/** Registers the `secrets` commands. `check` needs no key. Only `edit` and `rotate` always need sops. */
export function registerSecretsCliCommands(addCommand: RegisterCliCommand): void {
  const add = withLabOptionInErrors(addCommand)
  const loadCheck = async () => (await import('../../commands/secrets-check.ts')).runSecretsCheckCommand
  addLabFolderCliOption(
    add(
      'secrets check',
      'check that all secrets are set and encrypted for the right recipients',
      'secrets check',
      loadCheck,
    ),
  )

  const loadKeygen = async () => (await import('../../commands/secrets-keygen.ts')).runSecretsKeygenCommand
  addLabFolderCliOption(
    add(
      'secrets keygen',
      'create your age key, and add it to .sops.yaml if that lists none',
      'secrets keygen',
      loadKeygen,
    ),
  )

  const loadSet = async () => (await import('../../commands/secrets-set.ts')).runSecretsSetCommand
  addLabFolderCliOption(
    add('secrets set', 'set a secret from a hidden prompt or standard input', setExample, loadSet),
  ).argument('<name>', 'the name of the secret, as listed by "secrets check"')

  const loadGenerate = async () => (await import('../../commands/secrets-generate.ts')).runSecretsGenerateCommand
  addLabFolderCliOption(
    add(
      'secrets generate',
      'generate missing API tokens, UPS passwords and the ACME key',
      'secrets generate',
      loadGenerate,
    ),
  ).argument('[name...]', 'the secrets to generate; default: all that can be generated and have no value')

  const loadGet = async () => (await import('../../commands/secrets-get.ts')).runSecretsGetCommand
  addLabFolderCliOption(
    add('secrets get', "print a secret's value", 'secrets get proxmox.tokens.tofu-pve-ci', loadGet),
  ).argument('<name>', 'the name of the secret, as listed by "secrets check"')

  const loadEdit = async () => (await import('../../commands/secrets-edit.ts')).runSecretsEditCommand
  addLabFolderCliOption(add('secrets edit', 'open the secrets in an editor', 'secrets edit', loadEdit))

  const loadRotate = async () => (await import('../../commands/secrets-rotate.ts')).runSecretsRotateCommand
  addLabFolderCliOption(
    add(
      'secrets rotate',
      're-encrypt the secrets with a new data key, for the recipients in .sops.yaml',
      'secrets rotate',
      loadRotate,
    ),
  )
}

function withLabOptionInErrors(add: RegisterCliCommand): RegisterCliCommand {
  return (name, summary, example, load) =>
    add(name, summary, example, async () => {
      const run = await load()
      return (options: Parameters<typeof run>[0] & { readonly lab: string }, terminal) =>
        run(options, terminal).catch(async (error: unknown) => {
          if (!(error instanceof FailureError) || error.failure.next.includes(' --lab ')) throw error
          const { addLabOptionToHelp } = await import('../../lib/secrets/add-lab-option.ts')
          const next = addLabOptionToHelp(error.failure.next, options.lab)
          throw next === error.failure.next ? error : reworded(error, { next })
        })
    })
}

const setExample = 'secrets set keepalived.services.password'
