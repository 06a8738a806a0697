/**
 * Decides which text secrets may have several lines. This is derived from a file's content, because a mark on the
 * placeholder would change the hashes of files that are already deployed.
 */
import type { FileContent, SecretPlaceholder } from './managed-file.ts'

/** Returns the secret that is all of one of the user's own files, apart from line ends. Null for any other content. */
export function findWholeFileSecret(text: FileContent): SecretPlaceholder | null {
  const [only, ...others] = text.filter((segment) => typeof segment !== 'string' || /[^\r\n]/.test(segment))
  if (typeof only !== 'object' || others.length > 0) return null
  return 'secret' in only && isOwnFileSecret(only) ? only : null
}

/** Other services also write a password as a whole file, but for programs that read only its first line. */
export function isOwnFileSecret({ secret, kind }: SecretPlaceholder): boolean {
  return kind === 'text' && secret.startsWith('custom.')
}
