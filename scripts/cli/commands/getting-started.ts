import { type AddCommand, withLabOption } from './add-command.ts'

/** Registers the commands for trying quorate and for creating or upgrading a lab's repository. */
export function addGettingStartedCommands(add: AddCommand): void {
  add('demo', 'show how quorate works, on simulated hosts', 'demo', async () => (await import('../../demo.ts')).demo)
    .option('--folder <dir>', 'the folder for the rendered files, the plan and the report (default: quorate-demo)')
    .option('--lab <dir>', 'try your own lab: its first deployment, and a change (default: an example lab)')

  addInit(add)
  const loadUpgrade = async () => (await import('../../upgrade.ts')).upgrade
  withLabOption(
    add(
      'upgrade',
      "update the workflows and the lab's files to the installed version of quorate",
      'upgrade',
      loadUpgrade,
    ),
  )

  const loadBench = async () => (await import('../../bench.ts')).bench
  add(
    'bench',
    'measure how fast quorate is on this machine, compared with plain ssh and sftp',
    'bench --hosts 3',
    loadBench,
  )
    .option('--hosts <number>', 'how many OpenSSH servers to start on loopback', '3')
    .option('--runs <number>', 'how often each is measured, at least; the median counts', '5')
    .option('--delay <ms>', 'added to every message, where distant hosts are measured', '80')
    .option('--rollouts', 'only the rollouts of the example lab, with Ansible beside them', false)
}

function addInit(add: AddCommand): void {
  const example = 'init my-lab --node pve1=198.51.100.11/24 --node pve2=203.0.113.12/24 --node pve3=192.0.2.13/24'
  add(
    'init',
    "write a new lab's repository, with its workflows",
    example,
    async () => (await import('../../init.ts')).init,
  )
    .argument('<dir>', 'the folder: a new one, or one with nothing in it')
    .option(
      '--node <name=address...>',
      'a node, its address and the prefix, as in pve1=198.51.100.11/24; more addresses follow after commas, and so does the gateway if it is not the first address of the subnet. Without --node you are asked for everything',
      [],
    )
    .option('--name <name>', "the lab's name (default: the folder's)")
    .option('--domain <domain>', "the domain of the lab's own names (default: NAME.internal)")
    .option('--platform <platform>', 'what the nodes run: proxmox or debian (default: proxmox)')
    .option(
      '--repository <name>',
      "Proxmox's package repository: no-subscription or enterprise (default: left as it is)",
    )
    .option('--port <interface>', 'the network interface of the nodes (default: eno1)')
    .option(
      '--vpn <subnet>',
      'the subnet of a new VPN between the nodes, or "none" (default: a free one, if there are two nodes or more)',
    )
    .option('--carrier <service>', 'what carries that VPN: tinc or wireguard; guests stay on tinc (default: tinc)')
    .option(
      '--guests <subnet>',
      'the subnet of a network for guests that the nodes share and are the router of, or "none" (default: a free one, if there is a new VPN)',
    )
    .option('--recipients <keys>', 'public age keys of the people who may read the secrets, separated by commas')
    .option(
      '--witness <address>',
      'the address of a machine elsewhere that adds one vote to an even number of nodes, or "none" (default: none; two nodes then form no cluster)',
    )
}
