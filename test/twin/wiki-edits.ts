/** The demo lab before it has a wiki, and what brings one. */
import { wikiFiles, wikiName, type Surroundings } from '../deployment/labs/wiki-lab.ts'
import type { Edit } from './edited-lab.ts'

const around: Surroundings = {
  network: 'services',
  front: ['dns1', '10.0.1.53'],
  node: 'pve1',
  address: '10.0.1.60',
}
const { 'services/custom.yaml': item = '', ...files } = wikiFiles(around)
const lease = 'lease: 48h\n'
const named = `${lease}options: ['${wikiName(around)}']\n`

export const beforeWiki: readonly Edit[] = [
  ['services/proxmox.yaml', null, 'version: 9\n'],
  ['lab.yaml', 'platform: proxmox', 'platform: proxmox\npackages: install'],
]

export const withWiki: readonly Edit[] = [
  ['services/custom.yaml', 'forwarding:\n', `${item}forwarding:\n`],
  ['services/dnsmasq.yaml', lease, named],
  ...Object.entries(files).map(([file, text]): Edit => [file, null, text]),
]
