/** storage.cfg → storage. */
import type { Lab } from '../../renderer.ts'
import { isAddress, subnetOf } from '../../shared/network/subnet.ts'
import type { Storage } from '../definition.ts'
import { itemsOf } from './read-meaning.ts'
import { sectionsIn, type FoundSection, type TextFile } from './read-sections.ts'
import type { Found } from './read.ts'

/** A storage that the lab cannot write becomes an `existing` one, so that guests and backups can still refer to it. */
export function foundStorage({ path, text }: TextFile, lab: Lab): readonly Found[] {
  return sectionsIn(text).map((section) => {
    const adding =
      (storage: Storage | null): Found['into'] =>
      (service) =>
        storage === null ? null : { ...service, storage: { ...service.storage, [section.id]: storage } }
    const about = { path, line: section.line, what: `the storage "${section.id}"` }
    const shared = section.isSet('shared') ? { shared: true } : {}
    const existing = { existing: section.type, ...shared, ...commonKeys(section) }
    return {
      ...about,
      sections: [section],
      into: adding(storageOf(section, lab)),
      otherwise: { ...about, into: adding(existing) },
    }
  })
}

/** What the schema refuses is taken into no lab: inventory.ts sees to it. */
function commonKeys({ value }: FoundSection): Pick<Storage, 'content' | 'nodes'> {
  const nodes = itemsOf(value('nodes'))
  return { content: itemsOf(value('content')) as Storage['content'], ...(nodes.length === 0 ? {} : { nodes }) }
}

/** Passwords are not read. So the user of a CIFS share is left unnamed, and a backup server cannot be written. */
function storageOf(section: FoundSection, lab: Lab): Storage | null {
  const { type, value, isSet } = section
  const common = commonKeys(section)
  const shared = isSet('shared') ? { shared: true } : {}
  const server = value('server')
  switch (type) {
    case 'dir':
      return { dir: value('path'), ...shared, ...common }
    case 'btrfs':
      return { btrfs: value('path'), ...common }
    case 'lvm':
      return { lvm: value('vgname'), ...shared, ...common }
    case 'lvmthin':
      return { lvmthin: `${value('vgname')}/${value('thinpool')}`, ...common }
    case 'zfspool':
      return { zfspool: value('pool'), ...(isSet('sparse') ? { sparse: true } : {}), ...common }
    case 'nfs':
      return { nfs: { ...networkOf(server, lab), server, export: value('export') }, ...common }
    case 'cifs': {
      const subdir = value('subdir') === '' ? {} : { subdir: value('subdir') }
      return { cifs: { server, share: value('share'), ...subdir }, ...common }
    }
    default:
      return null
  }
}

function networkOf(server: string, lab: Lab): { readonly network?: string } {
  if (!isAddress(server)) return {}
  const network = Object.values(lab.networks).find(({ subnets }) => subnetOf(server, subnets) !== null)
  return network === undefined ? {} : { network: network.name }
}
