/** Lists the programs that a host needs and that apt does not install, and decides whether a deployment does. Pure. */
import type { ProgramInstaller } from '../../../renderers/shared/model/part.ts'
import type { LabRendering, PartManifest } from './rendering.ts'

export interface UnpackagedProgram {
  readonly name: string
  readonly path: string
  /** The part that runs the program. */
  readonly part: PartManifest
  /** How to install it by hand. */
  readonly instruction: string
  /** Null if the administrator has to install it. */
  readonly installer: ProgramInstaller | null
}

export function listUnpackagedPrograms(
  { hosts, packages }: Pick<LabRendering, 'hosts' | 'packages'>,
  host: string,
): readonly UnpackagedProgram[] {
  const parts = hosts[host]?.parts ?? []
  const mayInstall = packages === 'install'
  const isPackaged = (path: string): boolean => parts.some(({ needs }) => Object.values(needs.packages).includes(path))

  const programs = new Map<string, UnpackagedProgram>()
  for (const part of parts)
    for (const [path, instruction] of Object.entries(part.needs.byHand ?? {})) {
      const installer = part.needs.installers?.[path] ?? null
      // `byHand` also has keys, certificates and devices.
      if (installer === null && (programs.has(path) || !/\/s?bin\//.test(path))) continue
      if (mayInstall && isPackaged(path)) continue

      const name = path.slice(path.lastIndexOf('/') + 1)
      programs.set(path, { name, path, part, instruction, installer: mayInstall ? installer : null })
    }
  return [...programs.values()]
}
