/** The lab's files and services, by the names that people ask for them with. */
import type { LabSchema } from './schema.ts'

const files: Readonly<Record<string, { readonly def: string; readonly file: string }>> = {
  lab: { def: 'lab', file: 'lab.yaml' },
  networks: { def: 'networks', file: 'networks.yaml' },
  nodes: { def: 'node', file: 'nodes/NAME.yaml' },
  guests: { def: 'guest', file: 'guests/NAME.yaml' },
  requirements: { def: 'requirements', file: 'requirements.yaml' },
}

/** What `quorate explain` may be asked for, the files before the services. `schema`: what assembleSchema gives. */
export function topicNames({ $defs }: Pick<LabSchema, '$defs'>): readonly string[] {
  const taken = Object.values(files).map(({ def }) => def)
  const services = Object.keys($defs).filter((name) => !name.includes('.') && !taken.includes(name))
  return [...Object.keys(files), ...services.toSorted()]
}

/** Its entry in $defs, and the file that it is about, relative to the lab's folder. */
export function definitionOf(topic: string): { readonly def: string; readonly file: string } {
  return files[topic] ?? { def: topic, file: `services/${topic}.yaml` }
}
