import { createHash } from 'node:crypto'
import {
  hostLabPath,
  serviceLabPath,
  template,
  type FileContent,
  type HostEffect,
  type ManagedFile,
  type Part,
  type Probe,
} from '../../renderer.ts'
import flushed from '../../shared/network/flushed.njk'
import ipForwarding from '../../shared/network/ip-forwarding.sh'
import { stopAndDisableUnitActions } from '../../shared/units/stop-and-disable.ts'
import { systemdUnitActiveProbe } from '../../shared/units/unit-active-probe.ts'
import { defineProbe, defineFile, definePart } from '../../shared/model/defaults.ts'
import { layers } from '../../shared/model/part.ts'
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

/** "systemctl stop" succeeds even if the script fails. A rollback runs this too, after it has restored the rules. */
const verifyRemoval = [
  `[ -e "\${QUORATE_ROOT-}${forwardRulesPath}" ]`,
  '[ ! -s "${QUORATE_ROOT-}/run/quorate-forwards/connections" ]',
  `{ echo "the forwards or their connections remain; see journalctl -u ${unit}" >&2; exit 1; }`,
].join(' || ')

const dockerPolicyCheck: Probe = defineProbe({
  title: 'Docker does not block forwarding (run: iptables -I DOCKER-USER -m conntrack --ctstate DNAT -j ACCEPT)',
  run: [
    'sh',
    '-c',
    'own=$(iptables -S DOCKER-USER) || exit 1; echo "$own" | grep -q ACCEPT && exit 1; iptables -S FORWARD | grep -xe "-P FORWARD DROP"',
  ],
  exit: [1],
})

/** With bridge netfilter, the kernel bridges a translated packet, and never sends it back through the same port. */
function bridgeNetfilterCheck(family: 4 | 6): Probe {
  const variable = `net.bridge.bridge-nf-call-${family === 4 ? 'ip' : 'ip6'}tables`
  return defineProbe({
    title: `${variable} is 0, as a forward to another node on the same bridge requires (with the Proxmox VE firewall, list only the guest's node under "hosts")`,
    run: ['sh', '-c', 'sysctl -n "$1" | grep -x 1', 'sh', variable],
    exit: [1],
  })
}

/** In the last layer, the node's services have left the ports, and the step is confirmed over a new SSH connection. */
export function portForwardPart(host: string, settings: PortForwardSettings): Part {
  const rulesPath = forwardRulesPath
  const from = [serviceLabPath('firewall', 'forwards'), hostLabPath({ name: host, kind: 'node' }, 'addresses')]
  const file = (path: string, text: FileContent): ManagedFile => {
    return defineFile({ path, text, from, onChange: reload })
  }
  const statements = [...settings.destinationNat, ...settings.sourceNat, ...settings.drops]
  const fingerprint = createHash('sha256').update(statements.join('\n')).digest('hex').slice(0, 16)
  return definePart({
    id: 'firewall.forwards',
    layer: layers.revoking,
    files: [
      file(rulesPath, template(rules, { ...settings, fingerprint })),
      file(scriptPath, [ipForwarding.text + script.text]),
      file(`/etc/systemd/system/${unit}`, template(unitFile, { rulesPath, scriptPath })),
      file('/etc/systemd/system/nftables.service.d/quorate-forwards.conf', template(flushed, { rules: rulesPath })),
    ],
    onRemove: {
      acts: [...stopAndDisableUnitActions(unit), { run: ['sh', '-c', verifyRemoval] }],
      interrupts: [],
      maxSeconds: 0,
    },
    needs: {
      packages: { conntrack: '/usr/sbin/conntrack', nftables: '/usr/sbin/nft', procps: '/usr/sbin/sysctl' },
      directories: [],
    },
    check: [
      defineProbe({ title: `nftables accepts ${rulesPath}`, run: ['nft', '-c', '-f', rulesPath] }),
      ...(settings.hairpinFamilies ?? []).map(bridgeNetfilterCheck),
      dockerPolicyCheck,
    ],
    probe: [
      systemdUnitActiveProbe(unit, 10),
      defineProbe({
        title: 'the port forwards are loaded',
        run: ['nft', 'list', 'table', 'inet', 'quorate_forward'],
        stdout: `comment "forwards ${fingerprint}"`,
      }),
    ],
  })
}
