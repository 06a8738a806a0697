/**
 * Times Ansible on the files and commands of a rollout. It is tuned for speed: it gathers no facts, uses pipelining,
 * and reuses its connections, also those to the jump hosts.
 */
import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { writeWithFolders } from '../simulator/host-folder.ts'
import type { HostFileTexts, HostWorkload } from './workloads.ts'
import { readServerPublicKey, type SandboxedSshServers } from './openssh-servers.ts'
import { runBenchProgram } from './programs.ts'
import { measureSeconds } from './timing.ts'

/** Returns a version such as "2.14.18", or null if Ansible is not installed. */
export async function ansibleVersion(): Promise<string | null> {
  const output = await runBenchProgram('ansible-playbook', ['--version'], { env: utf8Locale }).catch(() => '')
  return /\[core ([^\]]+)\]/.exec(output)?.[1] ?? null
}

/** Ansible refuses to start without a UTF-8 locale. */
const utf8Locale = { LC_ALL: 'C.UTF-8' }

/** "serial" is one host at a time (`serial: 1`), and "forks" is Ansible's default of five. */
export type AnsibleConcurrency = 'serial' | 'forks'

export interface AnsibleRollout {
  readonly workloads: readonly HostWorkload[]
  /** The new content of the workloads' files. */
  readonly texts: HostFileTexts
  /** The jump host of each host, or null if it is reached directly. */
  readonly jumpHosts: ReadonlyMap<string, string | null>
  readonly servers: SandboxedSshServers
  /** Has one root directory per host. */
  readonly hostsFolder: string
}

/** Runs the playbook once. Ansible's own files are in `folder`, which is removed afterwards. */
export async function timeAnsibleRollout(
  rollout: AnsibleRollout,
  concurrency: AnsibleConcurrency,
  folder: string,
): Promise<number> {
  const write = (name: string, text: string) => {
    writeWithFolders(join(folder, name), text)
    return join(folder, name)
  }
  for (const [name, text] of rollout.texts) write(join('files', name), text)
  const hosts = rollout.workloads.map((workload) => [workload.host, hostVariables(workload, rollout, folder)] as const)
  const inventory = write('inventory.json', JSON.stringify({ all: { hosts: Object.fromEntries(hosts) } }))
  const playbook = write('playbook.json', JSON.stringify(listPlays(rollout.workloads, concurrency)))
  const knownHosts = write('known_hosts', formatKnownHosts(rollout))
  const sshConfig = write('ssh_config', formatSshConfig(rollout, knownHosts, folder))
  const env = {
    ...utf8Locale,
    // Replaces the user's own settings.
    ANSIBLE_CONFIG: write('ansible.cfg', ''),
    ANSIBLE_FORKS: '5',
    ANSIBLE_HOME: folder,
    ANSIBLE_LOCAL_TEMP: join(folder, 'local'),
    ANSIBLE_NOCOLOR: 'true',
    ANSIBLE_PIPELINING: 'true',
    ANSIBLE_REMOTE_TEMP: join(folder, 'remote'),
    ANSIBLE_SSH_ARGS: `-F ${sshConfig}`,
    ANSIBLE_STDOUT_CALLBACK: 'minimal',
  }
  try {
    return await measureSeconds(() => runBenchProgram('ansible-playbook', ['-i', inventory, playbook], { env }))
  } finally {
    // Close the master connections that ControlPersist would keep open.
    const close = (host: string) => runBenchProgram('ssh', ['-F', sshConfig, '-O', 'exit', host])
    await Promise.allSettled([...rollout.jumpHosts.keys()].map(close))
    rmSync(folder, { recursive: true, force: true })
  }
}

function hostVariables({ host, creation, files, commands }: HostWorkload, rollout: AnsibleRollout, folder: string) {
  const root = join(rollout.hostsFolder, host)
  const keys = join(root, 'root/.ssh/authorized_keys')
  return {
    ansible_python_interpreter: '/usr/bin/python3',
    creation: creation.map((command) => command.map((word) => (word === '{keys}' ? keys : word))),
    // With a folder as `dest`, the copy module creates it if necessary.
    files: files.map(({ path, mode }) => ({
      src: join(folder, 'files', host, path),
      dest: `${join(root, dirname(path))}/`,
      mode,
    })),
    commands: mergeUnitActions(commands),
  }
}

/**
 * Joins a reload of systemd and the actions on one unit into one command, because Ansible's systemd module needs only one
 * call for them.
 */
export function mergeUnitActions(commands: HostWorkload['commands']): HostWorkload['commands'] {
  const calls: (readonly string[])[][] = []
  for (const command of commands) {
    const call = calls.at(-1)
    const [program, , unit = command[2]] = call?.at(-1) ?? []
    if (program === 'systemctl' && command[0] === 'systemctl' && unit === command[2]) call?.push(command)
    else calls.push([command])
  }
  return calls.flatMap((call) =>
    call.length === 1 ? call : [['sh', '-c', call.map((command) => command.join(' ')).join(' && ')]],
  )
}

/** Commands find the test doubles through the PATH that the servers set, as quorate's do. */
function listPlays(workloads: readonly HostWorkload[], concurrency: AnsibleConcurrency) {
  const play = (hosts: readonly HostWorkload[], tasks: readonly object[]) => ({
    hosts: hosts.map(({ host }) => host),
    gather_facts: false,
    ...(concurrency === 'serial' && { serial: 1 }),
    tasks,
  })
  const run = (list: string) => ({ 'ansible.builtin.command': { argv: '{{ item }}' }, loop: `{{ ${list} }}` })
  const copy = { src: '{{ item.src }}', dest: '{{ item.dest }}', mode: '{{ item.mode }}' }
  const nodes = workloads.filter(({ creation }) => creation.length > 0)
  const deploy = play(workloads, [{ 'ansible.builtin.copy': copy, loop: '{{ files }}' }, run('commands')])
  return nodes.length === 0 ? [deploy] : [play(nodes, [run('creation')]), deploy]
}

function formatKnownHosts({ jumpHosts, servers }: AnsibleRollout): string {
  return [...jumpHosts.keys()].map((host) => `${host} ${readServerPublicKey(servers, host)}`).join('')
}

function formatSshConfig({ jumpHosts, servers }: AnsibleRollout, knownHosts: string, folder: string): string {
  const hosts = [...jumpHosts].flatMap(([host, jumpHost]) => [
    `Host ${host}`,
    `Port ${servers.port(host)}`,
    `HostKeyAlias ${host}`,
    `ProxyJump ${jumpHost ?? 'none'}`,
  ])
  return [
    ...hosts,
    'Host *',
    'HostName 127.0.0.1',
    `IdentityFile ${servers.identity}`,
    'IdentitiesOnly yes',
    `UserKnownHostsFile ${knownHosts}`,
    'GlobalKnownHostsFile /dev/null',
    'StrictHostKeyChecking yes',
    'BatchMode yes',
    'ControlMaster auto',
    'ControlPersist 60s',
    `ControlPath ${join(folder, '%p')}`,
    '',
  ].join('\n')
}
