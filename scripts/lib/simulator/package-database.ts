/** Writes the package database for the simulated apt and dpkg. See bin/packages.sh. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { HostConfigBundle } from '../bundle/rendering.ts'

/**
 * Marks every package that the host's parts need as available and installed. A rendering does not say which package
 * provides a unit, so units are assigned to the first package of their part. `sim` is the host's simulation state
 * folder.
 */
export function writeSimulatedPackageDatabase(sim: string, { parts }: HostConfigBundle): void {
  const packages = new Map<string, Set<string>>()
  for (const { needs, onRemove, files } of parts) {
    const actions = [onRemove, ...files.map(({ onChange }) => onChange)].flatMap((effect) => effect.acts)
    const units = actions.flatMap((action) =>
      'unit' in action && !action.unit.includes('@') ? [`unit ${action.unit}`] : [],
    )
    for (const [index, [name, path]] of Object.entries(needs.packages).entries()) {
      const lines = packages.get(name) ?? new Set()
      for (const line of [`path ${path}`, ...(index === 0 ? units : [])]) lines.add(line)
      packages.set(name, lines)
    }
  }
  for (const folder of ['archive', 'dpkg']) mkdirSync(join(sim, folder), { recursive: true })
  for (const [name, lines] of packages) {
    // Keep the existing entry if the host's folder is being reused.
    if (existsSync(join(sim, 'archive', name))) continue
    writeFileSync(join(sim, 'archive', name), `${[...lines].join('\n')}\n`)
    writeFileSync(join(sim, 'dpkg', name), 'ii\n')
  }
}
