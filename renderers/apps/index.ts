/** Runs Docker Compose projects. It knows no application by name. */
import type { Renderer } from '../renderer.ts'
import { includeProbeSchema } from '../shared/probe-schema.ts'
import { describeAppEdits, describeAppEffects } from './effects.ts'
import { listIrreversible } from './irreversible.ts'
import { appParts } from './parts.ts'
import { findSecretsInAppFiles } from './plaintext-secrets.ts'
import { validateApps } from './problems.ts'
import { findUndeployedFolders } from './problems/folders.ts'
import { findUnusablePorts } from './problems/ports.ts'
import schema from './schema.json' with { type: 'json' }
import { appsSettingsByHost, omitFileContents, type AppsSettings } from './settings.ts'

export const apps: Renderer<AppsSettings> = {
  service: 'apps',
  version: 1,
  schema: includeProbeSchema(schema),
  problems: (lab) => [...validateApps(lab), ...findSecretsInAppFiles(lab)],
  flowProblems: findUnusablePorts,
  missed: findUndeployedFolders,
  settings: appsSettingsByHost,
  storedSettings: omitFileContents,
  parts: appParts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  // Docker starts the containers of an unconfirmed step at boot, so its rollback must run after that.
  rollback: (activation) => ({ rerun: true, irreversible: listIrreversible(activation) }),
  effects: describeAppEffects,
  edits: describeAppEdits,
  hasIndependentSecrets: true,
}
