import { patchService, patchWebGuest } from '../small-lab-patches.ts'
import { basics, example } from './labs.ts'
import type { Mistake } from './mistake.ts'
import { corosync, labKeys } from './patches.ts'

const sshd = (keys: string) => patchService('sshd', keys)
const byAlice = [basics, labKeys('management: { user: alice }')]
const publicKey = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`

export const sshdMistakes: readonly Mistake[] = [
  [
    'error broken-key',
    [basics, sshd('keys: { alice: [ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEHm] }')],
    /not a valid public key/,
  ],
  [
    'error broken-key',
    [basics, sshd('keys: { alice: [ssh-rsa AAAAC3NzaC1lZDI1NTE5AAAAAUE=] }')],
    /not a valid public key/,
  ],
  [
    'error broken-key',
    [basics, sshd('keys: { alice: [{ key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEHm, hosts: [box] }] }')],
    /not a valid public key/,
  ],
  [
    'error key-outside-service',
    [sshd(`hosts: [n1], keys: { root: [{ key: ${publicKey}, hosts: [n2] }] }`)],
    'add n2 to "hosts"',
    sshd('hosts: [n1, n2]'),
  ],
  ['error keys-of-nobody', [basics, sshd('users: [root]')], /alice has keys/],
  [
    'error keys-of-nobody',
    [sshd(`hosts: [n1], users: [root], keys: { admin: [${publicKey}] }`)],
    'or remove the keys',
    sshd('keys: null'),
    sshd('users: [root, admin]'),
  ],
  ['error listens-nowhere', [basics, sshd('listen: [public]')], /box has no address in any/],
  ['error root-between-nodes', [...byAlice, sshd('rootLogin: false')], /root cannot log in to host1/],
  ['error root-between-nodes', [...byAlice, sshd('users: [alice]')], /root cannot log in to host1/],
  [
    'error root-between-nodes',
    [
      corosync('cluster: small, links: [lan]'),
      'lab.yaml: { management: { user: admin } }',
      sshd('hosts: [n1], rootLogin: false'),
    ],
    'remove "rootLogin"',
    sshd('rootLogin: null'),
  ],
  [
    'error service-needs-login',
    [patchWebGuest('type: vm, os: other'), sshd('hosts: [nodes, web]')],
    'remove web here',
    sshd('hosts: [nodes]'),
    patchWebGuest('os: null'),
  ],
  ['error sshd-address', [basics, sshd('listen: [inner]')], /host1 listens only on .*, but quorate connects to 198/],
  [
    'error sshd-between-nodes',
    [example, sshd('hosts: [nodes], listen: [public]'), patchService('hosts', 'network: cluster')],
    /does not listen on 10\.0\.0\.11 in "cluster"/,
  ],
  ['error sshd-user', [basics, sshd('users: [alice]')], /box does not let root log in/],
  ['error sshd-user', [basics, sshd('rootLogin: false')], /box does not let root log in/],
  ['error sshd-user', [sshd('hosts: [n1], rootLogin: false')], 'remove "rootLogin"', sshd('rootLogin: null')],
  ['error unknown-host', [basics, sshd('hosts: [al]')], /no host and no group "al"/],
  ['error unknown-host', [basics, sshd(`keys: { alice: [{ key: ${publicKey}, hosts: [bx] }] }`)], /no group "bx"/],
  ['error unknown-network', [basics, sshd('listen: [publik, inner]')], /no network "publik"/],
]
