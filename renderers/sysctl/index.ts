/** sysctl: kernel variables, by a file that is read last at boot. */
import {
  hostPlace,
  servicePlace,
  type Activation,
  type Effect,
  type Part,
  type Renderer,
  type Rollback,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { oneWayVariables } from '../shared/units/one-way-variables.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { settings, type SysctlSettings } from './settings.ts'
import conf from './sysctl.conf.njk'

export const sysctl: Renderer<SysctlSettings> = {
  service: 'sysctl',
  version: 1,
  schema,
  problems,
  settings,
  parts: (host, mine) => [part(host, mine)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback,
  routing: () => ({ service: { forwarding: ['nodes'] } }),
}

/** disable_ipv6 also removes addresses and routes. */
function rollback({ files }: Activation): Rollback {
  return { state: ['network', 'sysctl'], irreversible: oneWayVariables(files) }
}

/** The last value counts (sysctl.d(5)), and Debian's own last file is 99-sysctl.conf. */
const path = '/etc/sysctl.d/zz-quorate.conf'

function part(host: string, { kind, variables }: SysctlSettings): Part {
  const keys = variables.map(({ key }) => key)
  return {
    id: 'sysctl',
    // A filter or forwarding that is wrong can shut the deployer out.
    layer: 5,
    reach: 'host',
    files: [
      {
        path,
        mode: '0644',
        owner: 'root:root',
        store: 'disk',
        text: template(conf, { variables }),
        from: [servicePlace('sysctl'), hostPlace({ name: host, kind })],
        onChange: apply(keys),
        // Others may be reached through a host that forwards, and without the file it would do so until its next boot only.
        stays: 'unless-taken-out',
      },
    ],
    // The kernel goes on with the values until it boots, unless another file has some.
    onRemove: apply(keys),
    needs: { packages: { procps: '/usr/sbin/sysctl' }, directories: ['/etc/sysctl.d'] },
    check: [
      {
        // A variable that is not there is passed over at boot, and by `sysctl --system`, without an error.
        title: `the kernel knows ${keys.join(', ')}`,
        run: ['sysctl', '-n', ...keys],
        exit: [0],
        withinSeconds: 0,
      },
    ],
    probe: variables.map(({ key, value }) => ({
      title: `${key} is ${value}, and /etc/sysctl.conf does not say otherwise`,
      run: ['sysctl', '-n', key],
      exit: [0],
      stdout: `^${value.replaceAll(/[.|]/g, String.raw`\$&`).replaceAll(' ', String.raw`\s+`)}$`,
      withinSeconds: 0,
    })),
  }
}

/**
 * From all files, as at boot, but these variables only: restarting systemd-sysctl.service would also set back what others set since, such as the
 * Proxmox firewall its own. It works when the file has left, too. The pattern is held against lines of the files (procps 4.0.2, measured).
 */
function apply(keys: readonly string[]): Effect {
  const run = ['sysctl', `--pattern=^(${keys.join('|')})[ =]`, '--system']
  return { acts: [{ run }], interrupts: [], maxSeconds: 0 }
}
