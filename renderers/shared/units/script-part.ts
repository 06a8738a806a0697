/** Builds parts that consist of quorate's own scripts and their systemd units. */
import { noEffect, type HostAction, type LabPath, type ManagedFile, type Part } from '../../renderer.ts'
import { definePart, defineFile } from '../model/defaults.ts'
import { layers } from '../model/part.ts'

export function hostPart(id: string, files: readonly ManagedFile[], removalActions: readonly HostAction[]): Part {
  const needs = { packages: {}, directories: [] }
  return definePart({
    id,
    layer: layers.applications,
    files,
    onRemove: { ...noEffect, acts: removalActions },
    needs,
  })
}

export function unitFile(origin: LabPath, name: string, text: string, acts: readonly HostAction[]): ManagedFile {
  return {
    ...plainFile(origin, `/etc/systemd/system/${name}`, `# Written by quorate: edit the lab, not this file.\n${text}`),
    onChange: { ...noEffect, acts: [{ run: ['systemctl', 'daemon-reload'] }, ...acts] },
  }
}

export function plainFile(origin: LabPath, path: string, text: string): ManagedFile {
  return defineFile({ path, text: [text], from: [origin], onChange: noEffect })
}
