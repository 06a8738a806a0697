/** Names the programs without a package that hosts newly need, for plans that do not query the hosts. Pure. */
import { defineEffect, type LabEffect } from '../../../renderers/renderer.ts'
import type { LabRendering } from '../bundle/rendering.ts'
import { listUnpackagedPrograms, type UnpackagedProgram } from '../bundle/unpackaged-programs.ts'

const installed = defineEffect('program-installed', 'info', 'Installs', 'program', false)
const needed = defineEffect('program-needed', 'notice', 'Needs a manual installation of', 'program')

type NewProgram = UnpackagedProgram & { readonly host: string }

export function describeNewPrograms(
  { before, after }: { readonly before: LabRendering; readonly after: LabRendering },
  formatHosts: (hosts: readonly string[]) => string,
): readonly LabEffect[] {
  const programs: NewProgram[] = []
  for (const host of Object.keys(after.hosts))
    for (const program of listUnpackagedPrograms(after, host)) {
      const isKnown = listUnpackagedPrograms(before, host).some(({ path }) => path === program.path)
      if (!isKnown) programs.push({ ...program, host })
    }

  const groups = Map.groupBy(programs, ({ path, installer }) => `${path} ${installer?.version ?? ''}`)
  return [...groups.values()].map((group) => describeProgram(group[0]!, formatHosts(group.map(({ host }) => host))))
}

function describeProgram({ name, path, part, installer }: UnpackagedProgram, hosts: string): LabEffect {
  if (installer !== null)
    return {
      ...installed(name, `quorate installs ${name} ${installer.version} on ${hosts}, if ${name} is missing there.`),
      secondary: true,
    }

  const manual = `Install ${name} by hand on ${hosts}, if it is missing there. A dry run prints the command.`
  const hasInstaller = part.needs.installers?.[path] !== undefined
  return needed(name, hasInstaller ? `${manual} Or write "packages: install" in lab.yaml.` : manual)
}
