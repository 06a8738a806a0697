/** Follows the advice of messages about custom items, on a simulated host. */
import { lstatSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { useAndClose } from '../../tools/closing.ts'
import { startGitLab, type GitLab, type GitLabFiles } from '../../deployment/labs/git-lab.ts'
import { labWithItem } from './boot-lab.ts'

async function deploy(lab: GitLab, files: GitLabFiles | null, expectedExit: number): Promise<string> {
  if (files !== null) await lab.commit(files)
  const { exit, out, note } = await lab.deploy({ adopt: true })
  assert.is(exit, expectedExit, out + note)
  return (out + note).replaceAll(/\s+/g, ' ')
}

const onChange = ['enable', 'start', 'reload'].map((verb) => ({ unit: 'nftables.service', do: verb }))
const firewall = (comment: string, keys = {}) =>
  labWithItem({ '/etc/nftables.conf': `# ${comment}\ntable inet own {\n}\n` }, { layer: 'access', ...keys })

test('a firewall that is not running is enabled only by a step, which tests its rules', () =>
  useAndClose(startGitLab(firewall('one', { onChange })), async (lab) => {
    const link = join(lab.hosts.folder('n1'), 'etc/systemd/system/multi-user.target.wants/nftables.service')
    const isEnabled = () => lstatSync(link, { throwIfNoEntry: false }) !== undefined
    rmSync(link, { force: true })
    await deploy(lab, firewall('one'), 0)
    for (const files of [firewall('one', { onChange: onChange.slice(0, 1) }), null]) {
      const output = await deploy(lab, files, 0)
      assert.not(isEnabled(), output)
      assert.match(output, /nftables.service was not enabled.*add a comment/)
    }
    await deploy(lab, firewall('one', { onChange }), 0)
    assert.ok(isEnabled())
    rmSync(link)
    await deploy(lab, null, 0)
    assert.ok(isEnabled(), 'a running firewall is repaired')
  }))

test('after a failed step, a commit that gives the step more time is deployed without --at', () =>
  useAndClose(startGitLab(labWithItem({})), async (lab) => {
    const probe = [{ title: 'never', run: ['false'], withinSeconds: 0 }]
    const item = (maxSeconds: number, keys: object = { probe }) =>
      labWithItem({ '/etc/app.conf': 'a\n' }, { onChange: [{ run: ['true'] }], maxSeconds, ...keys })
    await deploy(lab, labWithItem({ '/etc/app.conf': 'old\n' }), 0)
    await deploy(lab, item(20), 3)
    assert.match(await deploy(lab, item(10), 4), 'would repeat its failed step unchanged')
    await deploy(lab, item(30), 3)
    const files = item(30, {})
    await deploy(lab, { ...files, 'lab.yaml': `${files['lab.yaml']}timeoutFactor: 2\n` }, 0)
  }))

test.run()
