/** The guide's example, deployed as it is written, and then changed in each way that the guide describes. */
import * as assert from 'uvu/assert'
import { readPage } from '../../docs/manual.ts'
import { listReplaced, type DockerLab } from './docker-lab.ts'

const blocks = readPage('docs/guides/applications.md').matchAll(
  /^# lab\/((?:services|apps)\/\S+)\n([^]*?)(?=^```|\n^# lab\/)/gm,
)
const example = Object.fromEntries([...blocks].map(([, path = '', text = '']) => [path, text]))
const composeFile = 'apps/grafana/compose.yaml'
const settingsFile = 'apps/grafana/grafana.ini'
const withTag = (tag: string) => ({ [composeFile]: example[composeFile]!.replace('12.1.0', tag) })

const secret = 'apps.grafana.ADMIN_PASSWORD'
const password = `it's "$HOME" \\n #ünï\${x} \\`
const health = '3000/api/health'

/** The project that an administrator has started by hand, under another name and in another folder. It has no password. */
const byHand = example[composeFile]!.replace('3000:3000', '3001:3000').replace(/ +environment:\n.*\n/, '')
const byHandEntry = (keys: string) => ({
  'services/apps.yaml': `${example['services/apps.yaml']}metrics: { hosts: [docker]${keys} }\n`,
})

/** Each builds on the one before. */
export const guideSteps: Record<string, (lab: DockerLab) => Promise<void>> = {
  async 'the example installs Docker and runs, and a second run has nothing to do'(lab) {
    await lab.sh('! command -v docker')
    await lab.workstation.write(example)
    assert.is((await lab.workstation.quorate('secrets', 'generate', secret)).exit, 0)
    await lab.merge({})
    await lab.expectAnswer(health, `old ${await lab.workstation.getSecret(secret)} old`)
    await lab.expectAnswer('3000/api/settings', example[settingsFile]!)

    const containers = await lab.listContainers()
    assert.match(await lab.deploy(), /nothing to do|up to date/i)
    await lab.sh('cd /opt/grafana && docker compose up --detach')
    assert.equal(await lab.listContainers(), containers, 'Compose by hand agrees with the deployment')
    assert.is(await lab.sh('stat -c %a /opt/grafana/.env'), '600')
    assert.match((await lab.quorate('status')).output, 'grafana/grafana:12.1.0')
  },

  async 'a changed file, a restored file and a changed secret reach the container, and nothing is pulled again'(lab) {
    const pulls = lab.pulls.length
    await lab.merge({ [settingsFile]: '[users]\r\ndefault_theme = dark' })
    await lab.expectAnswer('3000/api/settings', '[users]\r\ndefault_theme = dark')

    await lab.sh('echo by hand >>/opt/grafana/grafana.ini')
    await lab.deploy(0, '--override', 'n1:/opt/grafana/grafana.ini')
    await lab.expectAnswer('3000/api/settings', '[users]\r\ndefault_theme = dark')

    await lab.workstation.setSecret(secret, password)
    await lab.merge({})
    await lab.expectAnswer(health, `old ${password} old`)
    assert.is(lab.pulls.length, pulls)
  },

  async 'a wrong tag and an unknown key leave the container alone'(lab) {
    const containers = await lab.listContainers()
    await lab.workstation.commit('Mistype the tag', withTag('12.1.O'))
    const { exit, output } = await lab.quorate('deploy', '--apply')
    assert.is.not(exit, 0)
    assert.match(output, 'grafana/grafana:12.1.O')
    assert.not.match(output, 'armed')

    assert.match(await lab.merge({ ...withTag('12.1.0\n    prots: []'), [settingsFile]: '[users]\n' }, 3), 'prots')
    assert.equal(await lab.listContainers(), containers)
  },

  async 'a crash loop is rolled back, and the report has its log without the secret'(lab) {
    const output = await lab.merge(withTag('12.6.6'), 3)
    assert.match(output, 'cannot log in with')
    assert.not.match(output, 'ünï')
    await lab.expectAnswer(health, `old ${password} old`)
  },

  async 'an update keeps the volume, also over a power cut'(lab) {
    await lab.merge(withTag('12.1.1'))
    await lab.expectAnswer(health, `new ${password} old`)
    await lab.powerCycle()
    await lab.expectAnswer(health, `new ${password} old`)
    assert.is((await lab.quorate('drift')).exit, 0)
  },

  async 'a takeover is refused without its keys, returns to the old project if it fails, and keeps the data'(lab) {
    await lab.sh(`mkdir -p /home/admin/graphs && cd /home/admin/graphs && echo mine >grafana.ini
cat >compose.yaml <<'END'\n${byHand}END\ndocker compose up --detach`)
    await lab.expectAnswer('3001/api/health', 'old  old')

    const files = { 'apps/metrics/compose.yaml': byHand, 'apps/metrics/grafana.ini': 'mine\n' }
    await lab.workstation.commit('Take the project over', { ...files, ...byHandEntry('') })
    const refusal = await lab.quorate('deploy', '--apply')
    assert.is.not(refusal.exit, 0)
    assert.match(refusal.output, 'project: graphs')

    const crashing = { 'apps/metrics/compose.yaml': byHand.replace('12.1.0', '12.6.6') }
    await lab.merge({ ...crashing, ...byHandEntry(', project: graphs, path: /home/admin/graphs') }, 3, '--adopt')
    await lab.expectAnswer('3001/api/health', 'old  old')
    await lab.expectAnswer('3001/api/settings', 'mine\n')

    const containers = await lab.listContainers()
    await lab.merge({ 'apps/metrics/compose.yaml': byHand.replace('12.1.0', '12.1.1') }, 0, '--adopt')
    await lab.expectAnswer('3001/api/health', 'new  old')
    assert.equal(listReplaced(containers, await lab.listContainers()), ['graphs-grafana-1'])
  },

  async 'a removal stops the containers for good and keeps Docker, and its revert has the data'(lab) {
    await lab.merge({ 'services/apps.yaml': null, apps: null })
    assert.equal(await lab.listContainers(), {})
    await lab.powerCycle()
    assert.equal(await lab.listContainers(), {})

    await lab.revert()
    await lab.deploy()
    await lab.expectAnswer(health, `new ${password} old`)
    await lab.expectAnswer('3001/api/health', 'new  old')
    assert.match(await lab.deploy(), /nothing to do|up to date/i)
  },
}
