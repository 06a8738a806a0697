/** Renderer for certificates by ACME. Each host that uses a certificate orders and renews its own. */
import { filesAndUnitsRollback, type Renderer } from '../renderer.ts'
import { describeCertificateChanges } from './effects.ts'
import { acmeParts } from './parts.ts'
import { findCertificatesThatAreSecrets, validateAcmeService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { acmeSettingsByHost, type AcmeSettings } from './settings.ts'

export const acme: Renderer<AcmeSettings> = {
  service: 'acme',
  version: 1,
  schema,
  problems: validateAcmeService,
  secretConflicts: findCertificatesThatAreSecrets,
  settings: acmeSettingsByHost,
  parts: (_host, settings) => acmeParts(settings),
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  // No step orders a certificate, so a rollback has nothing else to undo.
  rollback: filesAndUnitsRollback,
  effects: describeCertificateChanges,
  hasIndependentSecrets: true,
}
