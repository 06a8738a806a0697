import {
  hostsOf,
  mistake,
  serviceOf,
  servicePlace,
  type Finding,
  type Host,
  type Lab,
  type Place,
} from '../renderer.ts'
import { sshdLines } from '../shared/formats/sshd-lines.ts'
import { sshdLockOuts, type LockOut } from '../shared/sshd-lock-outs.ts'
import { unknownMembers, unknownNetwork } from '../shared/unknown-name.ts'
import { confPath, confText } from './conf.ts'
import { isProxmoxNode, settingsOf } from './settings.ts'
import type { SshdService } from './schema.ts'

/** What sshd -t accepts and nobody gets in by afterwards. */
export function problems(lab: Lab): readonly Finding[] {
  const service = serviceOf<SshdService>(lab, 'sshd')
  if (service === null) return []
  const unknown = (service.listen ?? []).flatMap((network, index) =>
    lab.networks[network] === undefined ? [unknownNetwork(lab, network, servicePlace('sshd', 'listen', index))] : [],
  )
  const ofHosts = hostsOf(lab, service.hosts).flatMap((host) => [
    ...lockOuts(lab, service, host),
    ...betweenNodes(lab, service, host),
  ])
  return [
    ...unknownMembers(lab, service.hosts, servicePlace('sshd', 'hosts')),
    ...unknown,
    ...(unknown.length > 0 ? [] : firstOfEach(ofHosts)),
    ...strangers(service),
    ...cutKeys(service),
  ]
}

/** One mistake for all hosts that it is about. */
function firstOfEach(findings: readonly Finding[]): readonly Finding[] {
  const key = ({ rule, at }: Finding) => `${rule} ${at.path.join('.')}`
  return findings.filter((one, index) => findings.findIndex((other) => key(other) === key(one)) === index)
}

function lockOuts(lab: Lab, service: SshdService, host: Host): readonly Finding[] {
  const settings = settingsOf(lab, service, host)
  if (service.listen !== undefined && settings.listen.length === 0) {
    const message = `${host.name} has no address in any of these networks: sshd would listen everywhere`
    return [
      mistake('listens-nowhere', servicePlace('sshd', 'listen'), message, 'add a network in which it has an address'),
    ]
  }
  const text = confText(settings).map(String).join('')
  return sshdLockOuts(lab, host, sshdLines([{ path: confPath, text }])).map((found) => {
    const { at, help } = remedy(lab, found)
    return {
      ...mistake(found.rule, at, `sshd on ${host.name} ${found.what}`, help),
      severity: found.severity ?? 'error',
    }
  })
}

/** Where the lab says what a line of sshd's says. */
function remedy(lab: Lab, { line, help, network: missing }: LockOut): { readonly at: Place; readonly help: string } {
  if (missing !== undefined) return { at: servicePlace('sshd', 'listen'), help: `add ${missing}` }
  const { user, network } = lab.management
  switch (line.keyword) {
    case 'listenaddress':
      return {
        at: servicePlace('sshd', 'listen'),
        help: `add a network through which quorate connects: ${network} on nodes`,
      }
    case 'allowusers':
      return { at: servicePlace('sshd', 'users'), help: `add ${user}` }
    case 'permitrootlogin':
      return {
        at: servicePlace('sshd', 'rootLogin'),
        help: 'leave it out, or name another management.user in lab.yaml',
      }
    default:
      return { at: servicePlace('sshd'), help }
  }
}

/** Where the deployer is root himself, that is said already. */
function betweenNodes(lab: Lab, service: SshdService, host: Host): readonly Finding[] {
  if (!isProxmoxNode(host) || lab.management.user === 'root') return []
  const isLeftOut = service.users !== undefined && !service.users.includes('root')
  const key = service.rootLogin === false ? 'rootLogin' : isLeftOut ? 'users' : null
  if (key === null) return []
  const message = `root cannot log in to ${host.name}, and Proxmox VE nodes log in to each other as root, with keys: migration and replication would fail`
  const help = key === 'users' ? 'add root' : 'leave it out: root can never log in with a password'
  return [mistake('root-between-nodes', servicePlace('sshd', key), message, help)]
}

function strangers({ users, keys = {} }: SshdService): readonly Finding[] {
  return Object.keys(keys)
    .filter((user) => users?.includes(user) === false)
    .map((user) => {
      const message = `${user} has keys and is not among the users who may log in`
      return mistake(
        'keys-of-nobody',
        servicePlace('sshd', 'keys', user),
        message,
        `add ${user} to users, or remove the keys`,
      )
    })
}

/** sshd passes over a key that it cannot read, without a word to whoever waits outside. */
function cutKeys({ keys = {} }: SshdService): readonly Finding[] {
  return Object.entries(keys).flatMap(([user, own]) =>
    own.flatMap((key, index) => {
      if (isWhole(key)) return []
      const message = `"${key.slice(0, 40)}…" is not a complete key: something is missing or was changed`
      return [
        mistake(
          'broken-key',
          servicePlace('sshd', 'keys', user, index),
          message,
          'copy the line of the .pub file again',
        ),
      ]
    }),
  )
}

/** Fields, each after its length in four bytes, the first one the type again (RFC 4253, 6.6), and nothing after them. */
function isWhole(key: string): boolean {
  const [type = '', encoded = ''] = key.split(' ')
  const bytes = Buffer.from(encoded, 'base64')
  const fields: string[] = []
  let at = 0
  while (at + 4 <= bytes.length) {
    const end = at + 4 + bytes.readUInt32BE(at)
    fields.push(bytes.toString('latin1', at + 4, end))
    at = end
  }
  return at === bytes.length && fields.length > 1 && fields[0] === type
}
