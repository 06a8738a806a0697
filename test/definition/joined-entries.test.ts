/** One entry of a list that looks like several is reported once, with a list that works. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { parse } from 'yaml'
import type { Problem } from '../../scripts/lib/definition/problem.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import { renderLabFiles } from './valid-lab.ts'

/** A file, and its text with ENTRY in place of a key and its value. */
type Place = readonly [file: string, text: string]

function createKey(name: string): string {
  const data = Buffer.concat([Buffer.from('\0\0\0\vssh-ed25519\0\0\0 '), Buffer.alloc(32, name)])
  return `ssh-ed25519 ${data.toString('base64')} ${name}`
}

function fillPlace([file, text]: Place, entry: string): Readonly<Record<string, string>> {
  const indent = /^( *)ENTRY/m.exec(text)![1]!
  return { [file]: `${text.replace('ENTRY', entry.replaceAll('\n', `\n${indent}`))}\n` }
}

function check(place: Place, entry: string): readonly Problem[] {
  const problems = listLabProblems({ ...buildSmallLab(), ...fillPlace(place, entry) })
  return problems.filter(({ rule, severity }) => severity === 'error' || rule === 'entries-joined')
}

const [ann, bob] = [createKey('ann'), createKey('bob')]
const guestKeys = 'type: lxc\nvmid: 100\nnode: n1\naddresses: { lan: 10.9.0.20 }'
const guest: Place = ['guests/web.yaml', `${guestKeys}\nENTRY`]
const defaults: Place = ['guest-defaults.yaml', 'lxc:\n  create:\n    ENTRY']
const keys: Place = ['services/sshd.yaml', 'hosts: [nodes]\nkeys:\n  ENTRY']
const hosts: Place = ['services/time.yaml', 'servers: [10.9.0.250]\nENTRY']
const servers: Place = ['services/resolver.yaml', 'hosts: [nodes]\nENTRY']
const storage: Place = ['services/proxmox.yaml', 'version: 9\nstorage:\n  media:\n    dir: /srv/media\n    ENTRY']
const flow: Place = ['services/firewall.yaml', 'hosts: [nodes]\nflows:\n  a:\n    from: [lan]\n    to: [n1]\n    ENTRY']
const options: Place = ['services/interfaces.yaml', 'hosts: [nodes]\noptions:\n  n1:\n    ENTRY']

const mistakes: readonly (readonly [Place, typed: string, Problem['severity'], meant: readonly unknown[]])[] = [
  [storage, 'content: iso,vztmpl, backup', 'error', ['iso', 'vztmpl', 'backup']],
  [
    storage,
    'content: [iso vztmpl, import, backup snippets]',
    'error',
    ['iso', 'vztmpl', 'import', 'backup', 'snippets'],
  ],
  [guest, 'tags: blue;24.10', 'error', ['blue', '24.10']],
  [defaults, 'features: nesting=1,mount=nfs;cifs', 'error', ['nesting=1', 'mount=nfs;cifs']],
  [flow, 'tcp: 81, 8000-8100', 'error', [81, '8000-8100']],
  [servers, 'servers: 10.9.0.250 10.9.0.251', 'error', ['10.9.0.250', '10.9.0.251']],
  [hosts, 'hosts: n1, n2', 'error', ['n1', 'n2']],
  [hosts, 'hosts: "n1 n2"', 'error', ['n1', 'n2']],
  [hosts, 'hosts:\n  -n1\n  -n2', 'error', ['n1', 'n2']],
  [hosts, 'hosts:\n  - n1\n    - n2\n  - n3', 'error', ['n1', 'n2', 'n3']],
  [keys, `root: |\n  # admins\n  ${ann}\n  ${bob}`, 'error', [ann, bob]],
  [keys, `root:\r\n  ${ann}\r\n  ${bob}`, 'warning', [ann, bob]],
  [keys, `root: >-\n  ${ann}\n  ${bob}`, 'warning', [ann, bob]],
  [keys, `root:\n  - ${ann}\n    ${bob}`, 'warning', [ann, bob]],
  [keys, `root: ${ann}, ${bob}`, 'warning', [ann, bob]],
  [options, 'vmbr0:\n  post-up echo a,b\n  pre-down echo c', 'warning', ['post-up echo a,b', 'pre-down echo c']],
  [options, 'vmbr0: post-up echo a, pre-down echo c', 'warning', ['post-up echo a', 'pre-down echo c']],
]

for (const [place, typed, expected, meant] of mistakes) {
  test(`${JSON.stringify(typed)} gets one ${expected}, with the list that was meant`, () => {
    const problems = check(place, typed)
    assert.equal(
      problems.map(({ file, severity }) => [file, severity]),
      [[`lab/${place[0]}`, expected]],
    )

    const suggestion = problems[0]!.help.split('  ')[1]!
    assert.equal(Object.values(parse(suggestion) as object), [meant])
    assert.equal(check(place, suggestion), [])
  })
}

test('pasted lines stay one line on the host until they get the dashes of the help', () => {
  const paste = (dash: string) => `root:\n  ${dash}${ann}\n  ${dash}${bob}`
  const render = (entry: string) => JSON.stringify(renderLabFiles({ ...buildSmallLab(), ...fillPlace(keys, entry) }))
  const dash = /starts with "(.+?)"/.exec(check(keys, paste(''))[0]!.help)![1]!

  assert.ok(render(paste('')).includes(`${ann} ${bob}`))
  assert.ok(render(paste(dash)).includes(`${ann}\\n`))
  assert.equal(check(keys, paste(dash)), [])
})

test('a value that an alias repeats is reported once', () => {
  assert.is(check(keys, `root: &admins ${ann} ${bob}\nann: *admins`).length, 1)
})

test('a key keeps its restriction in the help', () => {
  assert.ok(check(keys, `root:\n  ${ann}\n  restrict ${bob}`)[0]!.help.includes(`, restrict ${bob}`))
})

test('joined tags cause no problems where they are selected', () => {
  const lab = buildSmallLab(
    'guests/web.yaml: { tags: "blue, green" }',
    'guest-defaults.yaml: { tags: { blue: { memory: 1GiB } } }',
    'services/hosts.yaml: { network: lan, hosts: [green] }',
  )
  assert.equal(
    listLabProblems(lab).map(({ rule }) => rule),
    ['malformed'],
  )
})

const command: Place = ['services/custom.yaml', 'a:\n  hosts: [n1]\n  onChange:\n    -\n      ENTRY']
const singleEntries: readonly (readonly [Place, string])[] = [
  [keys, `root: ${ann}, at home`],
  [keys, `root: ${ann}\n  at home`],
  [guest, 'title: Wiki, blog'],
  [defaults, 'features: mount=nfs;cifs'],
  [servers, 'servers: 10.9.0,250'],
  [servers, 'servers: 10.9.0.250 255.255.255.0'],
  [options, 'vmbr0: post-up iptables -A INPUT -m multiport --dports http,https -j ACCEPT'],
  [options, 'vmbr0:\n  - post-up ip route add 10.8.0.0/24\n    via 10.9.0.254'],
  [options, 'vmbr0: "post-up echo a, pre-down echo c"'],
  [command, 'run: logger, started'],
]

for (const [place, typed] of singleEntries) {
  test(`${JSON.stringify(typed)} is not taken for several entries`, () => {
    assert.not.match(JSON.stringify(check(place, typed)), /entries instead of one|yaml-syntax/)
  })
}

test.run()
