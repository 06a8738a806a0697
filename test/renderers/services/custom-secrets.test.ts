/** Tests secrets in custom files. They are referenced by name and encrypted, and plaintext secrets are reported. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { custom } from '../../../renderers/custom/index.ts'
import type { Json, Lab } from '../../../renderers/renderer.ts'
import { loadTestLab } from '../lab-folder.ts'

const example = await loadTestLab('example')

function withFile(source: string, text: string, asked: Json = '/root/.my.cnf'): Lab {
  const item = { title: 'A login', hosts: ['dns1'], layer: 'monitoring', files: [asked] }
  return { ...example, files: { [source]: text }, services: { custom: { database: item } } }
}

const found = (lab: Lab) => custom.problems(lab).map(({ rule, severity }) => `${severity} ${rule}`)

test('a custom template can use a secret, and its file is readable only by its owner', () => {
  const text = '[client]\npassword={{ secrets.password }}\n'
  const lab = withFile('dns1/root/.my.cnf.njk', text, { path: '/root/.my.cnf', secrets: ['password'] })
  assert.equal(found(lab), [])
  const file = custom.parts('dns1', custom.settings(lab)['dns1']!)[0]?.files[0]
  assert.is(file?.mode, '0600')
  const hole = { secret: 'custom.database.password', kind: 'text', half: 'whole' }
  assert.equal(file?.text, ['[client]\npassword=', hole, '\n'])
})

test('a plaintext secret in a custom file gets a finding that does not repeat its value', () => {
  for (const line of ['password="new-Winter-2025"', 'API_TOKEN=abcdef123', 'db.password: hunter22']) {
    const lab = withFile('dns1/root/.my.cnf', `[client]\n${line}\n`)
    assert.equal(found(lab), ['warning secret-in-file'], line)
    const [said] = custom.problems(lab)
    assert.match(said?.message ?? '', /line 2 of/)
    assert.not.match(JSON.stringify(said), /Winter|abcdef|hunter/)
  }
  for (const line of ['password=$PASSWORD', 'PasswordAuthentication no', 'password = /etc/pw', 'use_token=false'])
    assert.equal(found(withFile('dns1/root/.my.cnf', `${line}\n`)), [], line)
})

test('"secrets" on a file that is not a template is an error', () => {
  const lab = withFile('dns1/root/.my.cnf', 'user=root\n', { path: '/root/.my.cnf', secrets: ['password'] })
  assert.equal(found(lab), ['error secret-without-template'])
})

test.run()
