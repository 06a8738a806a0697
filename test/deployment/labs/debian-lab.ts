/** Debian nodes in one network, to which tests add services. */
import type { LabSourceFile } from '../../../scripts/lib/definition/read-sources.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { renderLabFiles } from '../../definition/valid-lab.ts'

/** The nodes are n1 at 192.0.2.11, n2 at 192.0.2.12, and so on. */
export function renderDebianLab(nodeCount: number, more: readonly LabSourceFile[]): LabRendering {
  const files: Record<string, string> = {
    'lab.yaml': 'name: small\nplatform: debian\nmanagement: { network: public }\n',
    'networks.yaml': 'public: { carrier: physical }\n',
  }
  for (let id = 1; id <= nodeCount; id++)
    files[`nodes/n${id}.yaml`] = `id: ${id}\naddresses: { public: { port: eno1, address: 192.0.2.${10 + id}/24 } }\n`
  for (const { path, text } of more) files[path] = text
  return renderLabFiles(files)
}
