import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { FailureError } from '../../scripts/lib/failure.ts'
import {
  collectInitAnswers,
  defaultLabName,
  type InitCommandOptionValues,
} from '../../scripts/lib/repository/collect-answers.ts'

const trio = ['pve1=198.51.100.11/24', 'pve2=203.0.113.12/24', 'pve3=192.0.2.13/24']
const home = ['pve1=192.168.1.11/24', 'pve2=192.168.1.12/24']
const fromOptions = async (given: Partial<InitCommandOptionValues>) =>
  await collectInitAnswers({ node: trio, ...given }, 'lab', renderers, null)

/** Simulates a user who types these lines. Returns the prompts, including their reasons, and the result. */
async function fromPerson(lines: readonly string[], given: Partial<InitCommandOptionValues> = {}) {
  const asked: string[] = []
  const typed = [...lines]
  const ask = async (question: string) => {
    asked.push(question)
    return typed.shift() ?? null
  }
  return { answers: await collectInitAnswers({ node: [], ...given }, 'lab', renderers, ask), asked, left: typed }
}

test("with only --node, every other answer has its default, and the gateway is the subnet's first address", async () => {
  const { nodes, ...rest } = await fromOptions({})
  assert.equal(rest, {
    name: 'lab',
    domain: 'lab.internal',
    platform: 'proxmox',
    port: 'eno1',
    vpn: '10.0.0.0/24',
    guests: '10.1.0.0/24',
    recipients: [],
    witness: null,
  })
  assert.equal(
    nodes.map(({ gateways }) => gateways),
    [['198.51.100.1'], ['203.0.113.1'], ['192.0.2.1']],
  )
})

test('a /32 address is accepted with an explicit gateway, or next to an address that has a gateway', async () => {
  const { nodes } = await fromOptions({
    node: ['one=198.51.100.11/32,198.51.100.1', 'two=203.0.113.12/24,203.0.113.50/32'],
  })
  assert.equal(
    nodes.map(({ gateways }) => gateways),
    [['198.51.100.1'], ['203.0.113.1']],
  )
})

test('two or more nodes get a VPN by default, in a subnet that does not overlap theirs', async () => {
  assert.is((await fromOptions({ node: ['one=198.51.100.11/24'] })).vpn, null)
  const near = await fromOptions({ node: ['one=10.0.0.11/16', 'two=10.1.0.12/24,10.1.0.254'] })
  assert.is(near.vpn, '10.2.0.0/24')
  assert.equal(near.nodes[1]?.gateways, ['10.1.0.254'])
})

test("the shape, the VPN and the guest subnet follow from the nodes' addresses and the options", async () => {
  const provider = ['pve1=198.51.100.11/24', 'pve2=198.51.100.12/24']
  const cases: readonly (readonly [Partial<InitCommandOptionValues>, string])[] = [
    [{ node: home }, 'rented 10.0.0.0/24 10.1.0.0/24'],
    [{ node: home, shape: 'lan' }, 'lan null 192.168.1.0/24'],
    [{ node: home, witness: '192.168.1.53' }, 'lan null 192.168.1.0/24'],
    [{ node: home.slice(1) }, 'lan null 192.168.1.0/24'],
    [{ node: home, shape: 'lan', guests: 'none' }, 'lan null null'],
    [{ node: home, shape: 'rented' }, 'rented 10.0.0.0/24 10.1.0.0/24'],
    [{ node: home, vpn: '10.7.0.0/24' }, 'rented 10.7.0.0/24 10.0.0.0/24'],
    [{ node: home, carrier: 'wireguard' }, 'rented 10.0.0.0/24 10.1.0.0/24'],
    [{ node: provider }, 'rented 10.0.0.0/24 10.1.0.0/24'],
    [{ node: provider.slice(1) }, 'rented null 10.1.0.0/24'],
    [{ node: provider, shape: 'lan' }, 'lan null 198.51.100.0/24'],
    [{ node: provider, vpn: 'none' }, 'lan null 198.51.100.0/24'],
  ]
  for (const [given, expected] of cases) {
    const { shape = 'rented', vpn, guests } = await fromOptions(given)
    assert.is(`${shape} ${vpn} ${guests}`, expected, JSON.stringify(given))
  }
})

