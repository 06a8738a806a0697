/** The parts of NUT's configuration that the server and the monitor share. */
import {
  noEffect,
  serviceLabPath,
  type FileContent,
  type HostAction,
  type ManagedFile,
  type SecretPlaceholder,
} from '../renderer.ts'
import { defineFile } from '../shared/model/defaults.ts'

/** Only root and the user nut can read the file. */
export function nutConfigFile(name: string, text: FileContent, acts: readonly HostAction[]): ManagedFile {
  const [from, onChange] = [[serviceLabPath('ups')], { ...noEffect, acts }]
  return defineFile({ path: `/etc/nut/${name}`, mode: '0640', owner: 'root:nut', text, from, onChange })
}

/**
 * NUT's parser gives `"`, `\` and `#` a meaning inside quotation marks. upsmon sends the password to upsd without
 * them, where a space or `=` ends it.
 */
export function nutPasswordPlaceholder(secret: string): SecretPlaceholder {
  // An external server's password cannot be generated.
  const format = secret === 'ups.password' ? {} : ({ format: 'password' } as const)
  return { secret, kind: 'text', half: 'whole', without: String.raw`"\# =`, ...format }
}
