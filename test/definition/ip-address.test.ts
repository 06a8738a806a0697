import * as fc from 'fast-check'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import {
  nextFreeIpInSubnet,
  isIpInSubnet,
  subnetsOverlap,
  parseIpAddress,
  subnetOfInterfaceAddress,
  unassignableIpReason,
  parseIpRange,
} from '../../renderers/shared/network/subnet.ts'

// An independent model of addresses: plain numbers, formatted without the library.
const bitsOf = { 4: 32, 6: 128 } as const
const family = fc.constantFrom<4 | 6>(4, 6)
const number = (bits: number) => fc.bigInt({ min: 0n, max: 2n ** BigInt(bits) - 1n })
const address = family.chain((version) => number(bitsOf[version]).map((value) => ({ version, value })))
const subnet = address.chain(({ version, value }) =>
  fc
    .integer({ min: 0, max: bitsOf[version] })
    .map((prefix) => ({ version, prefix, value: masked(value, version, prefix) })),
)

function masked(value: bigint, version: 4 | 6, prefix: number): bigint {
  const host = BigInt(bitsOf[version] - prefix)
  return (value >> host) << host
}

function text({ version, value }: { version: 4 | 6; value: bigint }): string {
  const [width, parts, radix, separator] = version === 4 ? ([8n, 4, 10, '.'] as const) : ([16n, 8, 16, ':'] as const)
  return Array.from({ length: parts }, (_, index) =>
    ((value >> (width * BigInt(parts - 1 - index))) & (2n ** width - 1n)).toString(radix),
  ).join(separator)
}

const v4 = (value: bigint) => ({ version: 4 as const, value })
const v6 = (value: bigint) => ({ version: 6 as const, value })
const cidr = (net: { version: 4 | 6; value: bigint; prefix: number }) => parseIpAddress(`${text(net)}/${net.prefix}`)!
const canonical = (net: { version: 4 | 6; value: bigint; prefix: number }) =>
  subnetOfInterfaceAddress({ ip: cidr(net).ip, prefix: net.prefix })

test('an address parses to the same value however it is spelled', async () => {
  await fc.assert(
    fc.property(address, (one) => {
      const read = parseIpAddress(text(one))
      assert.is(read?.family, one.version)
      assert.equal(parseIpAddress(read!.ip), read)
      assert.equal(parseIpAddress(text(one).toUpperCase()), read)
    }),
  )
})

test('two addresses have the same canonical form only if they are equal', async () => {
  await fc.assert(
    fc.property(address, address, (one, other) => {
      const isSame = one.version === other.version && one.value === other.value
      assert.is(parseIpAddress(text(one))!.ip === parseIpAddress(text(other))!.ip, isSame)
    }),
    // Random addresses are almost never equal, or nearly so.
    {
      examples: [
        [v6(0xc0000201n), v6(0xc0000201n)],
        [v6(0xc0000201n), v6(0xc0000202n)],
        [v4(0xc0000201n), v6(0xc0000201n)],
        [v4(0xc0000201n), v6(0xffffc0000201n)],
      ],
    },
  )
})

test('an address is in a subnet if and only if its first bits are those of the subnet', async () => {
  await fc.assert(
    fc.property(address, subnet, fc.boolean(), (one, net, inside) => {
      const value =
        inside && one.version === net.version
          ? net.value | (one.value & (2n ** BigInt(bitsOf[net.version] - net.prefix) - 1n))
          : one.value
      const expected = one.version === net.version && masked(value, net.version, net.prefix) === net.value
      assert.is(isIpInSubnet(parseIpAddress(text({ ...one, value }))!.ip, canonical(net)), expected)
    }),
  )
})

test('two subnets overlap if and only if the wider one contains the narrower one', async () => {
  await fc.assert(
    fc.property(subnet, subnet, (a, b) => {
      const prefix = Math.min(a.prefix, b.prefix)
      const expected =
        a.version === b.version && masked(a.value, a.version, prefix) === masked(b.value, b.version, prefix)
      assert.is(subnetsOverlap(canonical(a), canonical(b)), expected)
      assert.is(subnetsOverlap(canonical(b), canonical(a)), expected)
    }),
    // Random subnets seldom overlap or touch.
    {
      examples: [
        [
          { ...v4(0xc0000200n), prefix: 24 },
          { ...v4(0xc00002fcn), prefix: 30 },
        ],
        [
          { ...v4(0xc0000200n), prefix: 25 },
          { ...v4(0xc0000280n), prefix: 25 },
        ],
      ],
    },
  )
})

