/** Follows advice that reverts or replaces something. Git is real, and the results of key scans are test doubles. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { writeProfileFiles } from '../../scripts/commands/peer.ts'
import { createUntrustedHostKeyError } from '../../scripts/lib/ssh/connect-errors.ts'
import { parseKnownHosts, sshKeyFingerprint } from '../../scripts/lib/ssh/known-hosts.ts'
import { pinHostKeys } from '../../scripts/lib/ssh/trust/pin-host-keys.ts'
import { revertInstructions } from '../../scripts/lib/review/github/revert-branch.ts'
import { createTemporaryRepository } from '../bundle/temporary-repository.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { withTempFolder } from '../tools/folders.ts'
import { fakePublicKeyBlob } from './public-key.ts'

test('the suggested revert commands undo a merge and earlier commits, but keep workflows and later commits', async () => {
  const repository = await createTemporaryRepository()
  const { git, folder } = repository
  try {
    git('config', 'user.name', 'Test')
    git('config', 'user.email', 'test@example.org')
    git('remote', 'add', 'origin', folder)
    git('update-ref', 'refs/quorate/deployed', await repository.commit({ 'lab/a': 'good\n', '.github/w': 'old\n' }))
    await repository.commit({ 'lab/a': 'bad\n', '.github/w': 'new\n' })
    git('switch', '-qc', 'change')
    await repository.commit({ 'lab/b': 'bad\n' })
    git('switch', '-q', 'main')
    git('merge', '-q', '--no-ff', '-m', 'merge', 'change')
    const [advice = ''] = revertInstructions(git('rev-parse', 'HEAD').trim(), 'refused', null)
    await repository.commit({ 'lab/c': 'later\n' })
    execFileSync('/bin/sh', ['-c', /`(.*)`/.exec(advice)?.[1] ?? 'false'], { cwd: join(folder, 'lab'), stdio: 'pipe' })
    git('merge', '-q', '-m', 'merge', 'main')
    assert.is(git('grep', '.'), '.github/w:new\nlab/a:good\nlab/c:later\n')
  } finally {
    await repository.remove()
  }
})

const [oldKey, newKey] = [fakePublicKeyBlob('old'), fakePublicKeyBlob('new')]
const oldPin = `192.0.2.1 ssh-ed25519 ${oldKey.toString('base64')}\n`

/** Pins the key that pve1 presents, with --replace if the advice has it. */
function trust(key: Buffer, text: string, advice: string) {
  const replace = advice.match(/(?<=--replace )\w+/g) ?? []
  const confirmed = new Map([['pve1', [sshKeyFingerprint(key)]]])
  const scan = { endpoint: { address: '192.0.2.1', port: 22, user: 'root' }, keys: [key], why: null }
  const request = { optional: [], hosts: ['pve1'], confirmed, from: null, replace }
  const pinned = pinHostKeys(request, new Map([['pve1', [scan]]]), text, parseKnownHosts(text))
  return parseKnownHosts(pinned.text).keysFor('192.0.2.1', 22).checkKey(key)
}

test('a changed host key is pinned as the connection error suggests', () => {
  const { next } = createUntrustedHostKeyError('pve1', '192.0.2.1', 22, newKey, 'changed').failure
  assert.is(trust(newKey, oldPin, next), 'known')
})

test('peer does not suggest removing a profile, which may have the only copy of a private key', () =>
  withTempFolder(async (folder) => {
    writeFileSync(join(folder, 'n1.conf'), 'PrivateKey = filled in manually\n')
    const { failure } = await expectFailure(async () =>
      writeProfileFiles(folder, [{ node: 'n1', file: null, text: '' }]),
    )
    assert.not.match(failure.next, 'remove')
    assert.match(failure.next, 'private key')
  }))

test.run()
