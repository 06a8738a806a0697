/** A repository and simulated nodes with backed-up guests, which tests lose and bring back. */
import { execFileSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as assert from 'uvu/assert'
import { renderers } from '../../../renderers/index.ts'
import type { HostTransport } from '../../../scripts/cli/host-transport.ts'
import type { TerminalOutput } from '../../../scripts/cli/terminal.ts'
import { runDeployCommand } from '../../../scripts/commands/deploy.ts'
import type { DeployOutcome } from '../../../scripts/lib/engine/outcome.ts'
import type { RecoveryOutcome } from '../../../scripts/lib/procedures/restore/recovery.ts'
import { createSshConnector } from '../../../scripts/lib/ssh/connector.ts'
import { parseKnownHosts } from '../../../scripts/lib/ssh/known-hosts.ts'
import { runRebuildCommand, type RebuildCommandOptions } from '../../../scripts/commands/rebuild.ts'
import { runRestoreCommand, type RestoreCommandOptions } from '../../../scripts/commands/restore.ts'
import { createTemporaryRepository } from '../../bundle/temporary-repository.ts'
import { assertContract } from '../../contracts/contract.ts'
import { useAndClose } from '../../tools/closing.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { startTestBench } from '../../deployment/bench.ts'
import { plainDeployOptions } from '../../deployment/labs/git-lab.ts'
import { guestLabFiles, renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { removeHostFolders } from '../../deployment/remove-hosts.ts'
import { watchRecovery } from '../reports/recovery.ts'
import type { DeployCommandOptions } from '../../../scripts/cli/deploy-lab.ts'

export const proxmoxFile = (more: object = {}) =>
  JSON.stringify({
    version: 9,
    watch: false,
    storage: {
      safe: { dir: '/mnt/safe', shared: true, mountpoint: true, content: ['backup'] },
      fast: { dir: '/mnt/fast', content: ['images', 'rootdir'] },
    },
    backups: { storage: 'safe' },
    pools: { apps: { guests: ['app'] } },
    ...more,
  })
const guestFile = (vmid: number, keys: object) =>
  JSON.stringify({ vmid, backup: 'daily', addresses: { public: `192.0.2.${vmid}` }, ...keys })
export const wikiFile = (more: object = {}) =>
  guestFile(110, {
    type: 'lxc',
    node: 'pve1',
    tags: ['app'],
    memory: '1GiB',
    create: { mounts: { '/srv': { disk: '2GiB' } } },
    ...more,
  })
/** It sorts before wiki, but needs it. */
export const shopFile = (more: object = {}) =>
  guestFile(120, {
    type: 'vm',
    node: 'pve2',
    os: 'other',
    after: ['wiki'],
    create: { image: 'local:import/a.qcow2' },
    ...more,
  })

const files = {
  ...guestLabFiles,
  'services/hosts.yaml': 'network: public\nhosts: [app]\n',
  'services/proxmox.yaml': proxmoxFile(),
  'guests/wiki.yaml': wikiFile(),
  'guests/shop.yaml': shopFile(),
}

export const wikiConfig = 'etc/pve/nodes/pve1/lxc/110.conf'

type Folders = { readonly hosts: string; readonly repository: string }
export type RecoveryBench = Awaited<ReturnType<typeof startBench>>

let template: Promise<Folders> | undefined

async function deployAndBackUp(): Promise<Folders> {
  const bench = await startBench({})
  process.once('exit', () => Object.values(bench.folders).forEach((folder) => removeHostFolders(folder)))
  try {
    await bench.commit(files)
    assert.is((await bench.deploy()).failure, null)
    bench.sh('pve1', 'vzdump 110 --storage safe')
    bench.sh('pve2', 'vzdump 120 --storage safe')
  } finally {
    await bench.hosts.close()
  }
  return bench.folders
}

/** The lab is deployed, and each guest has one backup. */
export async function withBackedUpLab(use: (bench: RecoveryBench) => Promise<void>): Promise<void> {
  await useAndClose(startBench(await (template ??= deployAndBackUp())), use)
}

/** Only the repository and the backups have survived. The restored wiki has a high fencing number. */
export async function withNewNodes(use: (bench: RecoveryBench) => Promise<void>): Promise<void> {
  const { hosts, repository } = await (template ??= deployAndBackUp())
  await useAndClose(startBench({ repository }), (bench) => {
    for (const path of [
      'pve1/run/backups',
      'pve2/run/backups',
      'wiki/var/lib/quorate',
      'wiki/etc/hosts',
      'wiki/etc/.pve-ignore.hosts',
    ])
      cpSync(join(hosts, path), join(bench.folders.hosts, path), { recursive: true })
    bench.write('wiki', 'var/lib/quorate/fence', '70 old\n')
    return use(bench)
  })
}

/** New nodes for another lab, which is committed but not deployed. */
export async function startBenchForLab(labFiles: Readonly<Record<string, string | null>>): Promise<RecoveryBench> {
  const bench = await startBench({}, labFiles)
  await bench.commit(labFiles)
  return bench
}

async function startBench(copyFrom: Partial<Folders>, labFiles: Readonly<Record<string, string | null>> = files) {
  const repository = await createTemporaryRepository()
  if (copyFrom.repository !== undefined) execFileSync('cp', ['-a', `${copyFrom.repository}/.`, repository.folder])
  const rendering = renderGuestLab(labFiles)
  const guests = Object.keys(rendering.guests ?? {})
  const options = {
    proxmox: 'clustered',
    uncreatedGuests: guests,
    ...(copyFrom.hosts !== undefined && { copyFrom: copyFrom.hosts }),
  } as const
  const bench = await startTestBench(rendering, 50, renderers, options)
  const hosts = bench.lab
  const lab = join(repository.folder, 'lab')
  const path = (host: string, name: string) => join(hosts.folder(host), name)
  const read = (host: string, name: string) =>
    existsSync(path(host, name)) ? readFileSync(path(host, name), 'utf8') : ''
  const write = (host: string, name: string, text: string) => {
    mkdirSync(dirname(path(host, name)), { recursive: true })
    writeFileSync(path(host, name), text)
  }
  for (const guest of guests.filter((name) => rendering.hosts[name]?.os !== 'other'))
    write(guest, 'root/.ssh/authorized_keys', read('pve1', 'etc/pve/priv/authorized_keys'))
  const access = { knownHosts: parseKnownHosts(hosts.knownHosts), identity: { privateKey: hosts.privateKey } }
  const transport: HostTransport = {
    clock: hosts.clock,
    connect: (routes) => Promise.resolve(createSshConnector({ ...access, routes, dial: hosts.dial })),
  }
  const run = async <Options, Document>(
    command: (options: Options, terminal: TerminalOutput, via: HostTransport) => Promise<number>,
    given: Partial<Options>,
  ) => {
    const { printed, terminal } = recordingTerminal()
    const exit = await command({ lab, apply: true, json: true, ...given } as Options, terminal, transport)
    return { exit, document: JSON.parse(printed.out) as Document, printed: printed.note }
  }
  const recover = async <Options>(...[command, given]: Parameters<typeof run<Options, never>>) => {
    const compareWithHosts = watchRecovery(dirname(hosts.folder('pve1')))
    const { document, printed } = await run<Options, RecoveryOutcome & { exit: number }>(command, {
      beside: [],
      acceptIncomplete: [],
      acceptOutage: [],
      ...given,
    })
    assertContract('recovery', document)
    compareWithHosts(document, { apply: true, ...given })
    const results = document.guests.map(({ guest, outcome, failure }) => `${guest} ${failure?.code ?? outcome}`)
    return { ...document, results, printed: printed + JSON.stringify(document.guests) }
  }
  const deploy = async (flags: Partial<DeployCommandOptions> = {}) => {
    const { document, printed } = await run<DeployCommandOptions, DeployOutcome>(runDeployCommand, {
      ...plainDeployOptions,
      lab,
      apply: true,
      json: true,
      ...flags,
    })
    return { ...document, printed }
  }
  const sh = (node: string, script: string) => {
    const root = hosts.folder(node)
    const env = { PATH: `${join(root, '../.lab/bin')}:/usr/bin:/bin`, QUORATE_ROOT: root }
    return execFileSync('/bin/sh', ['-ec', script], { env, cwd: root, encoding: 'utf8' })
  }
  const list = (node: string, folder: string) => (existsSync(path(node, folder)) ? readdirSync(path(node, folder)) : [])
  await hosts.clock.sleep(15_000)
  return {
    hosts,
    transport,
    folders: { hosts: dirname(hosts.folder('pve1')), repository: repository.folder },
    read,
    write,
    sh,
    list,
    run,
    deploy,
    readVolumes: (node = 'pve1') =>
      list(node, 'run/volumes')
        .map((name) => read(node, `run/volumes/${name}`))
        .toSorted(),
    listJobVmids: () => /vmid (.*)/.exec(read('pve1', 'etc/pve/jobs.cfg'))?.[1],
    /** As "pct destroy" does, this also takes the container out of its pool. */
    async loseWiki() {
      sh('pve1', 'pct stop 110; pct destroy 110')
      write('pve1', 'etc/pve/user.cfg', read('pve1', 'etc/pve/user.cfg').replace(':110:', '::'))
      while (hosts.node('wiki').reachable()) await hosts.clock.sleep(2000)
    },
    restore: (flags: Partial<RestoreCommandOptions> = {}) =>
      recover(runRestoreCommand, { positionals: ['wiki'], ...flags }),
    rebuild: (flags: Partial<RebuildCommandOptions> = {}) =>
      recover(runRebuildCommand, { offForGood: true, createEmpty: [], ...flags }),
    async assertIdle() {
      const { printed, failure } = await deploy()
      assert.match(printed, 'nothing to do, so nothing was written', printed + JSON.stringify(failure))
    },
    async commit(changed: Readonly<Record<string, string | null>>) {
      for (const [name, text] of Object.entries(changed)) if (text === null) rmSync(join(lab, name), { force: true })
      const written = Object.entries(changed).flatMap(([name, text]) =>
        text === null ? [] : [[`lab/${name}`, text] as const],
      )
      await repository.commit({ '.gitignore': 'node_modules/\n', ...Object.fromEntries(written) })
    },
    async close() {
      await bench.close()
      await repository.remove()
    },
  }
}

export function assertRecovered(
  { exit, results, printed }: Awaited<ReturnType<RecoveryBench['restore']>>,
  expected: readonly string[],
): void {
  assert.equal([exit, results], [0, expected], printed.slice(-2500))
}
