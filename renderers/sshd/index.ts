/** sshd: who comes in to a host, and where. */
import { leftAsItIs } from '../shared/left-as-it-is.ts'
import {
  filesAndUnits,
  hostPlace,
  quiet,
  servicePlace,
  type Effect,
  type File,
  type Part,
  type Place,
  type Renderer,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitDropIn } from '../shared/units/unit-drop-in.ts'
import authorizedKeys from './authorized_keys.njk'
import { confPath, confText, keysFolder } from './conf.ts'
import { effects } from './effects.ts'
import { problems } from './problems.ts'
import schema from './schema.json' with { type: 'json' }
import { settings, type SshdSettings } from './settings.ts'

export const sshd: Renderer<SshdSettings> = {
  service: 'sshd',
  effects,
  version: 1,
  schema,
  problems,
  settings,
  parts: (host, mine) => [part(host, mine)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnits,
  reader: leftAsItIs('/etc/ssh/sshd_config'),
}

const unit = 'ssh.service'
/** Sessions stay; the unit checks the files before it sends the signal. "start" does nothing where sshd runs already. */
const reload: Effect = {
  acts: [
    { unit, do: 'start' },
    { unit, do: 'reload' },
  ],
  interrupts: [],
  maxSeconds: 1,
}
function part(host: string, mine: SshdSettings): Part {
  const from = [servicePlace('sshd'), hostPlace({ name: host, kind: mine.kind }, 'addresses')]
  // Without them the port, the users and the keys by which somebody comes in could be others at once, or at the next boot.
  const file = { mode: '0644', owner: 'root:root', store: 'disk', stays: true } as const
  const keys = Object.entries(mine.keys).map(([user, own]): File => ({
    ...file,
    path: `${keysFolder}/${user}`,
    text: template(authorizedKeys, { keys: own }),
    from: [servicePlace('sshd', 'keys', user)],
    // Keys are read at every login.
    onChange: quiet,
  }))
  return {
    id: 'sshd',
    layer: 5,
    reach: 'host',
    files: [
      { ...file, path: confPath, text: confText(mine), from, onChange: reload },
      ...(mine.listen.length === 0 ? [] : [patience(mine.listen, from)]),
      ...keys,
    ],
    onRemove: quiet,
    needs: { packages: { 'openssh-server': '/usr/sbin/sshd' }, directories: ['/etc/ssh/sshd_config.d'] },
    check: [
      {
        title: 'sshd accepts its files',
        // As the unit calls it, without -f: the main file decides what is included.
        run: ['sshd', '-t'],
        exit: [0],
        stderrNot: 'error|bad |unsupported|deprecated|unknown|no argument',
        withinSeconds: 0,
      },
    ],
    probe: [
      unitActive(unit, 10),
      {
        title: `no other file of sshd's comes before ${confPath}`,
        run: ['sshd', '-T'],
        exit: [0],
        stdout: inForce(mine),
        quote: '^(?:permitrootlogin|passwordauthentication) .*',
        withinSeconds: 0,
      },
    ],
  }
}

/** As sshd -T prints its options, in its order. */
function inForce({ rootLogin, passwords }: SshdSettings): string {
  const root = rootLogin ? '(?:without-password|prohibit-password)' : 'no'
  return String.raw`^permitrootlogin ${root}\n[^]*^passwordauthentication ${passwords ? 'yes' : 'no'}$`
}

/**
 * Debian's unit gives up for good where none of the addresses is there yet, for sshd ends with 255 then; and where only some are, sshd goes on
 * without the others (9.2, measured). So it is started again until it runs, and is reloaded whenever one more address is usable: those of a VPN
 * come when its daemon runs, which is ordered after nothing that sshd could wait for without leaving the public address shut meanwhile.
 */
function patience(listen: readonly string[], from: readonly Place[]): File {
  const count = 'for at; do ip -o addr show to "$at" | grep -v tentative | head -n 1; done | wc -l'
  const reloadIfMore = `now=$(${count}); [ $now -le $had ] || systemctl reload ${unit}; had=$now`
  const late = [
    '-/usr/bin/systemd-run --quiet --no-block --collect --unit=ssh-late-addresses --property=After=ssh.service',
    `/bin/sh -c 'had=0; while ${reloadIfMore}; [ $now -lt $# ]; do sleep 2; done' sh ${listen.join(' ')}`,
  ].join(' ')
  const want = { unit, after: ['networking.service'], interfaces: [], startPost: late, stopPost: null } as const
  const daemonReload: Effect = { acts: [{ run: ['systemctl', 'daemon-reload'] }], interrupts: [], maxSeconds: 0 }
  return { ...unitDropIn({ ...want, service: ['RestartPreventExitStatus='] }, from, daemonReload), stays: true }
}