test('the wizard asks for the shape if the nodes are in one private subnet', async () => {
  const answer = async (shape: string) => await fromPerson(['', '', '', '', ...home, '', shape, '', '', '', '', ''])
  const [lan, rented] = [await answer(''), await answer('rented')]
  assert.match(lan.asked[7] ?? '', /^shape of the lab.*\[lan\]: $/)
  assert.equal([lan.answers.vpn, rented.answers.vpn], [null, '10.0.0.0/24'])
})

const refused: readonly (readonly [Partial<InitCommandOptionValues>, RegExp])[] = [
  [{ name: 'My Lab' }, /"My Lab" is not valid here.*--name.*Lower-case letters/],
  [{ name: 'lab\nplatform: x' }, /line break.*--name/],
  [{ domain: 'my lab' }, /"my lab" is not valid here.*--domain/],
  [{ platform: 'promox' }, /"promox" is not allowed.*--platform.*did you mean "proxmox"/],
  [{ port: 'eno 1' }, /"eno 1" is not valid here.*--port/],
  [{ node: ['198.51.100.11/24'] }, /is not in the form.*--node.*NAME=ADDRESS\/PREFIX/],
  [{ node: ['pve1=198.51.100.11'] }, /no address with a prefix/],
  [{ node: ['pve_1=198.51.100.11/24'] }, /"pve_1" is not a valid host name.*Letters, digits/],
  [{ node: ['../../etc/passwd=198.51.100.11/24'] }, /is not a valid host name/],
  [{ node: ['localhost=198.51.100.11/24'] }, /"localhost" is reserved.*choose another name/],
  [{ node: [trio[0]!, trio[0]!] }, /two nodes .*"pve1"/],
  [{ node: [trio[0]!, 'pve2=198.51.100.11/24'] }, /198\.51\.100\.11.*--node/],
  [{ node: ['pve1=198.51.100.0/24'] }, /is the network address/],
  [{ node: ['pve1=198.51.100.11/24,203.0.113.1'] }, /the gateway 203\.0\.113\.1 is not in a subnet/],
  [{ node: ['pve1=198.51.100.11/32'] }, /the gateway for 198\.51\.100\.11\/32 is missing.*--node.*after a comma/],
  [{ vpn: 'yes' }, /"yes" is not a valid subnet.*--vpn/],
  [{ vpn: '10.0.0.1/24' }, /is a host address.*write 10\.0\.0\.0\/24/],
  [{ vpn: '10.0.0.0/30' }, /too small for 3 nodes/],
  [{ vpn: '198.51.100.0/24' }, /overlaps/],
  [{ guests: '10.0.0.0/24' }, /overlaps/],
  [{ guests: '10.9.0.0/30' }, /too small for 4 addresses.*--guests/],
  [{ guests: 'fd00::/64' }, /not an IPv4 subnet.*--guests/],
  [{ guests: '10.9.0.0/24', vpn: 'none' }, /needs a VPN.*--guests/],
  [{ shape: 'home' }, /"home" is not a valid shape.*--shape.*lan or rented/],
  [{ shape: 'lan' }, /not in one subnet.*--shape/],
  [{ node: home, shape: 'lan', vpn: '10.0.0.0/24' }, /on a LAN.*--vpn.*--shape rented/],
  [{ node: home, shape: 'lan', guests: '10.0.0.0/24' }, /on a LAN.*--guests/],
  [{ storage: 'tank' }, /"tank" is not a storage of.*--storage.*tank:zfspool/],
  [{ storage: 'a b:zfspool' }, /"a b".*--storage/],
  [{ storage: 'local-zfs', platform: 'debian' }, /only Proxmox VE.*--storage/],
  [{ node: home, witness: 'p i@192.168.1.53' }, /"p i".*--witness/],
  [{ recipients: 'age1nobody' }, /"age1nobody" is not a public age key/],
  [{ witness: '198.51.100.99' }, /even number of nodes.* 3.*--witness/],
  [{ node: trio.slice(1), witness: 'elsewhere' }, /"elsewhere" is neither a host.*nor an IP address.*--witness/],
  [{ node: trio.slice(1), witness: '203.0.113.12' }, /is a cluster node.*--witness/],
]

