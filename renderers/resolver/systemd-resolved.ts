/** Configures systemd-resolved, which owns /etc/resolv.conf on Ubuntu. */
import { hostLabPath, serviceLabPath, type HostEffect, type Part } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { systemdUnitActiveProbe } from '../shared/units/unit-active-probe.ts'
import { definePart, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import file from './resolved.conf.njk'
import type { ResolvConfSettings } from './settings.ts'

const unit = 'systemd-resolved.service'
const restart: HostEffect = { acts: [{ unit, do: 'restart' }], interrupts: [], maxSeconds: 1 }

/** The part has its own ID, so that an /etc/resolv.conf that was deployed earlier stays on the host. */
export function systemdResolvedPart(host: string, { kind, domain, servers }: ResolvConfSettings): Part {
  // "~." makes these servers take precedence over those that netplan sets for an interface (resolved.conf(5)).
  const domains = [...(domain === null ? [] : [domain]), '~.']
  return definePart({
    id: 'resolver.resolved',
    layer: layers.nameServices,
    files: [
      defineFile({
        path: '/etc/systemd/resolved.conf.d/quorate.conf',
        text: template(file, { servers, domains }),
        from: [serviceLabPath('resolver'), hostLabPath({ name: host, kind })],
        onChange: restart,
      }),
    ],
    onRemove: restart,
    // Every Ubuntu has it, and in 22.04 it is not a package of its own.
    needs: { packages: {}, directories: [] },
    probe: [systemdUnitActiveProbe(unit, 10)],
  })
}
