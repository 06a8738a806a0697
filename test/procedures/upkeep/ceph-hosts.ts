/** upkeep's in-memory hosts with Ceph. The `ceph` and `systemctl` test doubles, and upkeep's shell code for Ceph, run in folders. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import type { CommandResult } from '../../../scripts/lib/hosts/probe-failure.ts'
import { detectCephForUpdate } from '../../../scripts/lib/procedures/upkeep/ceph-waits.ts'
import cephDaemons from '../../../scripts/lib/procedures/upkeep/ceph-daemons.sh'
import type { UpkeepRequest } from '../../../scripts/lib/procedures/upkeep/request.ts'
import { simulatedProgramsFolder } from '../../../scripts/lib/simulator/lab.ts'
import { installSimulatedCeph } from '../../deployment/labs/simulated-ceph.ts'
import { askReply, createScriptedHosts } from '../../deployment/scripted-hosts.ts'
import { SimulatedKillError } from '../../deployment/labs/memory-cluster.ts'
import { createFakeUpkeepHosts, upkeepDemoLab } from '../maintenance/cluster-double.ts'

const nodes = ['pve1', 'pve2', 'pve3']
const reportScript = `R=$QUORATE_ROOT; state=$R/var/lib/quorate/upkeep; report() { echo "$1 $2"; }\n${cephDaemons.text}\nreport_ceph`

/** The first member has osd.0 and osd.1. The other nodes are clients. Nodes are updated from pve3 to pve1. */
export function createCephUpkeepHosts(archive: Record<string, string>, members = nodes) {
  const fake = createFakeUpkeepHosts(archive)
  const lab = mkdtempSync(join(tmpdir(), 'quorate-ceph-'))
  const root = (host: string) => join(lab, host)
  const clients = nodes.filter((node) => !members.includes(node))
  const ceph = installSimulatedCeph(root, { monitors: members, osds: members, metadataServers: members, clients })
  for (const node of nodes) {
    mkdirSync(join(root(node), 'proc'))
    writeFileSync(join(root(node), 'run/sim/lab'), `${lab}\n`)
  }
  const listUnits = (host: string) => (members.includes(host) ? readdirSync(join(root(host), 'run/sim/units')) : [])
  const daemonsOf = (host: string) => listUnits(host).map((unit) => unit.slice(5, -8).replace('@', '.'))
  const facts = new Map(nodes.map((node) => [node, { ceph: { daemons: daemonsOf(node), subnets: [] } }]))

  /** Answers are reused until something changes, because each costs a process. */
  const answers = new Map<string, CommandResult>()
  const execute = (host: string, [program = '', ...args]: readonly string[]): CommandResult => {
    for (const node of nodes)
      writeFileSync(join(root(node), 'proc/uptime'), `${(fake.clock.now() / 1000).toFixed(2)} 0\n`)
    const env = { PATH: `${simulatedProgramsFolder}:/usr/bin:/bin`, QUORATE_ROOT: root(host) }
    const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' })
    return { exit: status ?? 1, stdout, stderr }
  }
  const ask = (host: string, argv: readonly string[]) => {
    if ([...answers.values()].some(({ stdout }) => stdout.includes('PG_DEGRADED') && !stdout.includes('OSD_DOWN')))
      answers.clear()
    const key = `${host} ${argv.join(' ')}`
    if (!answers.has(key) || answers.get(key)?.exit === 16) answers.set(key, execute(host, argv))
    return answers.get(key)!
  }
  const { session } = createScriptedHosts({ ask: ({ host, input }) => askReply(ask(host, input[0]!.slice(1))) }, nodes)

  /** Each reboot and daemon restart, with the noout flags at that moment. */
  const interruptions: string[] = []
  const hooks = { afterInterruption: (_what: string) => {} }
  const interrupt = (host: string, what: string, units: readonly string[]) => {
    interruptions.push(`${what} [${ceph.listNoout().join(' ')}]`)
    const result = execute(host, ['systemctl', 'restart', ...units])
    hooks.afterInterruption(what)
    answers.clear()
    return result
  }
  const commands: HostCommandRunner = {
    async query(host, argv) {
      const result = await fake.commands.query(host, argv)
      if (argv[4] !== 'look' || !nodes.includes(host)) return result
      return { ...result, stdout: `${result.stdout}\n${ask(host, ['sh', '-c', reportScript]).stdout}` }
    },
    async run(host, argv) {
      if ((fake.setup.writesLeft -= 1) < 0) throw new SimulatedKillError()
      const verb = argv[0] === 'sh' ? argv[4] : undefined
      if (argv[0] === 'systemctl' && argv[1] === 'restart')
        return interrupt(host, `${host} ${/ceph-(\w+)/.exec(argv[2]!)?.[1]}`, argv.slice(2))
      if (verb?.endsWith('_noout') === true) {
        answers.clear()
        return execute(host, argv)
      }
      const before = fake.hosts[host]?.has['ceph-osd']
      const result = await fake.commands.query(host, argv)
      if (verb === 'restart') interrupt(host, `${host} reboot`, listUnits(host))
      if (fake.hosts[host]?.has['ceph-osd'] !== before) {
        ceph.installVersion(host, '19.2.4')
        answers.clear()
      }
      return result
    },
  }
  const progress: string[] = []
  const detect = (acceptedChecks: readonly string[] = []) => {
    answers.clear()
    return detectCephForUpdate(session, upkeepDemoLab.rendering, facts, acceptedChecks)
  }
  const run = async (more: Partial<UpkeepRequest> = {}, acceptedChecks: readonly string[] = []) => {
    const detected = await detect(acceptedChecks)
    const reportProgress = (host: string, detail: string) => void progress.push(`${host} ${detail}`)
    return await fake.run({ ...detected, commands, reportProgress, ...more })
  }
  const close = () => Promise.resolve(rmSync(lab, { recursive: true }))
  return { ...fake, ceph, root, run, detect, execute, cephCommands: commands, interruptions, hooks, progress, close }
}