test('the next free address is in the subnet, assignable and unused, or null if the subnet is full', async () => {
  const small = fc.tuple(subnet, fc.integer({ min: 2, max: 6 })).map(([net, width]) => {
    const prefix = bitsOf[net.version] - width
    return { version: net.version, prefix, value: masked(net.value | (2n ** 28n), net.version, prefix) }
  })
  await fc.assert(
    fc.property(small, fc.array(fc.nat(63)), (net, hosts) => {
      const size = 2 ** (bitsOf[net.version] - net.prefix)
      const taken = new Set(
        hosts.map((host) => parseIpAddress(text({ ...net, value: net.value + BigInt(host % size) }))!.ip),
      )
      const free = nextFreeIpInSubnet(canonical(net), taken)
      const all = Array.from(
        { length: size - 2 },
        (_, index) => parseIpAddress(text({ ...net, value: net.value + BigInt(index + 1) }))!.ip,
      )
      if (free === null)
        assert.equal(
          all.filter((ip) => !taken.has(ip)),
          [],
        )
      else assert.ok(isIpInSubnet(free, canonical(net)) && !taken.has(free) && all.includes(free), free)
    }),
    // A full subnet.
    { examples: [[{ ...v4(0xc0000200n), prefix: 30 }, [1, 2]]] },
  )
})

test('no address inside a range counts as free', () => {
  const range = parseIpRange('10.0.0.3-10.0.0.10')
  assert.ok(range)
  assert.is(nextFreeIpInSubnet('10.0.0.0/28', new Set(['10.0.0.2', '10.0.0.14']), [range]), '10.0.0.11')
  assert.is(
    nextFreeIpInSubnet('10.0.0.0/28', new Set(['10.0.0.2', '10.0.0.14'])),
    '10.0.0.3',
    'the address is free without the range',
  )
  assert.equal(['10.0.0.3', 'vdi-1', '10.0.0.3-fd00::1', '10.0.0.1-2-3'].map(parseIpRange), [null, null, null, null])
})

test('ambiguous or malformed addresses are rejected', () => {
  const wrong = [
    '010.0.0.1',
    '10.1',
    '1',
    '0x7f.1',
    '10.0.0.256',
    '10.0.0.1/33',
    '10.0.0.1/',
    '10.0.0.1/024',
    '10.0.0.1/24/24',
    '10.0.0.1 ',
  ]
  const wrongSix = [
    'fe80::1%eth0',
    '::ffff:10.0.0.1',
    '2001:db8::1::2',
    '1:2:3:4:5:6:7',
    ':::',
    '2001:db8::1/129',
    '12345::',
  ]
  for (const written of [...wrong, ...wrongSix, '', '/', '/24', 'a']) assert.is(parseIpAddress(written), null, written)
})

test('network, broadcast, loopback and multicast addresses are not assignable', () => {
  const cases: readonly (readonly [string, boolean])[] = [
    ['10.0.0.0/24', false],
    ['10.0.0.255/24', false],
    ['10.0.0.0/31', true],
    ['10.0.0.1/31', true],
    ['10.0.0.0/32', true],
    ['10.0.0.1/24', true],
    ['127.0.0.1/8', false],
    ['224.0.0.5/24', false],
    ['0.0.0.5/8', false],
    ['255.255.255.255/32', false],
    ['2001:db8::/64', true],
    ['2001:db8::/127', true],
    ['2001:db8::1/64', true],
    ['::1/128', false],
    ['::/128', false],
    ['ff02::1/64', false],
  ]
  for (const [written, usable] of cases) {
    const { ip, prefix, family: version } = parseIpAddress(written)!
    assert.is(unassignableIpReason({ ip, prefix: prefix!, family: version }) === null, usable, written)
  }
})

test.run()
