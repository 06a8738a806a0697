/**
 * A cluster for `upkeep` and `maintenance`. Simulated hosts have no HA, package updates or kernels, so a test double
 * answers the commands. The simulated hosts keep the lease and quorate's records, and run the health checks.
 */
import { renderers } from '../../../renderers/index.ts'
import type { HostCommandRunner } from '../../../scripts/lib/hosts/command-runner.ts'
import { createTemporaryRepository } from '../../bundle/temporary-repository.ts'
import { useAndClose } from '../../tools/closing.ts'
import { startTestBench } from '../../deployment/bench.ts'
import type { ChangingCall } from '../../hosts/changing-calls.ts'
import { renderGuestLab } from '../../deployment/labs/guest-lab.ts'
import { askReply, encodeBase64Text } from '../../deployment/scripted-hosts.ts'
import { connectToHosts, readCommand } from './host-calls.ts'
import { startTranscript } from './transcript.ts'

const nodeFile = (id: number) =>
  `id: ${id}\naddresses: { public: { port: eno1, address: 192.0.2.1${id}, gateway: 192.0.2.1 } }\n`
const guestFile = (vmid: number, node: string, more = '') =>
  `type: lxc\nvmid: ${vmid}\nnode: ${node}\naddresses: { public: 192.0.2.${vmid} }\n${more}`

/** It has few services, because their health checks take most of the time. */
const clusterFiles = {
  'lab.yaml': 'name: trio\nplatform: proxmox\ndebian: 13\nmanagement: { network: public }\n',
  'networks.yaml': 'public: { carrier: physical, subnets: [192.0.2.0/24], bridge: vmbr0, router: 192.0.2.254 }\n',
  'nodes/pve1.yaml': nodeFile(1),
  'nodes/pve2.yaml': nodeFile(2),
  'nodes/pve3.yaml': nodeFile(3),
  'guests/dns1.yaml': guestFile(101, 'pve1'),
  'guests/dns2.yaml': guestFile(102, 'pve2'),
  'services/corosync.yaml': 'cluster: trio\nlinks: [public]\n',
  'services/hosts.yaml': 'network: public\nhosts: [dns1]\n',
  'services/interfaces.yaml': 'hosts: [nodes]\n',
  'services/keepalived.yaml': 'routers:\n  public: { network: public, id: 10, priorities: { pve1: 250, pve2: 240 } }\n',
  'services/proxmox.yaml': 'version: 9\n',
}

/** The further guests of maintenance/cluster-double.ts. */
export const storageServerFiles = {
  'services/proxmox.yaml':
    'version: 9\nstorage:\n  share: { nfs: { server: 192.0.2.120, export: /tank }, content: [rootdir] }\n',
  'guests/web.yaml': guestFile(110, 'pve1'),
  'guests/cache.yaml': guestFile(111, 'pve1'),
  'guests/idle.yaml': guestFile(112, 'pve1'),
  'guests/gpu.yaml': guestFile(113, 'pve1'),
  'guests/nas.yaml': guestFile(120, 'pve1'),
  'guests/app.yaml': guestFile(130, 'pve3', 'create: { storage: share }\n'),
  'guests/shop.yaml': guestFile(131, 'pve1', 'create: { storage: share }\n'),
}

export async function withCluster(
  moreFiles: Readonly<Record<string, string>>,
  double: HostCommandRunner,
  use: (transcript: ReturnType<typeof startTranscript>) => Promise<void>,
): Promise<void> {
  const files = { ...clusterFiles, ...moreFiles }
  const rendering = renderGuestLab({ ...files, 'guests/wiki.yaml': null })
  const repository = await createTemporaryRepository()
  try {
    await repository.commit(Object.fromEntries(Object.entries(files).map(([path, text]) => [`lab/${path}`, text])))
    await useAndClose(startTestBench(rendering, 200, renderers, { configured: true }), ({ lab }) =>
      use(startTranscript(repository.folder, connectToHosts(lab, answerCommandsWith(double)))),
    )
  } finally {
    await repository.remove()
  }
}

function answerCommandsWith(double: HostCommandRunner) {
  /** The reply to "tasked", by host, if the double has run the host's latest task. */
  const endings = new Map<string, readonly string[]>()
  return async (call: ChangingCall) => {
    const { host, verb } = call
    if (verb === 'ask') return askReply(await double.query(host, readCommand(call)))
    if (verb === 'tasked' && endings.has(host)) return [endings.get(host)!]
    if (verb !== 'task') return undefined
    const command = readCommand(call)
    const { exit, stdout } = await double.run(host, command)
    endings.delete(host)
    if (runsOnSimulatedHost(command)) return undefined
    endings.set(host, ['ended', String(exit), encodeBase64Text(stdout)])
    return []
  }
}

/** An inspection or a health check must see the effect of these commands. */
function runsOnSimulatedHost([program, , script = '', , action = '']: readonly string[]): boolean {
  return (
    program === 'sh' &&
    (script.includes('stopped-guests') || /^(?:note|record|forget|hold_.*|release_.*)$/.test(action))
  )
}