test('an invalid answer is refused with exit code 2, the option and the reason', async () => {
  for (const [given, words] of refused) {
    try {
      await fromOptions(given)
    } catch (error) {
      assert.instance(error, FailureError, String(error))
      assert.match((error as FailureError).message, words)
      assert.is((error as FailureError).exit, 2)
      continue
    }
    assert.unreachable(`${JSON.stringify(given)} was accepted`)
  }
})

test('a private key that is entered by mistake is not printed', async () => {
  const wrong = 'AGE-SECRET-KEY-1POISON'
  const { asked } = await fromPerson(['', '', '', '', trio[0]!, '', wrong, ''])
  assert.match(asked.join(), 'a private key is not a public age key')
  assert.not.match(asked.join(), 'POISON')
})

test('the wizard asks every question, and repeats it with the reason after an invalid answer', async () => {
  const recipient = `age1${'q'.repeat(58)}`
  const lines = [
    'Mine',
    'mine',
    '',
    'debian',
    '',
    '',
    'a',
    'a=192.0.2.1/24',
    'b=192.0.2.2/24',
    '',
    'none',
    recipient,
    '192.0.2.3',
  ]
  const { answers, asked, left } = await fromPerson(lines)
  assert.equal(left, [])
  assert.is(asked.length, lines.length)
  assert.match(asked[1] ?? '', /^ {2}"Mine" is not valid here.*\n {2}write mine\nname of the lab \[lab\]: $/)
  assert.match(asked[2] ?? '', '[mine.internal]')
  assert.match(asked[6] ?? '', 'at least one node')
  assert.equal(answers, {
    name: 'mine',
    domain: 'mine.internal',
    platform: 'debian',
    port: 'eno1',
    nodes: [
      { name: 'a', addresses: ['192.0.2.1/24'], gateways: [] },
      { name: 'b', addresses: ['192.0.2.2/24'], gateways: ['192.0.2.1'], isGatewayGuessed: true },
    ],
    vpn: null,
    guests: null,
    recipients: [recipient],
    witness: '192.0.2.3',
  })
})

test('the wizard asks for a quorum device only if the number of nodes is even', async () => {
  const asksFor = async (nodes: readonly string[]) => {
    const { asked } = await fromPerson(['', '', '', '', ...nodes, '', '', '', '', '', ''])
    return asked.some((question) => question.includes('quorum device'))
  }
  assert.equal(await Promise.all([1, 2, 3].map(async (count) => await asksFor(trio.slice(0, count)))), [
    false,
    true,
    false,
  ])
})

test('the package repository is asked for after the questions of older releases, and has no default', async () => {
  const lines = ['', '', '', '', trio[0]!, '', '']
  const chosen = async (...more: readonly string[]) => (await fromPerson([...lines, ...more])).answers.repository
  assert.equal([await chosen('free', 'no-subscription'), await chosen('')], ['no-subscription', undefined])
})

test('the wizard skips questions that an option answers, and asks nothing if --node is given', async () => {
  const { asked } = await fromPerson(['', '', '', trio[0]!, '', ''], { name: 'mine' })
  assert.not.match(asked.join(), 'name of the lab')
  assert.equal((await fromPerson([], { node: trio })).asked, [])
})

test('without a terminal, or if the input ends early, the error names the missing option', async () => {
  for (const attempt of [() => collectInitAnswers({ node: [] }, 'lab', renderers, null), () => fromPerson(['', ''])]) {
    try {
      await attempt()
    } catch (error) {
      assert.match((error as FailureError).message, /no node was specified.*nothing was written.*--node pve1=/)
      continue
    }
    assert.unreachable()
  }
})

test("the default lab name is the folder's name, reduced to a valid name", () => {
  const names = { '/srv/My Lab_2': 'my-lab-2', '/srv/2026-lab': 'lab', '/': 'lab', '/srv/Ü': 'lab', '/srv/lab-': 'lab' }
  for (const [folder, name] of Object.entries(names)) assert.is(defaultLabName(folder), name, folder)
  assert.match(defaultLabName(`/${'a-'.repeat(40)}`), /^[a-z][a-z0-9-]{0,30}[a-z0-9]$/)
})

test.run()
