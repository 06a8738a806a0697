import { spawnSync } from 'node:child_process'

/** Why tests that run sops are skipped here, or null if sops is installed. */
export const sopsSkipReason =
  spawnSync('sops', ['--version', '--disable-version-check']).status === 0 ? null : 'the program sops is not installed'
