/**
 * A site of three parts: a database and an application on pve2, and HAProxy on pve1. A running part has its settings in a
 * file below /var, so what works is read from the hosts, and not from quorate.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { HostConfigBundle } from '../../../scripts/lib/bundle/rendering.ts'
import { writeSimulatedPackageDatabase } from '../../../scripts/lib/simulator/install-debian.ts'
import type { SimulatedLab } from '../../../scripts/lib/simulator/lab.ts'

export interface ModelSite {
  readonly database?: { readonly password: string } | undefined
  /** `option` is an argument of its command in onChange. With "wrong", the command ends with 0 but starts nothing. */
  readonly app?: { readonly port: number; readonly password: string; readonly option: string } | undefined
  readonly backendPort?: number | undefined
}

export const workingSite = {
  database: { password: 'a' },
  app: { port: 3000, password: 'a', option: 'quiet' },
  backendPort: 3000,
} as const satisfies ModelSite

export const mistypedPort = 300
const ports = [3000, 3001, mistypedPort]
const appAddress = '192.0.2.12'
/** The test double of HAProxy takes a server for up, unless this file on its host has a line for it. */
const serversPath = 'run/sim/servers'
const formatClosedPort = (port: number | string) => `${appAddress}:${port} DOWN L4CON`

const shell = (...lines: readonly string[]) => ['sh', '-c', ['cd "$QUORATE_ROOT"', ...lines].join('; ')]
const probe = (title: string, ...lines: readonly string[]) => [{ title, run: shell(...lines), withinSeconds: 0 }]

const listClosedPorts = [
  `for port in ${ports.join(' ')}; do grep -qs "^$port " var/app || echo "${formatClosedPort('$port')}"; done >var/servers`,
  `mv var/servers ../pve1/${serversPath}`,
]

const databaseItem = {
  title: 'A database',
  hosts: ['pve2'],
  layer: 'monitoring',
  files: ['/etc/database.conf'],
  onChange: [{ run: shell('rm -f var/database', '[ ! -e etc/database.conf ] || cp etc/database.conf var/database') }],
  onRemove: [{ run: shell('rm -f var/database') }],
  probe: probe('the database runs', 'test -e var/database'),
}

function describeAppItem(option: string): object {
  const start = ['rm -f var/app', '[ ! -e etc/app.conf ] || [ "$0" = wrong ] || cp etc/app.conf var/app']
  return {
    title: 'An application',
    hosts: ['pve2'],
    layer: 'names',
    files: ['/etc/app.conf'],
    onChange: [{ run: [...shell(...start, 'echo "$0" >var/app-option', ...listClosedPorts), option] }],
    onRemove: [{ run: shell('rm -f var/app', ...listClosedPorts) }],
    probe: probe('it can log in', 'read -r _ word <var/app && grep -qx "$word" var/database'),
  }
}

/** For services/custom.yaml. */
export function describeSiteItems({ database, app }: ModelSite = {}): object {
  return { ...(database && { database: databaseItem }), ...(app && { app: describeAppItem(app.option) }) }
}

export function formatSiteFiles({ database, app, backendPort: port }: ModelSite = {}): Record<string, string> {
  const haproxy = {
    hosts: ['pve1'],
    frontends: { web: { listen: [{ network: 'public', port: 80 }], backend: 'site' } },
    backends: { site: { network: 'public', port, servers: { pve2: {} } } },
  }
  return {
    ...(database && { 'files/pve2/etc/database.conf': `${database.password}\n` }),
    ...(app && { 'files/pve2/etc/app.conf': `${app.port} ${app.password}\n` }),
    ...(port !== undefined && { 'services/haproxy.yaml': `${JSON.stringify(haproxy)}\n` }),
  }
}

/** Gives each part what it needs from the others. */
export function correctSite(site: ModelSite): ModelSite {
  const { app, backendPort } = site
  if (app === undefined) return { ...site, backendPort: undefined }
  return {
    ...site,
    database: { password: app.password },
    app: { ...app, option: app.option === 'wrong' ? workingSite.app.option : app.option },
    backendPort: backendPort && app.port,
  }
}

/** The settings with which each part runs. `lastOption` is that of the last command in the application's onChange. */
export function readRunningSite(hosts: SimulatedLab) {
  const read = (node: string, name: string) => {
    const path = join(hosts.folder(node), name)
    return existsSync(path) ? readFileSync(path, 'utf8').trim() : undefined
  }
  const [appPort, appPassword] = read('pve2', 'var/app')?.split(' ') ?? []
  const backendPort = /^\s*server \S+ \S+:(\d+)/m.exec(read('pve1', 'run/sim/loaded/haproxy') ?? '')?.[1]
  const [password, lastOption] = [read('pve2', 'var/database'), read('pve2', 'var/app-option')]
  return { appPort, appPassword, password, backendPort, lastOption }
}

export function stopApp(hosts: SimulatedLab): void {
  rmSync(join(hosts.folder('pve2'), 'var/app'), { force: true })
  writeFileSync(join(hosts.folder('pve1'), serversPath), ports.map((port) => `${formatClosedPort(port)}\n`).join(''))
}

export function setDatabaseState(hosts: SimulatedLab, state: 'up' | 'down'): void {
  const root = hosts.folder('pve2')
  if (state === 'down') rmSync(join(root, 'var/database'), { force: true })
  else writeFileSync(join(root, 'var/database'), readFileSync(join(root, 'etc/database.conf')))
}

/** Adds the packages of pve1's bundle to its package sources, and returns those that it lacks. */
export function offerPackages(hosts: SimulatedLab, bundle: HostConfigBundle): readonly string[] {
  const sim = join(hosts.folder('pve1'), 'run/sim')
  const installed = readdirSync(join(sim, 'dpkg'))
  writeSimulatedPackageDatabase(sim, bundle)
  const missing = readdirSync(join(sim, 'dpkg')).filter((name) => !installed.includes(name))
  for (const name of missing) rmSync(join(sim, 'dpkg', name))
  return missing
}
