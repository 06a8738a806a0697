/** Removing the secrets from as-found files, and inserting them again. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import type { SecretPlaceholder } from '../../renderers/renderer.ts'
import { fillPlaceholders } from '../../scripts/lib/bundle/fill-placeholders.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { importedSecretSource } from '../../scripts/lib/inventory/compare-files.ts'
import { sampleFile, sampleHost, sampleLab, samplePart, toyRenderer } from '../bundle/sample.ts'
import { collectAsFoundFiles } from '../../scripts/lib/inventory/as-found-files.ts'

const placeholder = (secret: string): SecretPlaceholder => ({ secret, kind: 'text', half: 'whole' })
const renderer = toyRenderer(() => [
  samplePart('toy', [sampleFile('/etc/toy', [placeholder('toy.one'), '\n', placeholder('toy.password'), '\n'])]),
])
const at = { host: 'a', path: '/etc/toy', line: 1 }

function found(text: string, one: string, other: string) {
  const secrets = [
    { id: 'toy.one', value: one, at },
    { id: 'toy.password', value: other, at },
  ]
  const { rendering } = renderLab(sampleLab([sampleHost('a')]), [renderer], {})
  const hosts = [
    {
      name: 'a',
      platform: 'debian' as const,
      debian: '12.9',
      enabled: [],
      files: { '/etc/toy': { text, mode: '0644', owner: 'root:root' } },
    },
  ]
  const compared = { ...at, service: 'toy', same: 'other', notes: [], changes: null } as const
  return {
    secrets,
    asFound: collectAsFoundFiles(rendering, { hosts, compared: [compared], secrets, seenSecrets: secrets, remarks: [] })
      .texts,
  }
}

for (const [one, other] of [
  ['hunter22', 'secret'],
  ['secret', 'password'],
  ['hunter', 'hunter22'],
] as const) {
  test(`the secrets "${one}" and "${other}" become placeholders, and filling them restores the original text`, () => {
    const text = `# mine\nfirst ${one}\nsecond ${other}\n`
    const { secrets, asFound } = found(text, one, other)
    assert.equal(asFound, { 'a/etc/toy': '# mine\nfirst <secret toy.one>\nsecond <secret toy.password>\n' })
    const { rendering } = renderLab(sampleLab([sampleHost('a')], { asFound }), [renderer], {})
    const [own] = rendering.hosts['a']?.parts[0]?.files ?? []
    assert.is(fillPlaceholders(rendering.contents[own?.content ?? ''] ?? [], importedSecretSource(secrets), {}), text)
  })
}

test('a file that may contain an unknown secret is left unmanaged', () => {
  assert.equal(found('first hunter22\nsecond hunter23\npassword hunter24\n', 'hunter22', 'hunter23').asFound, {
    'a/etc/toy': '',
  })
})

test.run()
