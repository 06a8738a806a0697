/** Lets HAProxy pass its check and start before its ACME certificates have been issued. */
import type { HostEffect, LabPath, ManagedFile } from '../renderer.ts'
import { acmeStateFolder } from '../shared/certificates/acme-certificates.ts'
import { systemdDaemonReloadAction } from '../shared/units/unit-drop-in.ts'
import script from './acme-placeholders.sh'
import { haproxySystemdUnit } from './groups.ts'
import type { HaproxySettings } from './settings.ts'

const scriptPath = '/etc/haproxy/acme-placeholders.sh'

export function acmeCertificatePath(name: string): string {
  return `${acmeStateFolder(name)}/server.pem`
}

/**
 * Makes a command create the placeholders first. They cannot be a check of their own, because a part's checks run in
 * parallel. The placeholders stay for the reload that follows.
 */
export function withPlaceholders({ acme }: HaproxySettings, command: readonly string[]): readonly string[] {
  const { certificates = [], dnsNames = {} } = acme ?? {}
  if (certificates.length === 0) return command
  const files = certificates.map((name) => `${acmeCertificatePath(name)}=${dnsNames[name]?.join(',') ?? ''}`)
  return ['sh', '-c', script.text, 'sh', ...files, '--', ...command]
}

/** The unit creates the placeholders too, so that HAProxy still starts if the certificates were deleted. */
export function placeholderUnitFiles(
  certificates: readonly string[],
  from: readonly LabPath[],
): readonly ManagedFile[] {
  const onChange: HostEffect = { acts: [systemdDaemonReloadAction], interrupts: [], maxSeconds: 0 }
  const file = { mode: '0644', owner: 'root:root', store: 'disk', from, onChange } as const
  const command = ['/bin/sh', scriptPath, ...certificates.map(acmeCertificatePath)].join(' ')
  const dropIn = `# Written by quorate: edit the lab, not this file.\n[Service]\nExecStartPre=${command}\n`
  return [
    { ...file, path: scriptPath, text: [script.text] },
    { ...file, path: `/etc/systemd/system/${haproxySystemdUnit}.d/quorate-acme.conf`, text: [dropIn] },
  ]
}
