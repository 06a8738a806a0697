/** The commands around the account's key, on a lab in a temporary repository. */
import { createPrivateKey } from 'node:crypto'
import { cpSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import * as assert from 'uvu/assert'
import { generateFakeCertificate } from '../../../scripts/lib/secrets/fake-secrets.ts'
import { decryptSecretsFile } from '../../../scripts/lib/secrets/decrypt.ts'
import { formatSopsConfig } from '../../../scripts/lib/secrets/creation-rule.ts'
import { runSecretsSetCommand } from '../../../scripts/commands/secrets-set.ts'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { quorate } from '../../docs/typing.ts'
import { withEnvironment } from '../../tools/environment.ts'
import { suiteWithFolder } from '../../tools/folders.ts'
import { recordingTerminal } from '../../tools/recording-terminal.ts'

const test = suiteWithFolder("the ACME account's key")

function inRepository(title: string, run: () => Promise<void>): void {
  test(title, async ({ folder }) => {
    const [home, repository] = [join(folder, 'home'), join(folder, 'my-lab')]
    mkdirSync(home)
    cpSync(join(repositoryRoot, 'test/labs/certified'), join(repository, 'lab'), { recursive: true })
    writeFileSync(join(repository, 'package.json'), '{}\n')
    writeFileSync(join(repository, '.sops.yaml'), formatSopsConfig('lab/secrets.yaml', []))
    await withEnvironment({ HOME: home, PATH: '/nonexistent' }, repository, async () => {
      assert.is((await quorate(['secrets', 'keygen'])).exit, 0)
      await run()
    })
  })
}

inRepository(
  'the suggested command generates the account key without printing it, and does not overwrite it',
  async () => {
    const [, command = ''] = /quorate (secrets generate \S+)/.exec((await quorate(['secrets', 'check'])).said) ?? []
    assert.is(command, 'secrets generate acme.account')
    const { exit, said } = await quorate(command.split(' '))
    assert.is(exit, 0, said)
    assert.not.match(said, 'PRIVATE KEY')
    const key = (await decryptSecretsFile('lab/secrets.yaml')).get('acme.account') ?? ''
    assert.is(createPrivateKey(key).asymmetricKeyType, 'rsa')
    assert.is((await quorate(['secrets', 'check'])).exit, 0)
    assert.match((await quorate(command.split(' '))).said, '"acme.account" already has a value')
  },
)

inRepository('a name that is both an ACME certificate and a secret is an error for every command', async () => {
  renameSync('lab/services/acme.yaml', 'acme.yaml')
  const options = { lab: 'lab', json: false, positionals: ['haproxy.certificates.wiki'] }
  await runSecretsSetCommand(options, recordingTerminal().terminal, PassThrough.from([generateFakeCertificate()]))
  renameSync('acme.yaml', 'lab/services/acme.yaml')
  for (const command of ['check', 'render --json']) {
    const { exit, said } = await quorate(command.split(' '))
    assert.is(exit, 1, said)
    assert.match(said, '"wiki" is both an ACME certificate and the secret haproxy.certificates.wiki')
  }
})

test.run()
