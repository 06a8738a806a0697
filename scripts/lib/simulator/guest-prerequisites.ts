/** What an administrator has prepared on the simulated nodes, for the guests of the lab that they start with. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { unique } from '../../../renderers/shared/collections.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { readFileLines, simStateFolder, writeFileLines, writeWithFolders } from './host-folder.ts'

/** Uploads the disk images and ISOs that the guests name. */
export function provideGuestImages(folder: string, { guests = {} }: LabRendering): void {
  for (const { commands, substitute, settings = [] } of Object.values(guests)) {
    const words = [...commands, ...(substitute?.commands ?? []), settings].flat().join('\n')
    for (const [, content, name = ''] of words.matchAll(/[\w.-]:(import|iso)\/([^,\n]+)/g)) {
      const file = join(folder, 'var/lib/vz', content === 'iso' ? 'template/iso' : 'import', name)
      if (!name.split('/').includes('..') && !existsSync(file)) writeWithFolders(file, '')
    }
  }
}

/** A node whose network the lab does not manage has the installer's vmbr0, and the bridges of its guests. */
export function provideGuestBridges(folder: string, node: HostConfigBundle, { guests = {} }: LabRendering): void {
  if (node.services['interfaces'] !== undefined) return

  const own = Object.values(guests).filter((guest) => guest.node === node.host)
  const words = own.flatMap((guest) => (guest.substitute ?? guest).commands.flat())
  const used = words.join('\n').match(/(?<=\bbridge=)[^,\n]+/g) ?? []

  const file = join(folder, simStateFolder, 'bridges')
  writeFileLines(file, unique([...readFileLines(file), 'vmbr0', ...used]))
}
