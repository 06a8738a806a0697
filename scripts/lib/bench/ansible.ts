/**
 * Benchmarks Ansible on the same files and units, used as its documentation recommends: a playbook with a copy task and
 * a handler, over SSH with pipelining.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pickRepresentativeBenchmarkHosts, type HostFileWritesAndUnitActions } from './workloads.ts'
import { benchmarkSshClientArgs, type BenchmarkHostSshEndpoint, type BenchmarkSshKeyFiles } from './ssh-baseline.ts'
import { fakeSystemctlPath } from './openssh-servers.ts'
import { runExternalProgramForBenchmark } from './run-program.ts'
import { startBenchEnvironment } from './environment.ts'

/** Returns a version such as "2.14.18", or null if Ansible is not installed. */
export async function ansibleVersion(): Promise<string | null> {
  const output = await runExternalProgramForBenchmark('ansible-playbook', ['--version'], { env: utf8Locale }).catch(
    () => '',
  )
  return /\[core ([^\]]+)\]/.exec(output)?.[1] ?? null
}

/** Ansible refuses to start without a UTF-8 locale. */
const utf8Locale = { LC_ALL: 'C.UTF-8' }

/**
 * Returns the seconds that Ansible needs to apply all workloads one host at a time (`serial: 1`), as a cluster
 * requires. Hosts with similar workloads are represented by one real OpenSSH server on loopback. `onUnitCalls` receives
 * the systemctl calls of each host.
 */
export async function measureAnsibleRolloutSeconds(
  workloads: readonly HostFileWritesAndUnitActions[],
  onUnitCalls: (host: string, calls: readonly string[]) => void = () => {},
): Promise<number> {
  const samples = pickRepresentativeBenchmarkHosts(workloads)
  const stage = await startBenchEnvironment(samples.length, 0)
  try {
    const endpoints = stage.endpoints('straight')
    const jobs = samples.map(({ workload }, index) => ({
      workload,
      endpoint: endpoints[index] as BenchmarkHostSshEndpoint,
    }))
    const { start, hosts } = await runPlaybook(jobs, stage.keys, join(stage.folder, 'ansible'))
    for (const { workload, endpoint } of jobs) onUnitCalls(workload.host, stage.systemctlCalls(endpoint.host))
    return start + hosts.reduce((sum, seconds, index) => sum + seconds * (samples[index]?.weight ?? 1), 0)
  } finally {
    await stage.close()
  }
}

interface AnsibleJob {
  readonly workload: HostFileWritesAndUnitActions
  readonly endpoint: BenchmarkHostSshEndpoint
}

/**
 * Runs the playbook once, writing only inside `folder`. Returns the startup time before the first host and the time per
 * host, in seconds.
 */
async function runPlaybook(
  jobs: readonly AnsibleJob[],
  keys: BenchmarkSshKeyFiles,
  folder: string,
): Promise<{ readonly start: number; readonly hosts: readonly number[] }> {
  for (const { workload, endpoint } of jobs) {
    mkdirSync(join(folder, endpoint.host), { recursive: true })
    for (const { path, mode, text } of workload.files) {
      const file = join(folder, endpoint.host, path)
      mkdirSync(dirname(file), { recursive: true })
      writeFileSync(file, text, { mode: Number.parseInt(mode, 8) })
    }
  }
  const hosts = Object.fromEntries(jobs.map((job) => [job.endpoint.host, hostVariables(job, keys)]))
  writeFileSync(join(folder, 'inventory.json'), JSON.stringify({ all: { hosts } }))
  writeFileSync(join(folder, 'playbook.json'), JSON.stringify([play]))
  const master = ['-o', `ControlPath=${join(folder, '%p')}`]
  const env = {
    ...utf8Locale,
    ANSIBLE_HOME: folder,
    ANSIBLE_LOCAL_TEMP: join(folder, 'local'),
    ANSIBLE_NOCOLOR: 'true',
    ANSIBLE_PIPELINING: 'true',
    // All benchmark hosts share one home directory, so Ansible's default location cannot be used.
    ANSIBLE_REMOTE_TEMP: join(folder, 'remote'),
    ANSIBLE_SSH_ARGS: ['-o', 'ControlMaster=auto', '-o', 'ControlPersist=60s', ...master].join(' '),
    ANSIBLE_STDOUT_CALLBACK: 'default',
  }
  const timestamps = [performance.now()]
  // With `serial: 1`, Ansible prints a PLAY line for every host.
  const onOutput = (text: string) => timestamps.push(...[...text.matchAll(/^PLAY \[/gm)].map(() => performance.now()))
  try {
    await runExternalProgramForBenchmark(
      'ansible-playbook',
      ['-i', join(folder, 'inventory.json'), join(folder, 'playbook.json')],
      {
        env,
        onOutput,
      },
    )
  } finally {
    // Close the master connections that ControlPersist would keep open for a minute.
    const closeConnection = (port: number) =>
      runExternalProgramForBenchmark('ssh', [...master, '-p', `${port}`, '-O', 'exit', '127.0.0.1'])
    await Promise.allSettled(jobs.map(({ endpoint }) => closeConnection(endpoint.port)))
  }
  timestamps.push(performance.now())
  const [start = 0, ...hostSeconds] = timestamps
    .slice(1)
    .map((timestamp, index) => (timestamp - (timestamps[index] ?? timestamp)) / 1000)
  if (hostSeconds.length !== jobs.length)
    throw new Error(`Ansible reported ${hostSeconds.length} hosts instead of ${jobs.length}`)
  return { start, hosts: hostSeconds }
}

function hostVariables({ workload, endpoint }: AnsibleJob, keys: BenchmarkSshKeyFiles) {
  return {
    ansible_host: '127.0.0.1',
    ansible_port: endpoint.port,
    ansible_python_interpreter: '/usr/bin/python3',
    ansible_ssh_common_args: benchmarkSshClientArgs(endpoint, keys).join(' '),
    root: endpoint.root,
    // systemctl is called by its full path, because this machine may have real units with the same names.
    commands: workload.units.map(({ action, unit }) => [fakeSystemctlPath(endpoint.root), action, unit]),
  }
}

const play = {
  hosts: 'all',
  gather_facts: false,
  serial: 1,
  tasks: [
    {
      name: 'files',
      'ansible.builtin.copy': { src: '{{ inventory_hostname }}/', dest: '{{ root }}/', mode: 'preserve' },
      // Every file is new, but Ansible 2.14 reports no change for a tree that has only one file.
      changed_when: true,
      notify: 'units',
    },
  ],
  handlers: [
    {
      name: 'units',
      'ansible.builtin.command': { argv: '{{ item }}' },
      loop: '{{ commands }}',
    },
  ],
}
