/** Adds the client secrets of OpenID realms to domains.cfg, where Proxmox VE keeps them. */
import { template, type FileContent, type ManagedFile } from '../../renderer.ts'
import type { PveConfigSection } from '../config-section.ts'
import lines from '../lines.njk'

/** Lets `drift` notice a changed client secret without the lab's secrets. */
const deployedCopy = '/etc/pve/priv/quorate-domains.cfg'

export function addClientSecrets(file: ManagedFile, realms: readonly PveConfigSection[]): readonly ManagedFile[] {
  if (realms.every(({ secrets }) => secrets === undefined)) return [file]
  const text = realms.flatMap(({ type, id, properties, secrets = {} }): FileContent => [
    ...template(lines, { lines: [`${type}: ${id}`] }),
    ...properties.flatMap((property) => ['\t', ...template(lines, { lines: [property] })]),
    ...Object.entries(secrets).flatMap(([key, secret]): FileContent => [
      `\t${key} `,
      { secret, kind: 'text', half: 'whole' },
      '\n',
    ]),
    '\n',
  ])
  const { own: _, ...whole } = file
  return [
    { ...file, text, own: { by: 'sections', deployedCopy } },
    { ...whole, text, path: deployedCopy, mode: '0600' },
  ]
}
