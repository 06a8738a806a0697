/** Refuses to revoke an SSH key that the deployer, the nodes or the owner cannot do without. Pure. */
import { unique } from '../../../../renderers/shared/collections.ts'
import {
  describeSshKey,
  hasSshKey,
  lastSshKeyAcceptance,
  parseAuthorizedKey,
} from '../../../../renderers/shared/ssh-keys.ts'
import { joinWithAnd } from '../../../../renderers/shared/words.ts'
import type { LabRendering } from '../../bundle/rendering.ts'
import { refused } from '../../failure.ts'
import type { TrackedLogin } from './assess.ts'
import { isUsableLineOf, listFutureLines, parseUsableKey, type HostEdits } from './plan-edits.ts'

interface Loss {
  readonly host: string
  readonly key: string
}

const listHosts = (losses: readonly Loss[]): string => unique(losses.map(({ host }) => host)).join(', ')
const listKeys = (losses: readonly Loss[]): string => joinWithAnd(unique(losses.map(({ key }) => describeSshKey(key))))

export function refuseKeyLockouts(target: LabRendering, all: readonly HostEdits[]): void {
  refuseLosingDeployerKey(all)
  refuseLosingNodeKey(all)
  // Disposable hosts lack the keys that the owner has added by hand.
  if (target.acceptsLastSshKey !== true && target.isRehearsal !== true) refuseLosingLastPerson(all)
}

/** The revoked keys that sshd accepts now. */
function listLosses({ survey, logins }: HostEdits): readonly (TrackedLogin & { readonly path: string })[] {
  return logins.flatMap((login) => {
    const { state, user, key } = login
    const file = survey.files.find((each) => each.user === user && each.isRead && hasSshKey(each.lines, key))
    return state === 'revoked' && file !== undefined ? [{ ...login, path: file.path }] : []
  })
}

function refuseLosingDeployerKey(all: readonly HostEdits[]): void {
  const losses = all.flatMap((edits) => {
    const { host, deployerKeys } = edits.survey
    if (listFutureLines(edits, host.loginUser).some((line) => isUsableLineOf(deployerKeys, line))) return []
    return listLosses(edits).filter(({ user, key }) => user === host.loginUser && isUsableLineOf(deployerKeys, key))
  })
  if (losses.length === 0) return

  throw refused('ssh-lockout', unique(losses.map(({ host, path }) => `${host}:${path}`)).join(', '), {
    what: `quorate would lose SSH access to ${listHosts(losses)}, because it logs in with the key ${listKeys(losses)}, which the lab revokes there`,
    next: 'list that key for those hosts in services/sshd.yaml; to replace it, add the new key and deploy, then remove the old key and deploy with "--identity NEW-KEY"',
    suggests: { identity: true },
  })
}

/** A node that has not answered is recognized by the comment that Proxmox VE gives its key. */
function isNodeKey(all: readonly HostEdits[], line: string): boolean {
  const nodes = all.map(({ survey }) => survey).filter(({ cluster }) => cluster !== null)
  const members = nodes.flatMap(({ host }) => host.inheritsFrom)
  const absent = members.filter((name) => !nodes.some(({ host }) => host.name === name))
  const nodeKeys = nodes.flatMap(({ nodeKey }) => nodeKey ?? [])
  return hasSshKey(nodeKeys, line) || absent.some((name) => parseAuthorizedKey(line)?.comment === `root@${name}`)
}

function refuseLosingNodeKey(all: readonly HostEdits[]): void {
  const nodes = all.filter(({ survey }) => survey.cluster !== null)
  const losses = nodes.flatMap(listLosses).filter(({ user, key }) => user === 'root' && isNodeKey(all, key))
  if (losses.length === 0) return

  throw refused('ssh-lockout', listHosts(losses), {
    what: `the lab revokes the key ${listKeys(losses)} on ${listHosts(losses)}, but the nodes log in to each other with it for migration, replication and consoles`,
    next: 'list that key for root on the nodes in services/sshd.yaml; to replace it, first give the node a new /root/.ssh/id_rsa and run "pvecm updatecerts" there',
  })
}

function refuseLosingLastPerson(all: readonly HostEdits[]): void {
  const nodes = all.filter(({ survey }) => survey.host.kind === 'node')
  const losses = nodes.flatMap((edits) => {
    const { host, files, deployerKeys } = edits.survey
    const isOfPerson = (line: string) => {
      const key = parseUsableKey(line)
      if (key === null || deployerKeys.includes(key.data) || isNodeKey(all, line)) return false
      // The shared file keeps the keys of nodes that have left the cluster, or have been installed again.
      return !host.inheritsFrom.some((name) => key.comment === `root@${name}`)
    }
    const users = unique(files.map(({ user }) => user))
    if (users.some((user) => listFutureLines(edits, user).some(isOfPerson))) return []
    return listLosses(edits).filter(({ key }) => isOfPerson(key))
  })
  if (losses.length === 0) return

  const entry = `{ rule: ${lastSshKeyAcceptance.rule}, subject: ${lastSshKeyAcceptance.subject}, reason: WHY }`
  throw refused('ssh-lockout', listHosts(losses), {
    what: `without the key ${listKeys(losses)}, nobody could log in to ${listHosts(losses)} with a key, except quorate and the nodes`,
    next: `add your own key to services/sshd.yaml. If quorate's key is yours, or this is intended, add  ${entry}  to the list "acceptWarnings" in lab.yaml`,
  })
}
