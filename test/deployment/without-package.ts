/** Removes a package from a simulated host, for the test doubles of apt and dpkg (scripts/lib/simulator/bin/packages.sh). */
import { appendFileSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'

/** `extraLines` are appended to the package's description, for example "removes exim4". */
export function uninstallSimulatedPackage(folder: string, name: string, ...extraLines: readonly string[]): void {
  const description = join(folder, 'run/sim/archive', name)
  for (const line of readFileSync(description, 'utf8').split('\n')) {
    const [keyword, value = ''] = line.split(' ')
    if (keyword === 'path') rmSync(join(folder, value))
    if (keyword === 'unit') rmSync(join(folder, 'lib/systemd/system', value))
  }
  rmSync(join(folder, 'run/sim/dpkg', name))
  appendFileSync(description, extraLines.map((line) => `${line}\n`).join(''))
}
