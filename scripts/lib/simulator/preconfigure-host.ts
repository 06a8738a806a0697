/**
 * Simulates a manually configured host. All files of its bundle are in place and its units are enabled, but quorate has
 * never deployed to it.
 */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fillSecretAndSerialPlaceholders, type SecretValueProvider } from '../bundle/fill-placeholders.ts'
import type { HostConfigBundle, ManagedFileMetadata, LabRendering } from '../bundle/rendering.ts'
import { unique } from '../../../renderers/shared/collections.ts'
import { ensureSymlink } from './symlink.ts'

const wantsFolder = 'etc/systemd/system/multi-user.target.wants'

/** Call this after `installSimulatedDebian`. The units start when the host boots. */
export function preconfigureSimulatedHost(
  folder: string,
  bundle: HostConfigBundle,
  rendering: LabRendering,
  secrets: SecretValueProvider,
): void {
  const files = bundle.parts.flatMap((part) => part.files)
  for (const file of files) writeBundleFile(folder, file, rendering, secrets)
  for (const unit of enabledUnits(files)) {
    ensureSymlink(folder, `${wantsFolder}/${unit}`, `/lib/systemd/system/${unit.replace(/@[^.]*/, '@')}`)
  }
}

function writeBundleFile(
  folder: string,
  file: ManagedFileMetadata,
  rendering: LabRendering,
  secrets: SecretValueProvider,
): void {
  const text = rendering.contents[file.content] ?? []
  const serials = Object.fromEntries(
    text.flatMap((piece) => (typeof piece === 'object' && 'serial' in piece ? [[piece.serial, 1]] : [])),
  )
  const path = join(folder, file.path)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, fillSecretAndSerialPlaceholders(text, secrets, serials))
  chmodSync(path, Number.parseInt(file.mode, 8))
}

function enabledUnits(files: readonly ManagedFileMetadata[]): readonly string[] {
  const actions = files.flatMap(({ onChange }) => onChange.acts)
  return unique(
    actions.flatMap((action) => ('unit' in action && action.do === 'enable' ? [action.unit] : [])),
  ).toSorted()
}
