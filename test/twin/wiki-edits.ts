/** Edits that prepare the demo lab for a wiki, and edits that add the wiki. */
import { wikiFiles, wikiDnsRecord, type WikiPlacement } from '../deployment/labs/wiki-lab.ts'
import type { LabEdit } from './edited-lab.ts'

const surroundings: WikiPlacement = {
  network: 'services',
  front: ['dns1', '10.0.1.53'],
  node: 'pve1',
  address: '10.0.1.60',
}
const { 'services/custom.yaml': item = '', ...files } = wikiFiles(surroundings)
const lease = 'lease: 48h\n'
const named = `${lease}options: ['${wikiDnsRecord(surroundings)}']\n`

export const beforeWiki: readonly LabEdit[] = [
  ['services/proxmox.yaml', null, 'version: 9\n'],
  ['lab.yaml', 'platform: proxmox', 'platform: proxmox\npackages: install'],
]

export const withWiki: readonly LabEdit[] = [
  ['services/custom.yaml', 'forwarding:\n', `${item}forwarding:\n`],
  ['services/dnsmasq.yaml', lease, named],
  ...Object.entries(files).map(([file, text]): LabEdit => [file, null, text]),
]
