/** Plaintext secrets in the files of applications. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { renderers } from '../../renderers/index.ts'
import { listRenderedFileChanges } from '../../scripts/lib/bundle/compare.ts'
import { buildFileDiffs } from '../../scripts/lib/bundle/diff.ts'
import { hideSecretsInRendering } from '../../scripts/lib/bundle/hide-secrets.ts'
import { renderLab } from '../../scripts/lib/bundle/render.ts'
import { parseAndValidateLab } from '../../scripts/lib/definition/definition.ts'
import { buildSmallLab, listLabProblems } from '../renderers/small-lab.ts'
import { labValuesToSources } from '../settings/lab-files.ts'

const real = 'Vq7r2LmX90zT'
const composeWith = (variable: string) =>
  `services:\n  db:\n    image: ledger:1.0\n    environment:\n      ${variable}\n`

function buildLab(files: Readonly<Record<string, string>>, secrets: readonly string[] = []) {
  const all = Object.entries({ 'compose.yaml': composeWith('A: b'), ...files })
  return {
    ...buildSmallLab(),
    'services/apps.yaml': { shop: { hosts: ['web'], secrets } },
    ...Object.fromEntries(all.map(([path, text]) => [`apps/shop/${path}`, text])),
  }
}

const listSecretProblems = (...args: Parameters<typeof buildLab>) =>
  listLabProblems(buildLab(...args)).filter(({ rule }) => rule === 'secret-in-file')

for (const [path, text, line, advice] of [
  ['.env', `A=1\nDB_PASSWORD=${real}\n`, 2, 'remove the value'],
  ['compose.yaml', composeWith(`DB_PASSWORD: ${real}`), 5, 'write ${DB_PASSWORD}'],
  ['conf/db.ini', `[db]\ndb_password = ${real}\n`, 2, 'a config with "content"'],
  ['db_password.txt', `${real}\n`, 1, 'environment: DB_PASSWORD'],
] as const) {
  test(`a password in ${path} is an error with its line, and the help names the application's secret`, () => {
    const [problem, ...others] = listSecretProblems({ [path]: text }, ['OTHER'])
    assert.equal(
      [problem?.severity, problem?.file, problem?.line, others],
      ['error', `lab/apps/shop/${path}`, line, []],
    )
    for (const part of [advice, 'secrets: [OTHER, DB_PASSWORD]', 'secrets set apps.shop.DB_PASSWORD'])
      assert.ok(problem!.help.includes(part), problem!.help)
    assert.not.match(JSON.stringify(problem), real)
  })
}

for (const [path, text, secrets, severities] of [
  ['.env', 'DB_PASSWORD=postgres\n', [], ['warning']],
  ['.env', 'DB_PASSWORD=strong-password\n', [], ['warning']],
  ['compose.yaml', composeWith('DB_PASSWORD: ledger'), [], ['warning']],
  ['.env', 'DB_PASSWORD=MyPassword7x41\n', [], ['error']],
  ['.env', 'DB_PASSWORD=postgres\n', ['DB_PASSWORD'], []],
  ['compose.yaml', composeWith('PASSWORD: ${DB_PASSWORD:-postgres}'), ['DB_PASSWORD'], []],
  ['.env', `DB_PASSWORD=${real}\n`, ['DB_PASSWORD'], ['warning']],
  ['other.env', `DB_PASSWORD=${real}\n`, ['DB_PASSWORD'], ['error']],
  ['compose.yaml', composeWith('PASSWORD: ${WORD:-hand}'), [], ['warning']],
  ['compose.yaml', composeWith('PASSWORD: ${WORD:-hand}'), ['WORD'], []],
  ['compose.yaml', composeWith(`PASSWORD: \${WORD:-${real}}`), [], ['error']],
  ['README.md', `DB_PASSWORD=${real}\n`, [], []],
  ['config.example.yml', '# -----BEGIN PRIVATE KEY-----\n# your key\n# -----END PRIVATE KEY-----\n', [], []],
  ['docs/key.pem', `-----BEGIN PRIVATE KEY-----\n${real.repeat(5)}\n-----END PRIVATE KEY-----\n`, [], ['error']],
  ['spf.conf', 'pass = "R_SPF_ALLOW";\n', [], []],
  ['.env.example', `DB_PASSWORD=${real}\n`, [], []],
] as const) {
  test(`${JSON.stringify(text)} in ${path} with the secrets [${secrets.join()}] gives [${severities.join()}]`, () => {
    assert.equal(
      listSecretProblems({ [path]: text }, secrets).map(({ severity }) => severity),
      severities,
    )
  })
}

test('diffs and renderings hide the password, also where nothing says that it is one', () => {
  const render = (files: Record<string, string>) => {
    const { lab } = parseAndValidateLab(labValuesToSources(buildLab(files)), 'lab', renderers, { isLenient: true })
    return renderLab(lab!, renderers, {}).rendering
  }
  const [before, after] = [render({}), render({ '.env': `DB_PASSWORD=${real}\n`, 'note.txt': `use ${real}\n` })]
  for (const shown of [
    buildFileDiffs(before, after, listRenderedFileChanges(before, after)),
    hideSecretsInRendering(after),
  ]) {
    assert.match(JSON.stringify(shown), 'use ***')
    assert.not.match(JSON.stringify(shown), real)
  }
})

test.run()
