/** Turns the facts that were read from the servers into answers for `quorate init`. */
import type { InitWizardAnswers, InitWizardNode, InitWizardStorage } from './answers.ts'
import { invalidInitAnswerError } from './invalid-answer.ts'
import type { VerifiedServer } from './server-facts/read-server-facts.ts'

export type AnswersFromServers = Pick<InitWizardAnswers, 'platform' | 'nodes' | 'installed'>

/** Throws a FailureError (exit 2) if the servers differ in a setting that applies to the whole lab. */
export function deriveAnswersFromServers(servers: readonly VerifiedServer[]): AnswersFromServers {
  const common = <Value>(title: string, read: (server: VerifiedServer) => Value): Value => {
    if (new Set(servers.map(read)).size === 1) return read(servers[0]!)
    const values = servers.map((server) => `${server.name} has ${String(read(server) ?? 'none')}`).join(', ')
    const next = `use the same ${title} on all servers, or describe them with --node and edit the lab`
    throw invalidInitAnswerError(`the servers differ in their ${title}: ${values}`, 'server', next)
  }
  return {
    platform: common('platform', ({ platform }) => platform),
    nodes: servers.map(toNode),
    installed: {
      bridge: common('bridge', ({ bridge }) => bridge),
      mtu: common('MTU', ({ mtu }) => mtu),
      sshUser: common('SSH user', ({ login }) => login.user),
      sshPort: common('SSH port', ({ login }) => login.port),
      usedVmids: servers.flatMap(({ usedVmids }) => usedVmids),
      dnsServers: servers.flatMap(({ dnsServers }) => dnsServers),
    },
  }
}

function toNode(server: VerifiedServer): InitWizardNode {
  const { name, addresses, gateways, nic, memoryMiB, debian } = server
  return {
    name,
    addresses,
    gateways: gateways.map(({ address }) => address),
    port: nic,
    memory: `${memoryMiB}MiB`,
    debian,
    storages: listGuestStorages(server),
  }
}

/** The storage for container disks comes first. Templates go to "local" by default, so it needs no entry. */
function listGuestStorages({ storages, containerStorage, templateStorage }: VerifiedServer): InitWizardStorage[] {
  const ids = new Set([containerStorage, templateStorage === 'local' ? null : templateStorage])
  return [...ids].flatMap((id) =>
    storages
      .filter((storage) => storage.id === id)
      .map((storage) => ({
        ...storage,
        content: storage.content.filter((kind) =>
          ['images', 'rootdir'].includes(kind) ? id === containerStorage : kind === 'vztmpl' && id === templateStorage,
        ),
      })),
  )
}
