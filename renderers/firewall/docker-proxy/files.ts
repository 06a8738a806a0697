/** The unit that tells the firewall on which ports docker-proxy listens. It runs only while Docker does. */
import type { FileContent } from '../../renderer.ts'
import { template } from '../../shared/templates/template.ts'
import script from './ports.sh'
import unitFile from './unit.njk'

export const dockerPortsUnit = 'quorate-docker-ports.service'
const scriptPath = '/etc/quorate/docker-ports.sh'

export function listDockerPortsFiles(firewallUnit: string): readonly (readonly [path: string, text: FileContent])[] {
  const dropIn = `# Written by quorate: edit the lab, not this file.\n[Unit]\nWants=${dockerPortsUnit}\n`
  return [
    [scriptPath, [script.text]],
    [`/etc/systemd/system/${dockerPortsUnit}`, template(unitFile, { scriptPath, firewallUnit })],
    ['/etc/systemd/system/docker.service.d/quorate-firewall.conf', [dropIn]],
  ]
}
