/** The topics of `quorate explain`: the lab's files and services. */
import type { LabJsonSchema } from './schema.ts'

const fileTopics: Readonly<Record<string, { readonly def: string; readonly file: string }>> = {
  lab: { def: 'lab', file: 'lab.yaml' },
  networks: { def: 'networks', file: 'networks.yaml' },
  nodes: { def: 'node', file: 'nodes/NAME.yaml' },
  guests: { def: 'guest', file: 'guests/NAME.yaml' },
  'guest-defaults': { def: 'guest-defaults', file: 'guest-defaults.yaml' },
  requirements: { def: 'requirements', file: 'requirements.yaml' },
}

/** Lists the topics of `quorate explain`, files before services. Takes the result of `assembleLabJsonSchema`. */
export function listExplainCommandTopics({ $defs }: Pick<LabJsonSchema, '$defs'>): readonly string[] {
  const taken = Object.values(fileTopics).map(({ def }) => def)
  const services = Object.keys($defs).filter((name) => !name.includes('.') && !taken.includes(name))
  return [...Object.keys(fileTopics), ...services.toSorted()]
}

/** Returns the topic's entry in $defs and its file, relative to the lab's folder. */
export function resolveExplainCommandTopic(topic: string): { readonly def: string; readonly file: string } {
  return fileTopics[topic] ?? { def: topic, file: `services/${topic}.yaml` }
}

/** Returns the topic that documents an entry in $defs. */
export function findExplainTopic(def: string): string {
  return Object.keys(fileTopics).find((topic) => fileTopics[topic]!.def === def) ?? def
}
