import { FailureError, reworded } from '../../lib/failure.ts'
import { withLabOption, type RegisterCliCommand } from './add-command.ts'

/** Registers the `secrets` commands. `check` needs no key. Only `edit` and `rotate` always need sops. */
export function registerSecretsCliCommands(addCommand: RegisterCliCommand): void {
  const add = withLabOptionInErrors(withLabOption(addCommand))
  const nameHelp = 'the name of the secret, as listed by "secrets check"'

  const loadCheck = async () => (await import('../../commands/secrets-check.ts')).runSecretsCheckCommand
  const checkSummary = 'check that all secrets are set and encrypted for the right recipients'
  add('secrets check', checkSummary, 'secrets check', loadCheck)

  const loadKeygen = async () => (await import('../../commands/secrets-keygen.ts')).runSecretsKeygenCommand
  const keygenSummary = 'create your age key, and add it to .sops.yaml if that lists none'
  add('secrets keygen', keygenSummary, 'secrets keygen', loadKeygen)

  const loadSet = async () => (await import('../../commands/secrets-set.ts')).runSecretsSetCommand
  const setSummary = 'set a secret from a hidden prompt or standard input'
  add('secrets set', setSummary, 'secrets set keepalived.services.password', loadSet).argument('<name>', nameHelp)

  const loadGenerate = async () => (await import('../../commands/secrets-generate.ts')).runSecretsGenerateCommand
  const generateSummary = 'generate missing tokens, passwords and keys'
  const namesHelp = 'the secrets to generate; default: API tokens, UPS passwords and the ACME key'
  add('secrets generate', generateSummary, 'secrets generate', loadGenerate)
    .argument('[name...]', namesHelp)
    .option('--all', 'also generate the secrets that a running service would already have')

  const loadGet = async () => (await import('../../commands/secrets-get.ts')).runSecretsGetCommand
  const getExample = 'secrets get proxmox.tokens.tofu-pve-ci'
  add('secrets get', "print a secret's value", getExample, loadGet).argument('<name>', nameHelp)

  const loadEdit = async () => (await import('../../commands/secrets-edit.ts')).runSecretsEditCommand
  add('secrets edit', 'open the secrets in an editor', 'secrets edit', loadEdit)

  const loadRotate = async () => (await import('../../commands/secrets-rotate.ts')).runSecretsRotateCommand
  const rotateSummary = 're-encrypt the secrets with a new data key, for the recipients in .sops.yaml'
  add('secrets rotate', rotateSummary, 'secrets rotate', loadRotate)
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
