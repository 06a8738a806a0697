/** Warns about new mounts that hide what the lab itself has put into a container. A deployment looks for other files. */
import {
  defineEffect,
  setDifference,
  type Host,
  type Lab,
  type LabEffect,
  type Renderer,
} from '../../../renderers/renderer.ts'
import { isInsideFolder } from '../../../renderers/shared/guests/nested-mounts.ts'
import { cachedServiceSettings, enabledRenderers } from '../definition/service-settings.ts'
import { isInAnyFolder } from '../rollout/ordering/guest-settings.ts'

const hidden = defineEffect('mount-hides-files', 'notice', 'Hides files of', 'guest', false)

export function describeHidingMounts(before: Lab, after: Lab, renderers: readonly Renderer[]): readonly LabEffect[] {
  const effects: LabEffect[] = []
  for (const next of Object.values(after.hosts)) {
    const old = before.hosts[next.name]
    if (old?.guest?.create === undefined) continue

    for (const folder of setDifference(listMountPoints(next), listMountPoints(old))) {
      const inner = listMountPoints(old).filter((other) => isInsideFolder(other, folder))
      const isHidden = (path: string) => isInAnyFolder(path, [folder]) && !isInAnyFolder(path, inner)
      const content = findDeployedContent(before, next.name, isHidden, renderers)
      if (content === undefined) continue

      const detail = `The new mount at ${folder} in ${next.name} hides ${content}. The files stay on the old disk, so copy them elsewhere before the deployment, and back afterwards (cp -a).`
      effects.push(hidden(next.name, detail))
    }
  }
  return effects
}

function listMountPoints({ guest }: Host): readonly string[] {
  return Object.keys({ ...guest?.create?.mounts, ...guest?.create?.bindMounts })
}

function findDeployedContent(
  lab: Lab,
  host: string,
  isHidden: (path: string) => boolean,
  renderers: readonly Renderer[],
): string | undefined {
  const parts = enabledRenderers(lab, renderers).flatMap((renderer) => {
    const settings = cachedServiceSettings(lab, renderer)[host]
    return settings === undefined ? [] : renderer.parts(host, settings)
  })

  const paths = parts.flatMap(({ files, needs }) => [
    ...files.map(({ path }) => path),
    ...Object.values(needs.packages),
  ])
  const path = paths.find(isHidden)
  if (path !== undefined) return `${path} and any other file there`

  // Debian's packages keep their data in /var/lib/PACKAGE.
  const packages = parts.flatMap(({ needs }) => Object.keys(needs.packages))
  const owner = packages.find((name) => isHidden(`/var/lib/${name}`))
  return owner && `any data that ${owner} has there`
}
