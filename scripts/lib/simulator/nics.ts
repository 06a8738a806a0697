/** The NICs of a simulated host. run/sim/nics has one per line, followed by its alternative names. */
import { join } from 'node:path'
import { unique } from '../../../renderers/shared/collections.ts'
import { isInterfacesPath, listRequiredNics } from '../../../renderers/shared/network/required-nics.ts'
import type { HostConfigBundle, LabRendering } from '../bundle/rendering.ts'
import { formatWithPlaceholders } from '../bundle/text.ts'
import { readFileLines, simStateFolder, writeFileLines } from './host-folder.ts'

/** The Proxmox VE installer names the first NIC nic0. A node has eth0 instead if one of its services uses that. */
export function nameFirstNic({ kind, services }: HostConfigBundle): string {
  return kind === 'node' && !JSON.stringify(services).includes('"eth0"') ? 'nic0' : 'eth0'
}

/** A host has the NICs of the network configuration that it starts with. Without one, it has only the first NIC. */
export function installSimulatedNics(folder: string, bundle: HostConfigBundle, { contents }: LabRendering): void {
  const files = bundle.parts.flatMap((part) => part.files)
  const configs = files.filter(({ path }) => isInterfacesPath(path))
  const text = configs.map(({ content }) => formatWithPlaceholders(contents[content] ?? [])).join('\n')
  const isVpn = (name: string) => files.some(({ path }) => path.startsWith(`/etc/tinc/${name}/`))
  const names = listRequiredNics(text).flatMap(({ name }) => (isVpn(name) ? [] : name))

  addSimulatedNics(folder, names.length > 0 ? names : [nameFirstNic(bundle)])
}

/** The NICs have no cable. */
export function addSimulatedNics(folder: string, nics: readonly string[]): void {
  const file = join(folder, simStateFolder, 'nics')
  writeFileLines(file, unique([...readFileLines(file), ...nics]))
}
