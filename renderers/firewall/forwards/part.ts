import { createHash } from 'node:crypto'
import {
  hostLabPath,
  serviceLabPath,
  template,
  type FileContent,
  type HostEffect,
  type ManagedFile,
  type Part,
} from '../../renderer.ts'
import flushed from '../../shared/network/flushed.njk'
import { stopAndDisableUnitActions } from '../../shared/units/stop-and-disable.ts'
import { systemdUnitActiveProbe } from '../../shared/units/unit-active-probe.ts'
import script from './forwards.sh'
import rules from './rules.njk'
import type { PortForwardSettings } from './settings.ts'
import unitFile from './unit.njk'

const unit = 'quorate-forwards.service'
export const forwardRulesPath = '/etc/quorate/forwards.nft'
const scriptPath = '/etc/quorate/forwards.sh'

const reload: HostEffect = {
  acts: [
    { run: ['systemctl', 'daemon-reload'] },
    { unit, do: 'enable' },
    { unit, do: 'start' },
    { unit, do: 'reload' },
  ],
  interrupts: [],
  maxSeconds: 0,
}

/** In the last layer, the node's services have left the ports, and the step is confirmed over a new SSH connection. */
export function portForwardPart(host: string, settings: PortForwardSettings): Part {
  const rulesPath = forwardRulesPath
  const from = [serviceLabPath('firewall', 'forwards'), hostLabPath({ name: host, kind: 'node' }, 'addresses')]
  const file = (path: string, text: FileContent): ManagedFile => {
    return { path, mode: '0644', owner: 'root:root', store: 'disk', text, from, onChange: reload }
  }
  const statements = [...settings.destinationNat, ...settings.sourceNat, ...settings.drops]
  const fingerprint = createHash('sha256').update(statements.join('\n')).digest('hex').slice(0, 16)
  return {
    id: 'firewall.forwards',
    layer: 9,
    reach: 'host',
    files: [
      file(rulesPath, template(rules, { ...settings, fingerprint })),
      file(scriptPath, [script.text]),
      file(`/etc/systemd/system/${unit}`, template(unitFile, { rulesPath, scriptPath })),
      file('/etc/systemd/system/nftables.service.d/quorate-forwards.conf', template(flushed, { rules: rulesPath })),
    ],
    onRemove: { acts: stopAndDisableUnitActions(unit), interrupts: [], maxSeconds: 0 },
    needs: { packages: { nftables: '/usr/sbin/nft', procps: '/usr/sbin/sysctl' }, directories: [] },
    check: [
      { title: `nftables accepts ${rulesPath}`, run: ['nft', '-c', '-f', rulesPath], exit: [0], withinSeconds: 0 },
    ],
    probe: [
      systemdUnitActiveProbe(unit, 10),
      {
        title: 'the port forwards are loaded',
        run: ['nft', 'list', 'table', 'inet', 'quorate_forward'],
        exit: [0],
        stdout: `comment "forwards ${fingerprint}"`,
        withinSeconds: 0,
      },
    ],
  }
}
