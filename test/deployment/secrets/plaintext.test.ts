/** On simulated hosts, no report shows a secret in plain text that the lab has accepted, or that a host has. */
import { randomBytes } from 'node:crypto'
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { useAndClose } from '../../tools/closing.ts'
import { runCommandLine } from '../labs/cli-lab.ts'
import { buildGitLabFiles, startGitLab } from '../labs/git-lab.ts'

const generate = () => `Kq7${randomBytes(8).toString('hex')}`
const [first, second, handWritten] = [generate(), generate(), generate()]
/** A plain word cannot be hidden everywhere, so each report must recognise its place. */
const word = 'sunflower'
const path = '/etc/app.conf'

function buildLab(password: string, commands: object = {}) {
  const app = { hosts: ['n1'], layer: 'monitoring', soak: 0, files: [path], ...commands }
  const files = buildGitLabFiles(['n1'], JSON.stringify({ app }), {
    [`n1${path}`]: `password=${password}\npass=${word}\n`,
  })
  const accepted = 'acceptWarnings: [{ rule: secret-in-file, subject: custom.app, reason: A test }]\n'
  return { ...files, 'lab.yaml': `${files['lab.yaml']}${accepted}` }
}

test('deploy, drift, status and pull show no secret, also if a command fails and prints one', () =>
  useAndClose(startGitLab(buildLab(first)), async (lab) => {
    const quorate = async (line: string) => {
      const result = await runCommandLine(lab.reach, `${line} --lab ${lab.lab}`)
      for (const value of [first, second, handWritten, word])
        assert.not.ok(result.printed.includes(value), `${line} shows ${value}:\n${result.printed}`)
      return result
    }

    await lab.commit(buildLab(first, { onChange: [{ run: ['true', '--password', word] }] }))
    await quorate('deploy')
    const deployed = await quorate('deploy --apply')
    assert.is(deployed.exit, 0, deployed.printed)
    assert.is(lab.read('n1', path), `password=${first}\npass=${word}\n`)

    const run = ['sh', '-c', `echo "bad line: $0" >&2; exit 1`, `pass=${word}`, '--password', word]
    for (const commands of [{ onChange: [{ run }] }, { check: [{ title: 'valid', run }] }]) {
      await lab.commit(buildLab(second, commands))
      const failed = await quorate('deploy --apply --json')
      assert.is.not(failed.exit, 0)
      assert.match(failed.printed, '--password ***')
    }

    await lab.commit(buildLab(first))
    appendFileSync(join(lab.hosts.folder('n1'), path), `token=${handWritten}\n`)
    const refused = (await quorate('deploy --apply')).printed
    assert.match(refused, '+token=***', refused)
    for (const command of ['drift', 'drift --json', 'deploy --json', 'status --json', 'pull', 'pull --json'])
      await quorate(command)
  }))

test.run()
