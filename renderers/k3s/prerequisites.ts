/** What a host needs before k3s is deployed to it. */
import type { PartPrerequisites } from '../renderer.ts'
import type { K3sSettings } from './settings.ts'

const binary = '/usr/local/bin/k3s'

export function k3sPrerequisites(settings: K3sSettings): PartPrerequisites {
  return {
    packages: settings.role === 'agent' ? { curl: '/usr/bin/curl' } : {},
    directories: [],
    byHand: { [binary]: `on the host: ${installCommand(settings)}` },
  }
}

/**
 * Installs the binary and its unit without starting it (docs.k3s.io/installation/configuration). A binary whose
 * checksum is not in the lab is renamed, so that the next deployment does not start it.
 */
function installCommand({ role, release }: K3sSettings): string {
  const version = release === undefined ? '' : `INSTALL_K3S_VERSION=${release.version} `
  const install = `curl -sfL https://get.k3s.io | ${version}INSTALL_K3S_SKIP_ENABLE=true INSTALL_K3S_SKIP_START=true sh -s - ${role}`
  if (release === undefined) return install
  const patterns = release.sha256.map((sum) => `-e ${sum}`).join(' ')
  return `${install} && (sha256sum ${binary} | grep ${patterns} || ! mv -v ${binary} ${binary}.wrong-checksum)`
}
