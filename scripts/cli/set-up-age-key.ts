/** Sets up the user's age key, for `secrets keygen` and before a lab's first secret is written. */
import { existsSync } from 'node:fs'
import { dirname, relative } from 'node:path'
import { findAgeIdentities, findAgeIdentitySources } from '../lib/secrets/identities.ts'
import { failed } from '../lib/failure.ts'
import {
  addFirstRecipient,
  hasNoRecipients,
  requireSopsRecipients,
  type SecretsFileLocation,
} from '../lib/secrets/creation-rule.ts'
import { formatLabOption } from '../lib/secrets/add-lab-option.ts'
import { inspectLabSecrets, type LabSecretsReport } from '../lib/secrets/lab-secrets.ts'
import { findAgePublicKey, generateAgeIdentityFile } from '../lib/secrets/age-keys.ts'
import { createTerminalPrompter, type PromptInputStream, type TerminalPrompter } from './prompts.ts'
import type { TerminalOutput } from './terminal.ts'

interface KeygenResult {
  readonly publicKey: string
  /** The file with the new private key. Null if the user already had a key. */
  readonly created: string | null
  /** The .sops.yaml to which the public key was added, or null. */
  readonly addedTo: string | null
  readonly isRecipient: boolean
}

/**
 * Offers to set up the key if the lab has neither secrets nor recipients and the input is a terminal. Returns the lab
 * as it is afterwards. Throws a FailureError (exit 4) if its first secret cannot be encrypted.
 */
export async function offerFirstAgeKey(
  lab: LabSecretsReport,
  terminal: TerminalOutput,
  keyboard: PromptInputStream,
): Promise<LabSecretsReport> {
  if (lab.text !== null) return lab
  if (!hasNoRecipients(lab.rule) || keyboard.isTTY !== true || !(await confirmKey(terminal, keyboard))) {
    requireSopsRecipients(lab)
    return lab
  }
  terminal.note(formatKeygenResult(await setUpAgeKey(lab, terminal), lab))
  return await inspectLabSecrets(dirname(lab.file))
}

async function confirmKey(terminal: TerminalOutput, keyboard: PromptInputStream): Promise<boolean> {
  const [identity] = (await findAgeIdentities()).identities
  const action =
    identity === undefined ? `Create one in ${newKeyPath()} and add it` : `Add your key (${identity.place})`
  const prompter = createTerminalPrompter(keyboard, terminal)
  const question = `The lab has no age key to encrypt secrets for. ${action} to .sops.yaml? [Y/n] `
  return isYes(await prompter.ask(question).finally(() => prompter.close()))
}

function isYes(answer: string | null): boolean {
  return answer !== null && /^(?:y|yes|)$/i.test(answer.trim())
}

/** Returns the user's public key, for a lab that does not exist yet. Null if there is none, and the user wants none. */
export async function findOrOfferAgeKey(
  ask: TerminalPrompter['ask'] | null,
  terminal: TerminalOutput,
): Promise<string | null> {
  const [identity] = (await findAgeIdentities()).identities
  if (identity !== undefined) {
    terminal.note(`the secrets are encrypted for your age key (${identity.place})\n`)
    return await findAgePublicKey(identity)
  }
  if (ask === null) return null
  const question = `The servers have secrets, and you have no age key to encrypt them for. Create one in ${newKeyPath()}? [Y/n] `
  return isYes(await ask(question)) ? await createAgeKey(newKeyPath(), terminal) : null
}

/** Returns the public key. */
async function createAgeKey(path: string, terminal: TerminalOutput): Promise<string> {
  const publicKey = await generateAgeIdentityFile(path)
  terminal.note(
    `created your age key in ${path}\nBack up this file now, outside the repository. Without it, you cannot decrypt the secrets or the node backups.\n`,
  )
  return publicKey
}

export async function setUpAgeKey(location: SecretsFileLocation, terminal: TerminalOutput): Promise<KeygenResult> {
  const { file, rule } = location
  const own = await Promise.all((await findAgeIdentities()).identities.map(findAgePublicKey))
  const listed = own.find((key) => rule?.recipients.includes(key))
  const created = own.length === 0 ? newKeyPath() : null
  const publicKey = listed ?? own[0] ?? (await createAgeKey(created!, terminal))
  // Existing secrets have recipients of their own, even if .sops.yaml was lost.
  const isFirst = hasNoRecipients(rule) && !existsSync(file) && (rule !== null || existsSync(dirname(file)))
  const addedTo = isFirst ? await addFirstRecipient(location, publicKey) : null
  return { publicKey, created, addedTo, isRecipient: isFirst || listed !== undefined }
}

function newKeyPath(): string {
  const [first] = findAgeIdentitySources(process.env, process.platform).files
  if (first !== undefined) return first.path
  const what = 'there is no folder for the age key, because HOME is not set'
  const next = 'set HOME or SOPS_AGE_KEY_FILE, then try again'
  throw failed('usage', 'secrets keygen', { what, now: 'no key was created', next, exit: 2 })
}

export function formatKeygenResult(result: KeygenResult, location: SecretsFileLocation): string {
  return `your public key is ${result.publicKey}\n${formatNextStep(result, location)}\n`
}

function formatNextStep({ addedTo, isRecipient }: KeygenResult, { file, rule }: SecretsFileLocation): string {
  const config = rule?.file ?? '.sops.yaml'
  if (addedTo !== null) return `it was added to ${addedTo}; commit that file`
  if (isRecipient) return `it is already listed in ${config}`
  if (rule !== null && rule.problem !== null) return `it was not added, because ${config} ${rule.problem}`
  if (rule === null && !existsSync(dirname(file)))
    return `it was not added to a lab, because there is none in ${relative('', dirname(file))}`
  if (!existsSync(file)) return `${config} already lists other keys; add yours to "age" there, after a comma`
  const rotate = `npx --no-install quorate secrets rotate${formatLabOption(dirname(file))}`
  return `ask someone who can decrypt the secrets to add it to ${config} and to run: ${rotate}`
}
