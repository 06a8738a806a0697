/** Gives simulated nodes a Ceph cluster, and breaks it. The test double is scripts/lib/simulator/bin/ceph. */
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'

interface SimulatedCephLayout {
  readonly monitors: readonly string[]
  /** The nodes with OSDs. IDs are assigned in this order, so the first node has osd.0 and osd.1. */
  readonly osds: readonly string[]
  /** Default: 2. */
  readonly osdsPerNode?: number
  /** Default: the monitors. */
  readonly managers?: readonly string[]
  readonly metadataServers?: readonly string[]
  /** Nodes that have the configuration but no daemon. */
  readonly clients?: readonly string[]
  /** Default: one pool "vms". Every pool has size 3 and min_size 2. */
  readonly pools?: readonly string[]
  /** The public network in ceph.conf, and each node's address in it. */
  readonly subnet?: string
  readonly addresses?: Readonly<Record<string, string>>
  /** Default: /etc/pve/ceph.conf with a link to it, if the node has /etc/pve. */
  readonly onlyEtcCeph?: boolean
}

const initialVersion = '19.2.3'

function write(path: string, text = ''): void {
  fs.mkdirSync(dirname(path), { recursive: true })
  fs.writeFileSync(path, text)
}

/** `folder` returns a host's root folder, like `SimulatedLab.folder`. Daemons are named like "osd.3" and "mon.pve1". */
export function installSimulatedCeph(folder: (host: string) => string, layout: SimulatedCephLayout) {
  const { monitors, osds, osdsPerNode = 2, managers = monitors, metadataServers = [], pools = ['vms'] } = layout
  const named = (type: string, hosts: readonly string[]) => hosts.map((host) => ({ type, id: host, host }))
  const daemons = [
    ...named('mon', monitors),
    ...named('mgr', managers),
    ...osds
      .flatMap((host) => Array.from({ length: osdsPerNode }, () => host))
      .map((host, id) => ({ type: 'osd', id: String(id), host })),
    ...named('mds', metadataServers),
  ]
  const hosts = [...new Set([...daemons.map(({ host }) => host), ...(layout.clients ?? [])])]
  const address = (host: string) => layout.addresses?.[host] ?? `10.99.0.${hosts.indexOf(host) + 1}`
  const state = (name: string) => join(dirname(folder(hosts[0]!)), '.lab/ceph', name)
  const toggle = (name: string, isSet: boolean) =>
    isSet ? write(state(name)) : fs.rmSync(state(name), { force: true })

  write(state('daemons'), daemons.map(({ type, id, host }) => `${type} ${id} ${host} ${address(host)}\n`).join(''))
  write(state('pools'), pools.map((name) => `${name} 3 2\n`).join(''))
  for (const name of ['checks', 'keys', 'calls']) write(state(name))
  fs.mkdirSync(state('noout'))
  for (const host of hosts) {
    const conf = `[global]\n\tpublic_network = ${layout.subnet ?? '10.99.0.0/24'}\n`
    write(join(folder(host), 'run/sim/ceph-version'), `${initialVersion}\n`)
    fs.mkdirSync(join(folder(host), 'etc/ceph'), { recursive: true })
    const isProxmox = layout.onlyEtcCeph !== true && fs.existsSync(join(folder(host), 'etc/pve'))
    write(join(folder(host), isProxmox ? 'etc/pve/ceph.conf' : 'etc/ceph/ceph.conf'), conf)
    if (isProxmox) fs.symlinkSync('../pve/ceph.conf', join(folder(host), 'etc/ceph/ceph.conf'))
  }
  daemons.forEach(({ type, id, host }, index) => {
    const path = (name: string) => join(folder(host), name)
    const [unit, template] = [`ceph-${type}@${id}.service`, `/lib/systemd/system/ceph-${type}@.service`]
    write(path(`var/lib/ceph/${type}/ceph-${id}/keyring`))
    write(path(template), '[Unit]\n')
    fs.mkdirSync(path('etc/systemd/system/multi-user.target.wants'), { recursive: true })
    fs.symlinkSync(template, path(`etc/systemd/system/multi-user.target.wants/${unit}`))
    write(path(`run/sim/units/${unit}`), `ActiveState=active\nSubState=running\nExecMainPID=${9_000_000 + index}\n`)
    write(path(`run/sim/loaded/ceph-${type}.${id}`), `${initialVersion}\n`)
  })

  return {
    /** The daemon stays down, even after a restart, until it is repaired. */
    breakDaemon: (name: string) => toggle(`broken/${name}`, true),
    repairDaemon: (name: string) => toggle(`broken/${name}`, false),
    markOut: (osd: string) => toggle(`out/${osd}`, true),
    addCheck: (name: string, { severity = 'HEALTH_WARN', muted = false, message = 'simulated' } = {}) =>
      fs.appendFileSync(state('checks'), `${name} ${severity} ${muted} ${message}\n`),
    clearChecks: () => write(state('checks')),
    addConfigKey: (key: string) => fs.appendFileSync(state('keys'), `${key}\n`),
    /** Commands that start with `prefix` time out: at once, or with `really` only when their time limit ends them. */
    hang: (prefix = '', { really = false } = {}) => write(state('hang'), `${really ? 'really' : 'fast'} ${prefix}\n`),
    stopHanging: () => toggle('hang', false),
    /** Data stays degraded for this long after an OSD starts. */
    setRecoverySeconds: (seconds: number) => write(state('recovery'), `${seconds}\n`),
    /** `name` is "cluster", an OSD or a host bucket. */
    setNoout: (name: string) => toggle(`noout/${name}`, true),
    unsetNoout: (name: string) => toggle(`noout/${name}`, false),
    listNoout: () => fs.readdirSync(state('noout')).toSorted(),
    /** Each command as "HOST WORDS", and each start of a daemon as "HOST start DAEMON". */
    listCalls: () => fs.readFileSync(state('calls'), 'utf8').split('\n').slice(0, -1),
    /** Replaces the node's programs as dpkg does. Running daemons keep their version. */
    installVersion(node: string, version: string) {
      write(join(folder(node), 'run/sim/ceph-version'), `${version}\n`)
      for (const { type, id } of daemons.filter(({ host }) => host === node)) {
        const unit = fs.readFileSync(join(folder(node), `run/sim/units/ceph-${type}@${id}.service`), 'utf8')
        const link = join(folder(node), `proc/${/^ExecMainPID=(\d+)/m.exec(unit)?.[1]}/exe`)
        fs.mkdirSync(dirname(link), { recursive: true })
        fs.rmSync(link, { force: true })
        fs.symlinkSync(`/usr/bin/ceph-${type} (deleted)`, link)
      }
    },
  }
}
