/** Registers the commands for trying and setting up quorate, and for creating or upgrading a lab's repository. */
import { Argument, type Command } from 'commander'
import { withLabOption, type RegisterCliCommand } from './add-command.ts'

export function registerGettingStartedCliCommands(add: RegisterCliCommand): void {
  const loadDemo = async () => (await import('../../commands/demo.ts')).runDemoCommand
  add('demo', 'try quorate on simulated hosts', 'demo', loadDemo)
    .option('--folder <dir>', 'output folder for the comment, the site and the other results (default: quorate-demo)')
    .option(
      '--lab <dir>',
      'simulate the first deployment of your own lab, and a change to it (default: an example lab)',
    )
    .option('--verbose', 'also show the diffs, the plan and every phase of every step', false)

  addInit(add)
  const loadUpgrade = async () => (await import('../../commands/upgrade.ts')).runUpgradeCommand
  withLabOption(add)('upgrade', 'adapt the workflows and lab format to the installed quorate', 'upgrade', loadUpgrade)

  const loadBench = async () => (await import('../../commands/bench.ts')).runBenchCommand
  add('bench', "measure quorate's performance against plain ssh and sftp", 'bench --hosts 3', loadBench)
    .option('--hosts <number>', 'number of OpenSSH servers to start on loopback', '3')
    .option('--runs <number>', 'minimum number of runs per measurement; the median is reported', '5')
    .option('--delay <ms>', 'latency added to each message to simulate distant hosts', '80')
    .option('--rollouts', "measure only the example lab's rollouts, compared with Ansible", false)
}

function addInit(add: RegisterCliCommand): void {
  const example = 'init my-lab --node pve1=198.51.100.11/24 --node pve2=203.0.113.12/24 --node pve3=192.0.2.13/24'
  const load = async () => (await import('../../commands/init.ts')).runInitCommand
  add('init', 'create the repository of a new lab, or of an existing cluster', example, load)
    .argument('<dir>', 'a new or empty folder')
    .option(
      '--node <name=address...>',
      'a node with its address and prefix length, such as pve1=198.51.100.11/24. Append any further addresses and the gateway, separated by commas. The gateway defaults to the first address of the subnet. Without --node or --server, init asks for all settings',
      [],
    )
    .option(
      '--server <address...>',
      'log in to each server, given as [USER@]ADDRESS[:PORT][=FINGERPRINT], and read its host name, NIC, addresses, gateway, memory and storage. Replaces --node, --platform and --port',
    )
    .option(
      '--import',
      'import the cluster, networks, guests and services of servers that are already in use, without changing them. --server must name every node',
      false,
    )
    .option('--identity <file>', 'SSH private key for --server (default: the keys that ssh uses)')
    .option('--known-hosts <file>', 'verified SSH host keys for --server (default: ~/.ssh/known_hosts)')
    .option(
      '--shape <shape>',
      'lan: guests join the LAN of the nodes, without VPNs. rented: guests get a private network, carried by a VPN. The default is lan if the nodes share a private subnet. If you list several nodes with --node and no --witness, the default is always rented',
    )
    .option('--name <name>', "the lab's name (default: the folder's name)")
    .option('--domain <domain>', "the lab's DNS domain (default: NAME.internal)")
    .option('--platform <platform>', "the nodes' operating system: proxmox or debian (default: proxmox)")
    .option('--repository <name>', 'Proxmox VE package repository: no-subscription or enterprise (default: unchanged)')
    .option(
      '--storage <id>',
      'the storage for guests: local-lvm, local-zfs, local-btrfs, or another as ID:TYPE (default: local-lvm)',
    )
    .option('--port <interface>', "the nodes' network interface (default: eno1)")
    .option(
      '--vpn <subnet>',
      'subnet for a new VPN between the nodes, or "none" (default: a free subnet for two or more rented nodes)',
    )
    .option(
      '--carrier <service>',
      'VPN software: tinc or wireguard; the guest network always uses tinc (default: tinc)',
    )
    .option(
      '--guests <subnet>',
      'subnet for a guest network that the nodes share and route, or "none" (default: a free subnet for rented nodes, unless --vpn is none)',
    )
    .option('--ci <system>', 'github, or none to write no workflows (default: github)')
    .option('--recipients <keys>', 'comma-separated age public keys of the people who may read the secrets')
    .option(
      '--witness <address>',
      '[USER@]ADDRESS of an external quorum device, or "none". It breaks ties between an even number of nodes. Without one, a two-node lab is not clustered (default: none)',
    )
}

/** Takes `program` because completion has to list all other commands. */
export function registerShellCompletionCommand(add: RegisterCliCommand, program: Command): void {
  const load = async () => (await import('../../commands/completion.ts')).runCompletionCommand.bind(null, program)
  const shell = new Argument('<shell>', 'your shell').choices(['bash', 'zsh', 'fish'])
  add('completion', 'print a shell completion script', 'completion bash >~/.quorate.bash', load).addArgument(shell)
}
