/** Which packages a host gets for Docker, and which images it pulls. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { listApplications } from '../../../scripts/lib/bundle/item-projects.ts'
import { chooseDockerPackages } from '../../../scripts/lib/deploy/apps/installation.ts'
import { adviseOnPull, listMissingImages } from '../../../scripts/lib/deploy/apps/pulls.ts'
import { parseSurvey } from '../../../scripts/lib/deploy/apps/survey.ts'
import { asFailure } from '../../../scripts/lib/failure.ts'
import { renderAppLab, shopCompose } from '../../deployment/labs/app-lab.ts'

const lab = renderAppLab()
const debian13 = ['ID debian', 'VERSION_ID 13']

/** Returns the packages, or the advice of the refusal. */
function choose(lines: readonly string[], target = lab): string {
  try {
    return chooseDockerPackages('docker', parseSurvey(lines.join('\n')).programs, target).join(' ')
  } catch (error) {
    return `refused: ${asFailure(error).failure.next}`
  }
}

test('a host with Compose 2 or later keeps its Docker', () => {
  for (const version of ['2.26.1-4', 'v2.5.0', '5.0.1', 'dev'])
    assert.is(choose(['ID debian', 'VERSION_ID 12', 'docker', `compose ${version}`]), '')
})

test('a host without Docker gets that of its distribution, with AppArmor if its kernel has that', () => {
  assert.is(choose(debian13), 'docker.io docker-cli docker-compose containerd ca-certificates')
  assert.is(
    choose(['ID ubuntu', 'VERSION_ID 24.04', 'apparmor']),
    'docker.io docker-compose-v2 containerd ca-certificates apparmor',
  )
})

test("the distribution's Docker gets only what it lacks", () => {
  assert.is(choose([...debian13, 'docker', 'package docker.io', 'package docker-cli']), 'docker-compose')
})

test('another Docker is never replaced', () => {
  assert.match(choose([...debian13, 'docker', 'package docker-ce']), /^refused: .* docker-compose-plugin/)
  assert.match(choose([...debian13, 'docker']), /^refused: install the Compose plugin/)

  const item = 'engine: { hosts: [docker], packages: [docker-ce], files: [/etc/docker/daemon.json] }\n'
  const withItem = renderAppLab({ 'services/custom.yaml': item, 'files/docker/etc/docker/daemon.json': '{}\n' })
  assert.match(choose(debian13, withItem), /^refused: deploy that item/)
})

test('Debian 12 is refused, and so are packages that are installed but do not work', () => {
  assert.match(choose(['ID debian', 'VERSION_ID 12']), /^refused: upgrade docker to Debian 13/)
  const installed = ['docker.io', 'docker-cli', 'docker-compose'].map((name) => `package ${name}`)
  assert.match(choose([...debian13, 'docker', ...installed]), /^refused: .*--reinstall/)
})

test('a tag that the host has is pulled only for another architecture', () => {
  const list = (platform: string) => {
    const compose = shopCompose.replace('web:1.0', `web:1.0\n    platform: ${platform}`)
    const apps = listApplications(renderAppLab({ 'apps/shop/compose.yaml': compose }).hosts['docker'])
    const present = new Map(['shop/web:1.0', 'shop/db:1.0'].map((image) => [image, 'linux/amd64']))
    return listMissingImages(apps, present)
  }
  assert.equal(list('linux/x86_64'), [])
  assert.equal(list('linux/arm64/v8'), [{ image: 'shop/web:1.0', platform: 'linux/arm64/v8', applications: ['shop'] }])
})

test('the advice after a failed pull follows its cause', () => {
  const advise = (image: string, cause: string) =>
    adviseOnPull('vm', { image, platform: undefined, applications: ['shop'] }, cause)
  assert.match(
    advise('git.example:5000/a/b:1', 'no basic auth credentials'),
    '"docker login git.example:5000" as root on vm',
  )
  assert.match(
    advise('a/b:1', 'pull access denied for a/b, repository does not exist'),
    /name .* "docker login" as root/,
  )
  assert.match(advise('a/b:1', 'toomanyrequests: You have reached your pull rate limit'), /^wait/)
  assert.match(advise('a/b:1', 'write /var/lib/docker/tmp/x: no space left on device'), 'larger disk')
  assert.match(advise('a/b:1', 'dial tcp: lookup registry-1.docker.io: no such host'), 'DNS')
})

test.run()
