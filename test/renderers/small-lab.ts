/** Three nodes and a guest without any problem, to which tests add settings. */
import { parse } from 'yaml'
import { renderers } from '../../renderers/index.ts'
import type { Json } from '../../renderers/renderer.ts'
import { parseAndValidateLab, type ValidationOptions } from '../../scripts/lib/definition/definition.ts'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { applyMergePatch, labValuesToSources, type LabValues } from '../settings/lab-files.ts'

const base = `
lab.yaml: { name: small, platform: proxmox, debian: 13, management: { network: lan } }
networks.yaml: { lan: { carrier: physical, bridge: vmbr0, subnets: [10.9.0.0/24] } }
${[1, 2, 3].map((id) => `nodes/n${id}.yaml: { id: ${id}, addresses: { lan: { port: eno1, address: 10.9.0.${id} } } }`).join('\n')}
guests/web.yaml: { type: lxc, vmid: 100, node: n1, addresses: { lan: 10.9.0.20 } }
services/proxmox.yaml: { version: 9 }
`

/** Each patch is a merge patch in YAML, keyed by file. */
export function buildSmallLab(...patches: readonly string[]): LabValues {
  return [base, ...patches].reduce<LabValues>((lab, patch) => applyMergePatch(lab, parse(patch) as Json), {})
}

export function listLabProblems(lab: LabValues, options?: ValidationOptions): readonly Problem[] {
  return parseAndValidateLab(labValuesToSources(lab), 'lab', renderers, options).problems
}
