/** Runs Docker Compose projects. It knows no application by name. */
import type { Renderer } from '../renderer.ts'
import { appParts } from './parts.ts'
import { validateApps } from './problems.ts'
import { listSecretRecipes } from './secrets.ts'
import schema from './schema.json' with { type: 'json' }
import { appsSettingsByHost, omitFileContents, type AppsSettings } from './settings.ts'

export const apps: Renderer<AppsSettings> = {
  service: 'apps',
  version: 1,
  schema,
  problems: validateApps,
  settings: appsSettingsByHost,
  storedSettings: omitFileContents,
  parts: appParts,
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  // Docker starts the containers of an unconfirmed step at boot, so its rollback must run after that.
  rollback: () => ({ rerun: true }),
  hasIndependentSecrets: true,
  secretRecipes: listSecretRecipes,
}
