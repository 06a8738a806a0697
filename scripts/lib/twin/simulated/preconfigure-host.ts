/**
 * Simulates a manually configured host. All files of its bundle are in place and its units are enabled, but quorate has
 * never deployed to it.
 */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fillPlaceholders, type SecretSource } from '../../bundle/fill-placeholders.ts'
import type { Bundle, FileManifest, Rendering } from '../../bundle/rendering.ts'
import { ensureHostSymlink } from './symlink.ts'

const wantsFolder = 'etc/systemd/system/multi-user.target.wants'

/** Call this after `installSimulatedDebian`. The units start when the host boots. */
export function preconfigureSimulatedHost(
  folder: string,
  bundle: Bundle,
  rendering: Rendering,
  secrets: SecretSource,
): void {
  const files = bundle.parts.flatMap((part) => part.files)
  for (const file of files) writeBundleFile(folder, file, rendering, secrets)
  for (const unit of enabledUnits(files)) {
    ensureHostSymlink(folder, `${wantsFolder}/${unit}`, `/lib/systemd/system/${unit.replace(/@[^.]*/, '@')}`)
  }
}

function writeBundleFile(folder: string, file: FileManifest, rendering: Rendering, secrets: SecretSource): void {
  const text = rendering.contents[file.content] ?? []
  const serials = Object.fromEntries(
    text.flatMap((piece) => (typeof piece === 'object' && 'serial' in piece ? [[piece.serial, 1]] : [])),
  )
  const path = join(folder, file.path)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, fillPlaceholders(text, secrets, serials))
  chmodSync(path, Number.parseInt(file.mode, 8))
}

function enabledUnits(files: readonly FileManifest[]): readonly string[] {
  const acts = files.flatMap(({ onChange }) => onChange.acts)
  return [...new Set(acts.flatMap((act) => ('unit' in act && act.do === 'enable' ? [act.unit] : [])))].toSorted()
}
