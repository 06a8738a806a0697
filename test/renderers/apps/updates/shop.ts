/** Compose files and images for the tests of updates. */
import { setImageTraits, type ImageTrait } from '../../../deployment/simulated-docker.ts'
import type { Shop, StepHost } from './step-host.ts'

/** One service, "db". `more` has further top-level keys of the Compose file. */
export function database(image: string, volumes: readonly string[], more: object = {}, restart = 'always'): Shop {
  const named = volumes.flatMap((mount) => /^(\w+):/.exec(mount)?.[1] ?? []).map((name) => [name, {}])
  const project = { services: { db: { image, restart, volumes } }, volumes: Object.fromEntries(named), ...more }
  return { compose: `${JSON.stringify(project)}\n` }
}

/** The image replaces the text of each file with its own name and that path, whenever it starts. */
export function overwritesFiles(host: StepHost, image: string, files: readonly string[], ...more: ImageTrait[]): void {
  const writes = files.map((file): ImageTrait => `runs echo '${image} ${file}' >{${file}}`)
  setImageTraits(host.folder, image, ...writes, ...more)
}
