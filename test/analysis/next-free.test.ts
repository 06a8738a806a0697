import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import {
  nextFreeIpPerSubnet,
  nextFreePort,
  nextFreeVrrpRouterId,
  nextFreeVmid,
} from '../../scripts/lib/analysis/next-free.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import type { LabDraft } from '../../scripts/lib/definition/resolve/draft.ts'
import { quoratePackageRoot } from '../../scripts/lib/roots.ts'
import { runNextCommand } from '../../scripts/commands/next.ts'
import { assertContract } from '../contracts/contract.ts'
import { brokenLabSources } from '../definition/broken-lab.ts'
import { type VariantEdits, renderVariant } from './variant.ts'
import { recordingTerminal } from '../tools/recording-terminal.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'

const draftOf = async (edits: VariantEdits = {}): Promise<LabDraft> => (await renderVariant(edits)).definition.draft

test('the next free address follows the highest one in use, in each address family', async () => {
  assert.equal(nextFreeIpPerSubnet(await draftOf(), 'cluster'), ['10.0.0.14'])
  assert.equal(nextFreeIpPerSubnet(await draftOf(), 'services'), ['10.0.1.200'], 'after the DHCP ranges')
  const both = await draftOf({ 'networks.yaml': [['[10.0.0.0/24]', "[10.0.0.0/24, 'fd00:1::/64']"]] })
  assert.equal(nextFreeIpPerSubnet(both, 'cluster'), ['10.0.0.14', 'fd00:1::1'])
})

test('if the end of a subnet is in use, the next free address is in a gap outside the DHCP ranges', async () => {
  const full = { 'services/dnsmasq.yaml': [['10.0.1.150-10.0.1.199', '10.0.1.150-10.0.1.254']] } as const
  const [free = ''] = nextFreeIpPerSubnet(await draftOf(full), 'services')
  const last = Number(free.split('.')[3])
  assert.ok(last > 1 && last < 100 && ![11, 12, 13, 21, 53, 54].includes(last), free)
})

test('the next free VMID, VRRP router ID and port follow the highest ones in use', async () => {
  const draft = await draftOf()
  assert.equal([nextFreeVmid(draft), nextFreeVrrpRouterId(draft), nextFreePort(draft, 'tinc')], [103, 11, 657])
  const last = await draftOf({ 'services/keepalived.yaml': [['id: 10', 'id: 255']] })
  assert.is(nextFreeVrrpRouterId(last), 1, 'after 255, the lowest free ID is used')
  const ssh = await draftOf({ 'lab.yaml': [['port: 22', 'port: 657']] })
  assert.is(nextFreePort(ssh, 'tinc'), 658, 'the SSH port is skipped')
})

test('the help for a duplicate address suggests the next free one', async () => {
  const { draft, lab, problems } = parseAndValidateLab(brokenLabSources('address-taken'), 'lab', renderers)
  assert.is(lab, null)
  const [free] = nextFreeIpPerSubnet(draft, 'cluster')
  assert.ok(
    problems.some(({ help }) => help === `use a free address, for example ${free} (quorate next address cluster)`),
  )
})

const refused: readonly (readonly [ask: (draft: LabDraft) => unknown, what: RegExp])[] = [
  [(draft) => nextFreeIpPerSubnet(draft, 'servces'), /no network "servces".*did you mean "services"/],
  [(draft) => nextFreeIpPerSubnet(draft, undefined), /no network was specified.* cluster, services/],
  [(draft) => nextFreeIpPerSubnet(draft, 'public'), /"public" has no subnets.*provider/],
  [(draft) => nextFreePort(draft, 'corosync'), /no port for "corosync".*"tinc"/],
]

test('an unknown network or service, or a full subnet, is refused with a hint', async () => {
  const draft = await draftOf()
  for (const [ask, what] of refused) assert.throws(() => ask(draft), what)
  const small = await draftOf({ 'networks.yaml': [['10.0.0.0/24', '10.0.0.8/29']] })
  assert.equal(nextFreeIpPerSubnet(small, 'cluster'), ['10.0.0.14'])
  const full = {
    ...small,
    mentionedAddresses: new Set([...small.mentionedAddresses, '10.0.0.9', '10.0.0.10', '10.0.0.14']),
  }
  assert.throws(
    () => nextFreeIpPerSubnet(full, 'cluster'),
    /"cluster" has no free address \(10\.0\.0\.8\/29\).*add a subnet/,
  )
})

test('next prints the free value on one line, or as JSON that matches its contract', async () => {
  const printed: string[] = []
  const { terminal } = recordingTerminal({ out: (text) => void printed.push(text) })
  const lab = join(quoratePackageRoot, 'docs/examples/demo')
  for (const json of [false, true]) {
    await runNextCommand({ lab, json, positionals: ['address', 'cluster'] }, terminal)
    await runNextCommand({ lab, json, positionals: ['vmid'] }, terminal)
  }
  assert.equal(printed.slice(0, 2), ['10.0.0.14\n', '103\n'])
  for (const text of printed.slice(2)) assertContract('next', JSON.parse(text))
})

test('next vmid skips every VMID that the lab has had', async () => {
  const repository = await createTemporaryRepository()
  const commitGuest = (name: string, text: string) => repository.commit({ [`lab/guests/${name}.yaml`]: text })
  const remove = (name: string) => repository.git('rm', '-q', `lab/guests/${name}.yaml`)
  try {
    await repository.commit({ 'lab/lab.yaml': 'name: home\nplatform: proxmox\n' })
    await commitGuest('old', 'vmid: 100\n')
    remove('old')
    await commitGuest('mail', 'vmid: 101\ndestroy: mail\n')
    await commitGuest('mail', '{ "type": "vm", "vmid": 102 }\n')
    remove('mail')
    await commitGuest('old', 'vmid: 103\n')

    repository.git('switch', '-qc', 'trial')
    await commitGuest('trial', 'vmid: 104\n')
    remove('trial')
    await repository.commit({})
    repository.git('switch', '-q', 'main')
    repository.git('merge', '-q', '--no-ff', '--no-edit', 'trial')
    remove('old')

    const { printed, terminal } = recordingTerminal()
    await runNextCommand({ lab: join(repository.folder, 'lab'), json: false, positionals: ['vmid'] }, terminal)
    assert.is(printed.out, '105\n')
  } finally {
    await repository.remove()
  }
})

test('next address skips those of earlier guests, unless the subnet has no other', async () => {
  const repository = await createTemporaryRepository()
  const lab = join(repository.folder, 'lab')
  const askAfterRemoving = async (text: string) => {
    await repository.commit({ 'lab/guests/old.yaml': text })
    repository.git('rm', '-q', 'lab/guests/old.yaml')
    const { printed, terminal } = recordingTerminal()
    await runNextCommand({ lab, json: false, positionals: ['address', 'lan'] }, terminal)
    return [printed.out, printed.note.includes('none still runs with 192.0.2.1')]
  }
  try {
    await repository.commit({
      'lab/lab.yaml': 'name: home\nplatform: proxmox\n',
      'lab/networks.yaml': 'lan: { carrier: physical, subnets: [192.0.2.0/30, "fd00:1::/64"] }\n',
    })
    const first = await askAfterRemoving('addresses: { lan: [192.0.2.1/30, "FD00:1:0::5"] }\n')
    assert.equal(first, ['192.0.2.2\nfd00:1::6\n', false])
    assert.equal(await askAfterRemoving('{"addresses":{"lan":"192.0.2.2"}}\n'), ['192.0.2.1\nfd00:1::6\n', true])
  } finally {
    await repository.remove()
  }
})

test.run()
