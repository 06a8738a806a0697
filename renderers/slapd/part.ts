/** The files of a server, and how it is asked whether it is well. */
import { hostPlace, servicePlace, type Effect, type File, type Part, type Probe, type Text } from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { unitActive } from '../shared/units/unit-active.ts'
import { unitDropIn } from '../shared/units/unit-drop-in.ts'
import { unitGone } from '../shared/units/unit-gone.ts'
import { certificate, configuration, pidFile } from './conf.ts'
import defaults from './default.njk'
import { port } from './flows.ts'
import frame from './frame.njk'
import type { SlapdSettings } from './settings.ts'
import { listens } from '../shared/network/listens.ts'

const path = '/etc/ldap/slapd.conf'
const framePath = '/etc/ldap/frame.ldif'
const unit = 'slapd.service'
/** As root, whom the server knows by the socket. */
const asRoot = ['-Q', '-Y', 'EXTERNAL', '-H', 'ldapi:///']

export function memberId(host: string): string {
  return `slapd@${host}`
}

export function partOf(host: string, mine: SlapdSettings): Part {
  const restart: Effect = {
    acts: [{ run: ['systemctl', 'daemon-reload'] }, { unit, do: 'enable' }, { unit, do: 'restart' }],
    interrupts: [memberId(host)],
    maxSeconds: 20,
  }
  return {
    id: 'slapd',
    // Lost with the VPN that carries it (layer 4), like all that guests do for others.
    layer: 3,
    reach: 'host',
    files: filesOf(host, mine, restart),
    // What the database holds stays.
    onRemove: { acts: unitGone(unit), interrupts: [memberId(host)], maxSeconds: 10 },
    afterwards: 'nobody can log in through it any more; the people that it knows stay in /var/lib/ldap',
    needs: {
      packages: { slapd: '/usr/sbin/slapd', 'ldap-utils': '/usr/bin/ldapsearch' },
      directories: ['/etc/ldap', '/var/lib/ldap'],
    },
    check: [
      { title: `${path} is there and not empty`, run: ['test', '-s', path], exit: [0], withinSeconds: 0 },
      // The same reader of the same file as slaptest, which fails before the first start: it tries the PID file, whose folder is made by then only.
      { title: `slapd accepts ${path}`, run: ['slapdn', '-f', path, mine.base], exit: [0], withinSeconds: 0 },
    ],
    probe: [unitActive(unit, 10), serves(mine), ...mine.addresses.map(listensAt)],
  }
}

function filesOf(host: string, mine: SlapdSettings, onChange: Effect): readonly File[] {
  const { base, network, addresses, main } = mine
  const from = [servicePlace('slapd'), hostPlace({ name: host, kind: mine.kind }, 'addresses', network)]
  const file = (at: string, text: Text): File => {
    return { path: at, mode: '0644', owner: 'root:root', store: 'disk', text, from, onChange }
  }
  const secret = { mode: '0640', owner: 'root:openldap' } as const
  const hole = { secret: 'slapd.certificate', kind: 'certificate-and-key', half: 'whole' } as const
  const urls = [...addresses.map((ip) => `ldaps://${socket(ip)}/`), 'ldapi:///']
  const names = base.split(',').map((part) => part.slice('dc='.length))
  // slapd 2.5 says that it has started before it listens (measured on a busy machine: 2 of 150 times).
  const listening = `until /usr/bin/ldapwhoami ${asRoot.join(' ')}; do sleep 0.2; done`
  const framed = `${listening}; exec /usr/bin/ldapadd -c ${asRoot.join(' ')} -f ${framePath}`
  const waiting = {
    unit,
    after: ['networking.service'],
    interfaces: mine.interface === null ? [] : [mine.interface],
    startPost: host === main ? `-/usr/bin/timeout 10 /bin/sh -c '${framed}'` : null,
    stopPost: null,
    // Debian starts it by a script of System V: systemd does not know by itself which process to look after.
    service: [`PIDFile=${pidFile}`],
  }
  return [
    { ...file(path, configuration(host, mine)), ...secret },
    { ...file(certificate, [hole, '\n']), ...secret },
    ...(host === main
      ? [file(framePath, template(frame, { base, name: names[0] ?? '', domain: names.join('.') }))]
      : []),
    file('/etc/default/slapd', template(defaults, { path, pidFile, urls })),
    unitDropIn(waiting, from, onChange),
  ]
}

/** It has opened the database, whatever is in it. Where it cannot speak TLS it does not start. */
export function serves({ base }: SlapdSettings): Probe {
  return {
    title: `slapd serves ${base}`,
    // Without a base of anybody's settings: what the server says of itself.
    run: ['env', 'LDAPNOINIT=1', 'ldapsearch', '-LLL', ...asRoot, '-s', 'base', 'namingContexts'],
    exit: [0],
    stdout: `^namingContexts: ${base}$`,
    withinSeconds: 10,
  }
}

/** A copy knows nobody before it has found the first server once, and goes on without it from then on. */
export function knowsPeople(host: string, { base, main }: SlapdSettings): Probe {
  return {
    title: `slapd@${host} knows ${base}`,
    run: ['ldapsearch', '-LLL', ...asRoot, '-b', base, '-s', 'base', '1.1'],
    exit: [0],
    stdout: `^dn: ${base}$`,
    withinSeconds: 20,
    ...(host === main ? {} : { peers: [main] }),
  }
}

function listensAt(ip: string): Probe {
  return listens(`slapd listens at ${ip}`, socket(ip))
}

/** "10.0.1.54:636", "[fd00:1::54]:636" */
function socket(ip: string): string {
  return `${ip.includes(':') ? `[${ip}]` : ip}:${port}`
}
