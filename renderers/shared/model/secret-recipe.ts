/**
 * How `quorate secrets generate` creates a value. This is not part of the placeholder, because that would change the
 * hashes of files that are already deployed.
 */
export type SecretRecipe =
  | { readonly type: 'token' | 'uuid' | 'vrrp-password' | 'x25519-key' | 'backup-key' }
  | { readonly type: 'rsa-key'; readonly bits: number }
  /** Self-signed, for these DNS names and IP addresses. */
  | { readonly type: 'certificate'; readonly names: readonly string[] }
