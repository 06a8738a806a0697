/** Sets kernel variables with a sysctl.d file that is read last at boot. */
import {
  hostLabPath,
  serviceLabPath,
  type PartActivation,
  type HostEffect,
  type NextBootChange,
  type Part,
  type Renderer,
  type RollbackScope,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { findIrreversibleSysctls } from '../shared/units/irreversible-sysctls.ts'
import { definePart, defineFile, defineProbe } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { validateSysctlService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { sysctlSettingsByHost, type SysctlSettings } from './settings.ts'
import conf from './sysctl.conf.njk'

export const sysctl: Renderer<SysctlSettings> = {
  service: 'sysctl',
  version: 1,
  schema,
  problems: validateSysctlService,
  settings: sysctlSettingsByHost,
  parts: (host, hostSettings) => [sysctlPart(host, hostSettings)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback,
  routing: () => ({ service: { forwarding: ['nodes'] } }),
}

/** A rollback must account for disable_ipv6, because setting that variable also removes addresses and routes. */
function rollback(activation: PartActivation<SysctlSettings>): RollbackScope {
  const irreversible = findIrreversibleSysctls(activation.files)
  return { state: ['network', 'sysctl'], irreversible, nextBoot: describeRemovedVariables(activation) }
}

/** The kernel keeps the value of a variable that is removed from the file. */
function describeRemovedVariables({ files, before, after }: PartActivation<SysctlSettings>): readonly NextBootChange[] {
  const kept = new Set(after?.variables.map(({ key }) => key))
  const removed = (before?.variables ?? []).map(({ key }) => key).filter((key) => !kept.has(key))
  if (removed.length === 0 || files.every(({ stays }) => stays === true)) return []
  return [{ subject: path, what: `Removing ${removed.join(', ')} from ${path}` }]
}

/** The last value wins (sysctl.d(5)), so this name sorts after Debian's last file, 99-sysctl.conf. */
const path = '/etc/sysctl.d/zz-quorate.conf'

function sysctlPart(host: string, { kind, variables }: SysctlSettings): Part {
  const keys = variables.map(({ key }) => key)
  return definePart({
    id: 'sysctl',
    // A wrong filter or forwarding setting can lock the deployer out.
    layer: layers.access,
    files: [
      defineFile({
        path,
        text: template(conf, { variables }),
        from: [serviceLabPath('sysctl'), hostLabPath({ name: host, kind })],
        onChange: applyVariables(keys),
        // A host that forwards packets may be the only route to other hosts. Without this file, it would stop
        // forwarding at its next boot.
        stays: 'unless-taken-out',
      }),
    ],
    // After the file is removed, the kernel keeps the values until the next boot, unless another file sets them.
    onRemove: applyVariables(keys),
    needs: { packages: { procps: '/usr/sbin/sysctl' }, directories: ['/etc/sysctl.d'] },
    check: [
      defineProbe({
        // Both the boot process and `sysctl --system` skip an unknown variable without an error.
        title: `the kernel knows ${keys.join(', ')}`,
        run: ['sysctl', '-n', ...keys],
      }),
    ],
    probe: variables.map(({ key, value }) =>
      defineProbe({
        title: `${key} is ${value}, and /etc/sysctl.conf does not say otherwise`,
        run: ['sysctl', '-n', key],
        stdout: `^${value.replaceAll(/[.|]/g, String.raw`\$&`).replaceAll(' ', String.raw`\s+`)}$`,
      }),
    ),
  })
}

/**
 * Reloads only the given variables. They are read from all sysctl files, as at boot, so this also works after quorate's
 * file is removed. systemd-sysctl.service is not restarted, because that would also reset variables that other
 * programs, such as the Proxmox firewall, have set since boot. sysctl matches the pattern against the lines of the
 * files (procps 4.0.2, measured).
 */
function applyVariables(keys: readonly string[]): HostEffect {
  const run = ['sysctl', `--pattern=^(${keys.join('|')})[ =]`, '--system']
  return { acts: [{ run }], interrupts: [], maxSeconds: 0 }
}
