/** A cluster of two Proxmox VE nodes, and a guest that quorate creates. */
import { renderers } from '../../../renderers/index.ts'
import { renderLab } from '../../../scripts/lib/bundle/render.ts'
import type { LabRendering } from '../../../scripts/lib/bundle/rendering.ts'
import { parseAndValidateLab } from '../../../scripts/lib/definition/definition.ts'

export const guestLabYaml = 'name: guests\nplatform: proxmox\ndebian: 13\nmanagement: { network: public }\n'

export const guestLabFiles = {
  'lab.yaml': guestLabYaml,
  'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0 }\n',
  'nodes/pve1.yaml': 'id: 1\naddresses: { public: { port: eno1, address: 192.0.2.11, gateway: 192.0.2.1 } }\n',
  'nodes/pve2.yaml': 'id: 2\naddresses: { public: { port: eno1, address: 192.0.2.12, gateway: 192.0.2.1 } }\n',
  'guests/wiki.yaml': 'type: lxc\nvmid: 110\nnode: pve1\nwork: wiki\naddresses: { public: 192.0.2.110 }\ncreate: {}\n',
  'services/proxmox.yaml': 'version: 9\n',
  'services/hosts.yaml': 'network: public\n',
}

/** `changed` overrides files by path. Null removes a file. */
export function renderGuestLab(changed: Readonly<Record<string, string | null>> = {}): LabRendering {
  const sources = Object.entries({ ...guestLabFiles, ...changed }).flatMap(([path, text]) =>
    text === null ? [] : [{ path, text }],
  )
  const { lab, problems, secrets } = parseAndValidateLab(sources, 'lab', renderers)
  if (lab === null) throw new Error(problems.map(({ message }) => message).join('\n'))
  return renderLab(lab, renderers, secrets.fingerprints).rendering
}
