/** The authority that a lab orders from, and Let's Encrypt's limits (letsencrypt.org/docs/rate-limits). */
import type { AcmeService } from './schema.ts'

export const letsEncryptDirectory = 'https://acme-v02.api.letsencrypt.org/directory'
export const stagingDirectory = 'https://acme-staging-v02.api.letsencrypt.org/directory'

/** For one set of names, whichever account orders them. */
export const maxEqualCertificatesPerWeek = 5
/** For one registered domain. Renewals are exempt. */
export const maxCertificatesPerDomainAndWeek = 50
/** For one name and account. */
export const maxFailedValidationsPerHour = 5

export function directoryUrl({ directory = 'letsencrypt' }: AcmeService): string {
  if (directory === 'letsencrypt') return letsEncryptDirectory
  return directory === 'staging' ? stagingDirectory : directory
}

/** Equal for certificates that the authority counts as equal. */
export function formatNameSet(names: readonly string[]): string {
  return names.toSorted().join(', ')
}
