/** Carries the name, domain and settings of the lab that `init` has written over to the imported one. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { PerHost } from '../../../renderers/renderer.ts'
import { labFile } from '../../../renderers/shared/model/lab.ts'
import type { SshRoute } from '../bundle/rendering.ts'
import { asMap } from '../../../renderers/shared/collections.ts'
import { readLabSourceFiles, type LabSourceFile } from '../definition/read-sources.ts'
import { parseYaml } from '../definition/yaml/parse-yaml.ts'
import { patchYaml } from '../definition/yaml/patch-yaml.ts'

/** Returns the lab.yaml in `folder`, if that lab has one of the hosts as a node. */
export function readEarlierSettings(folder: string, routes: PerHost<SshRoute>): string | undefined {
  if (!Object.keys(routes).some((name) => existsSync(join(folder, 'nodes', `${name}.yaml`)))) return undefined
  return readLabSourceFiles(folder).find(({ path }) => path === labFile)?.text
}

/** The hosts decide the platform, the release and how they are reached. */
export function keepEarlierSettings(
  sources: readonly LabSourceFile[],
  earlier: string | undefined,
): readonly LabSourceFile[] {
  if (earlier === undefined) return sources
  return sources.map((source) => {
    if (source.path !== labFile) return source
    const [old, found] = [asMap(parseYaml(earlier).value), asMap(parseYaml(source.text).value)]
    const { name: _, domain: _domain, ...fromHosts } = found
    return { ...source, text: patchYaml(earlier, { ...found, ...old, ...fromHosts }) ?? source.text }
  })
}
