/** Edits key files with the real script and as a real account, and tries the keys against a real sshd on loopback. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, lstatSync, mkdirSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { hasSshKey } from '../../renderers/shared/ssh-keys.ts'
import { editKeyFiles, readKeyFiles, type HostShell } from '../../scripts/lib/hosts/client/key-files.ts'
import { expectFailure } from '../tools/assert-refused.ts'
import { publicKeyOf } from '../tools/ssh-keys.ts'
import { testUnlessSkipped } from '../tools/unless.ts'
import { createSshSandbox, openSshSkipReason } from './loopback-sshd.ts'

const withSshd = testUnlessSkipped(openSshSkipReason, test)
const asRoot = testUnlessSkipped(openSshSkipReason ?? (userInfo().uid === 0 ? null : 'needs root'), test)

const sandbox = createSshSandbox()
const root = join(sandbox.folder, 'host')
const nobody = 65_534

function write(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(join(root, path)), { recursive: true })
  writeFileSync(join(root, path), text, { mode })
}
const read = (path: string) => readFileSync(join(root, path), 'utf8')

/** Test doubles give the host its accounts, and sshd's default files. sam has the IDs of the account nobody. */
function resetHost(): HostShell {
  rmSync(root, { recursive: true, force: true })
  chmodSync(sandbox.folder, 0o755)
  const accounts = `root) echo root:x:0:0::/root:/bin/sh ;; sam) echo sam:x:${nobody}:${nobody}::/home/sam:/bin/sh ;;`
  write('bin/getent', `#!/bin/sh\ncase $2 in ${accounts} *) exit 2 ;; esac\n`, 0o755)
  write('bin/sshd', '#!/bin/sh\necho authorizedkeysfile .ssh/authorized_keys %h/.ssh/authorized_keys2\n', 0o755)
  const env = { PATH: `${root}/bin:/usr/bin:/bin`, QUORATE_ROOT: root }
  return {
    host: 'box',
    run([program = '', ...args]) {
      const { status, stdout, stderr } = spawnSync(program, args, { env, encoding: 'utf8' })
      return Promise.resolve({ exit: status ?? 1, stdout, stderr })
    },
  }
}

async function findLines(shell: HostShell, user: string, key: string) {
  const { files } = await readKeyFiles(shell, [user])
  return files.flatMap(({ path, lines }) =>
    lines.filter((line) => hasSshKey([line], key)).map((line) => ({ user, path, line })),
  )
}

withSshd('sshd rejects a key once its copies are removed, and accepts it once they are back', async () => {
  const shell = resetHost()
  const [lost = '', kept = ''] = ['lost', 'kept'].map((name) => readFileSync(`${sandbox.key(name)}.pub`, 'utf8').trim())
  const bare = lost.split(' ').slice(0, 2).join(' ')
  const others = `# ${lost}\r\n${kept}\r\n`
  write('root/.ssh/authorized_keys', `${bare}\r\n${others}no-pty,from="127.0.0.1" ${bare} Zoë's laptop\r\n`, 0o640)
  write('root/.ssh/authorized_keys2', `\t${bare.replace(' ', '\t')}`)

  const files = `AuthorizedKeysFile ${root}/root/.ssh/authorized_keys ${root}/root/.ssh/authorized_keys2`
  const { port, pin } = await sandbox.sshd(sandbox.key('kept'), files)
  write('known_hosts', pin)
  const canLogIn = (name: string) => {
    const options = [
      'BatchMode=yes',
      'IdentitiesOnly=yes',
      'IdentityAgent=none',
      `UserKnownHostsFile=${root}/known_hosts`,
    ]
    const args = ['-F', 'none', '-i', sandbox.key(name), '-p', String(port), ...options.map((each) => `-o${each}`)]
    return spawnSync('ssh', [...args, '127.0.0.1', 'true']).status === 0
  }
  assert.ok(canLogIn('lost'))

  const copies = await findLines(shell, 'root', lost)
  await editKeyFiles(shell, { saved: copies, remove: copies })
  assert.equal([canLogIn('lost'), canLogIn('kept')], [false, true])
  assert.is(read('root/.ssh/authorized_keys'), others)
  assert.is(statSync(join(root, 'root/.ssh/authorized_keys')).mode & 0o777, 0o640)

  const { saved } = await readKeyFiles(shell, [])
  await editKeyFiles(shell, { add: [...saved, ...saved] })
  assert.equal(await findLines(shell, 'root', lost), copies)
  assert.ok(canLogIn('lost'))
})

const [sam, anna] = [publicKeyOf('sam'), publicKeyOf('anna')]
const both = `${sam}\n${anna}\n`
const giveToSam = () => execFileSync('chown', ['-hR', `${nobody}:${nobody}`, join(root, 'home/sam')])
const revokeSam = async (shell: HostShell) => await editKeyFiles(shell, { remove: await findLines(shell, 'sam', sam) })

asRoot("a user's link to their own file is followed, and the file stays theirs", async () => {
  const shell = resetHost()
  write('home/sam/dotfiles/keys', both, 0o600)
  mkdirSync(join(root, 'home/sam/.ssh'))
  symlinkSync('../dotfiles/keys', join(root, 'home/sam/.ssh/authorized_keys'))
  giveToSam()

  await revokeSam(shell)
  assert.is(read('home/sam/dotfiles/keys'), `${anna}\n`)
  assert.is(statSync(join(root, 'home/sam/dotfiles/keys')).uid, nobody)
  assert.ok(lstatSync(join(root, 'home/sam/.ssh/authorized_keys')).isSymbolicLink())
})

asRoot("a user's link to root's file or folder changes nothing of root's", async () => {
  const shell = resetHost()
  write('root/.ssh/authorized_keys', both)
  mkdirSync(join(root, 'home/sam/.ssh'), { recursive: true })
  symlinkSync(join(root, 'root/.ssh/authorized_keys'), join(root, 'home/sam/.ssh/authorized_keys'))
  giveToSam()
  await revokeSam(shell)
  assert.equal([read('home/sam/.ssh/authorized_keys'), read('root/.ssh/authorized_keys')], [`${anna}\n`, both])

  rmSync(join(root, 'home/sam/.ssh'), { recursive: true })
  symlinkSync(join(root, 'root/.ssh'), join(root, 'home/sam/.ssh'))
  await expectFailure(revokeSam(shell))
  assert.is(read('root/.ssh/authorized_keys'), both)

  chmodSync(join(root, 'root/.ssh/authorized_keys'), 0o600)
  assert.equal(await findLines(shell, 'sam', sam), [])
})

asRoot('a file that the administrator keeps from its user is edited, and stays protected', async () => {
  const shell = resetHost()
  mkdirSync(join(root, 'home/sam'), { recursive: true })
  giveToSam()
  write('home/sam/.ssh/authorized_keys', both)

  await revokeSam(shell)
  const { uid, mode } = statSync(join(root, 'home/sam/.ssh/authorized_keys'))
  assert.equal([read('home/sam/.ssh/authorized_keys'), uid, mode & 0o777], [`${anna}\n`, 0, 0o644])
})

test('the shared file is not taken for empty while /etc/pve is not mounted', async () => {
  const shell = resetHost()
  mkdirSync(join(root, 'root/.ssh'), { recursive: true })
  symlinkSync(join(root, 'etc/pve/priv/authorized_keys'), join(root, 'root/.ssh/authorized_keys'))
  assert.match((await expectFailure(readKeyFiles(shell, ['root']))).message, '/etc/pve')
})

test.after(() => sandbox.close())
test.run()
