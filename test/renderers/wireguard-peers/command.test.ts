/** Runs `quorate peer` and `quorate deploy` against simulated hosts, whose WireGuard and nftables are test doubles. */
import { randomBytes } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { createSecretSource } from '../../../scripts/lib/secrets/sources.ts'
import { wallClock } from '../../../scripts/lib/clock.ts'
import { runPeerCommand, type PeerCommandOptions } from '../../../scripts/commands/peer.ts'
import { assertContract } from '../../contracts/contract.ts'
import { buildGitLabFiles, startGitLab, type GitLab } from '../../deployment/labs/git-lab.ts'
import { ageLines, writeSopsText } from '../../secrets/sops-writer.ts'
import { useAndClose } from '../../tools/closing.ts'
import { expectFailure } from '../../tools/assert-refused.ts'
import { withTempFolder } from '../../tools/folders.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'
import { applyLabEdit } from '../../rehearsal/edited-lab.ts'
import { generateDeviceKeys } from './device-keys.ts'

const device = generateDeviceKeys()
const { 'services/custom.yaml': _custom, ...nodes } = buildGitLabFiles(['n1', 'n2'], '', {})
const withPeer = {
  ...nodes,
  'services/wireguard.yaml': `peers: { laptop: { publicKey: ${device.publicKey}, reach: [nodes] } }\n`,
}
const keyPath = '/etc/wireguard/wg-peers.d/key'

async function runPeer(lab: Pick<GitLab, 'lab' | 'reach'>, options: Partial<PeerCommandOptions> = {}) {
  const { printed, terminal } = recordingTerminal({ columns: 120 })
  const all = { lab: lab.lab, positionals: ['laptop'], host: [], json: false, ...options }
  return { exit: await runPeerCommand(all, terminal, lab.reach), ...printed }
}

function nodePublicKey(lab: GitLab, node: string): string {
  return createSecretSource(() => lab.read(node, keyPath)?.trim() ?? '').value(node, 'x25519-key-pair', 'public')
}

async function checkPrivateKeyHandling(lab: GitLab, folder: string): Promise<void> {
  const [privateKey, out] = [join(folder, 'private.key'), join(folder, 'profiles')]
  const refusal = async (options: Partial<PeerCommandOptions>) =>
    (await expectFailure(() => runPeer(lab, options))).failure
  writeFileSync(privateKey, generateDeviceKeys().privateKey)
  assert.is((await refusal({ privateKey })).code, 'usage')
  assert.not.match(JSON.stringify(await refusal({ privateKey: device.privateKey })), device.privateKey)
  writeFileSync(privateKey, `${device.privateKey}\n`)
  assert.is((await refusal({ privateKey, out: join(lab.lab, 'new/profiles') })).code, 'unsafe-path')
  assert.is((await refusal({ privateKey: join(lab.lab, 'lab.yaml') })).code, 'unsafe-path')
  assert.is((await refusal({ positionals: ['laptpo'] })).next, 'did you mean "laptop"?')
  assert.is((await refusal({ host: ['n3'] })).code, 'unknown-host')

  const saved = await runPeer(lab, { privateKey, out, json: true })
  assertContract('peer', JSON.parse(saved.out))
  assert.not.match(saved.out + saved.note, device.privateKey)
  assert.match(readFileSync(join(out, 'n2.conf'), 'utf8'), `PrivateKey = ${device.privateKey}\n`)
  assert.is(statSync(join(out, 'n2.conf')).mode & 0o777, 0o600)
  rmSync(join(out, 'n1.conf'))
  assert.is((await refusal({ out })).code, 'folder-not-empty')
  assert.equal(readdirSync(out), ['n2.conf'])
}

test('profiles have the deployed keys, even after a rotation or with a node down, and removing the peers cleans up', () =>
  useAndClose(startGitLab(withPeer), async (lab) => {
    await lab.commit(withPeer)
    const early = await runPeer(lab)
    assert.equal([early.exit, early.out], [4, ''])
    assert.match(early.note, 'quorate deploy --apply')

    assert.is((await lab.deploy()).exit, 0)
    const printed = await runPeer(lab)
    assert.is(printed.exit, 0)
    assert.equal(printed.out.match(/(?<=PublicKey = ).*/g), [nodePublicKey(lab, 'n1'), nodePublicKey(lab, 'n2')])
    assert.match(printed.out, 'PrivateKey = YOUR_PRIVATE_KEY')
    await withTempFolder((folder) => checkPrivateKeyHandling(lab, folder))

    rmSync(join(lab.hosts.folder('n1'), 'var/lib/quorate/keys/wireguard.peers.n1.pem'))
    assert.is((await lab.deploy({ acceptKey: ['wireguard.peers.n1'] })).exit, 0)
    assert.not.match(printed.out, nodePublicKey(lab, 'n1'))
    assert.match((await runPeer(lab, { host: ['n1'] })).out, nodePublicKey(lab, 'n1'))

    lab.hosts.node('n2').refuse()
    const partial = await runPeer(lab, { json: true })
    const document = JSON.parse(partial.out) as Record<'profiles' | 'missing', readonly { node: string }[]>
    assertContract('peer', document)
    assert.equal([partial.exit, document.profiles.length, document.missing[0]?.node], [4, 1, 'n2'])
    lab.hosts.node('n2').accept()

    await lab.commit({ ...nodes, 'services/wireguard.yaml': 'peers: {}\n' })
    assert.is((await lab.deploy()).exit, 0)
    assert.not.ok(existsSync(join(lab.hosts.folder('n1'), keyPath)))
    assert.is(lab.read('n1', '/run/sim/nft'), '')
  }))

test('with "keys: secrets", a profile is printed without contacting a host', () =>
  withTempFolder(async (folder) => {
    const [identity, dataKey, node] = [await generateIdentity(), randomBytes(32), generateDeviceKeys()]
    const age = await ageLines([await identityToRecipient(identity)], dataKey)
    const files = {
      ...withPeer,
      'services/wireguard.yaml': `${withPeer['services/wireguard.yaml']}remoteAccess: { keys: secrets }\n`,
      'secrets.yaml': writeSopsText([['wireguard.peers.n1', node.privateKey]], { key: dataKey, age }),
    }
    const lab = join(folder, 'lab')
    for (const [path, text] of Object.entries(files)) applyLabEdit(lab, [path, null, text])
    const reach = { connect: () => Promise.reject(new Error('no host may be contacted')), clock: wallClock }
    process.env['SOPS_AGE_KEY'] = identity
    const { out } = await runPeer({ lab, reach }, { host: ['n1'] }).finally(() => delete process.env['SOPS_AGE_KEY'])
    assert.match(out, `PublicKey = ${node.publicKey}\n`)
    assert.not.match(out, node.privateKey)
  }))

test.run()
