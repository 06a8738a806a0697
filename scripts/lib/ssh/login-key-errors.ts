/** Explains a failed login by the user's keys that quorate could not offer. */
import { failed, usageError, type FailureError } from '../failure.ts'
import type { FailureCode } from '../failure-codes.ts'
import { memoize, type SshLoginKeys } from './login-keys.ts'
import { findUnsupportedKeyKind, listAgentKeyLines, privateKeyHasPassphrase, readPublicKey } from './private-key.ts'
import { HostRespondedButUnusableError } from './reachable-host-error.ts'
import { readTextIfPossible } from './user-config.ts'

export const supportedKeyAdvice =
  'authorize an ordinary key (ssh-keygen -t ed25519) on the hosts, and specify it with --identity FILE'

export function describeUnsupportedKey(subject: string, kind: string): string {
  return `${subject} is ${kind}, and this kind of key is not supported`
}

interface SkippedKey {
  readonly code: FailureCode
  readonly what: string
  readonly next: string
}

/** Without `host`, this is a usage error (exit 2), because no host has a key. */
export async function missingLoginKeyError(keys: SshLoginKeys, host?: string): Promise<FailureError> {
  const skipped = await findSkippedKeys(keys)
  const agents = keys.agents.map((socket) => `the ssh-agent at ${socket} has no keys or is not running`)
  const reasons = skipped.length > 0 ? skipped.map(({ what }) => what) : agents
  const code = skipped[0]?.code ?? 'ssh-key-missing'
  const words = {
    what: [`there is no SSH key to log in ${host === undefined ? '' : `to ${host} `}with`, ...reasons].join('; '),
    next:
      skipped[0]?.next ??
      'specify a private key with --identity FILE or with IdentityFile in ~/.ssh/config, or add it to an ssh-agent',
  }
  return host === undefined
    ? usageError(code, '--identity', words)
    : failed(code, host, {
        ...words,
        now: 'nothing was sent to this host',
        host,
        errorClass: HostRespondedButUnusableError,
      })
}

export async function explainRefusedLogin(refusal: FailureError, keys: SshLoginKeys): Promise<FailureError> {
  const skipped = await findSkippedKeys(keys)
  if (skipped.length === 0) return refusal
  const { failure, host = failure.where } = refusal
  const what = [failure.what, ...skipped.map((key) => key.what)].join('; ')
  const unlock = skipped.find(({ code }) => code === 'ssh-key-encrypted')
  const next = unlock === undefined ? failure.next : `${unlock.next}, or ${failure.next}`
  return new HostRespondedButUnusableError({ ...failure, what, next }, 4, { cause: refusal, host })
}

const readAgentLines = memoize(listAgentKeyLines)

async function findSkippedKeys({ attempts, files, agents }: SshLoginKeys): Promise<readonly SkippedKey[]> {
  const offered = new Set(attempts.flat().map((key) => key.publicKey()))
  const inFiles = files.map(async (file): Promise<readonly SkippedKey[]> => {
    const text = await readTextIfPossible(file)
    const kind = findUnsupportedKeyKind(text)
    if (kind !== null) return [unsupportedKey(file, kind)]
    if (text === '' || !privateKeyHasPassphrase(text)) return []
    if (offered.has(readPublicKey(text) ?? readPublicKey(await readTextIfPossible(`${file}.pub`)))) return []
    const what = `${file} has a passphrase, and quorate does not prompt for passphrases`
    return [{ code: 'ssh-key-encrypted', what, next: `add the key to an ssh-agent (ssh-add ${file})` }]
  })
  const inAgents = agents.map(async (socket) => {
    const kinds = new Set((await readAgentLines(socket)).flatMap((line) => findUnsupportedKeyKind(line) ?? []))
    return [...kinds].map((kind) => unsupportedKey('a key in the ssh-agent', kind))
  })
  return (await Promise.all([...inFiles, ...inAgents])).flat()
}

function unsupportedKey(subject: string, kind: string): SkippedKey {
  return { code: 'ssh-key-unsupported', what: describeUnsupportedKey(subject, kind), next: supportedKeyAdvice }
}
