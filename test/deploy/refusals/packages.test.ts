/** An installation of packages counts only if the host confirms it. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { assertRefused } from '../../tools/assert-refused.ts'
import type { DeployEvent } from '../../../scripts/lib/hosts/event.ts'
import {
  runAptJob,
  finishInterruptedInstallation,
  installMissingPackages,
} from '../../../scripts/lib/hosts/packages/install-packages.ts'
import { packageInstallFailedError } from '../../../scripts/lib/hosts/packages/install-errors.ts'
import { FailureError } from '../../../scripts/lib/failure.ts'
import { renderSmallLab } from '../../deployment/labs/small-lab.ts'
import {
  encodeBase64Text,
  refusalReply,
  createScriptedHosts,
  type ReplyScript,
} from '../../deployment/scripted-hosts.ts'

const target = { ...renderSmallLab({ body: 'one' }), packages: 'install' } as const
const plan = ['plan', encodeBase64Text('Inst web (1 Debian:13/stable [all])\n')]

/** The package is missing on n1, even after apt has exited with `exit`. */
function installing(exit: number, more: ReplyScript = {}) {
  const works: string[] = []
  const hosts = createScriptedHosts({
    look: [['missing', '/usr/sbin/web']],
    packages({ words }) {
      works.push(...words)
      return []
    },
    installing: () =>
      works.at(-1) === 'plan' ? [['installing', 'plan', '0'], plan] : [['installing', 'install', String(exit)]],
    ...more,
  })
  return { works, ended: installMissingPackages(hosts, target, 'n1') }
}

test('an installation fails if apt succeeds and the program is still missing', () =>
  assertRefused(installing(0).ended, 'prerequisite-missing', ['web', 'n1']))

test('an installation is not retried after apt fails', async () => {
  const { works, ended } = installing(100)
  await assertRefused(ended, 'package-install-failed', ['web', 'n1'])
  assert.equal(works, ['plan', 'install'])
})

test("apt's output is reported only if apt fails, but the start and the end of an installation always are", async () => {
  const reportOf = async (exit: number) => {
    const lines: string[] = []
    const log = ['log', encodeBase64Text('Unpacking web (1) ...\nSetting up web (1) ...\n')]
    const hosts = createScriptedHosts({
      packages: [],
      installing: ({ words }) => [['installing', 'install', String(exit)], ...(words.includes('0') ? [log] : [])],
    })
    const report = (event: DeployEvent) => void lines.push('detail' in event ? event.detail : '')
    await runAptJob({ ...hosts, report }, 'n1', { action: 'install', packages: ['web'] })
    return lines
  }
  assert.equal(await reportOf(0), ['installing web', 'installed web'])
  assert.equal(await reportOf(100), ['installing web', 'Unpacking web (1) ...', 'Setting up web (1) ...'])
})

test('a host that refuses to list missing packages is not taken to have them all', () =>
  assertRefused(installing(0, { look: refusalReply('no room') }).ended, 'host-refused', ['n1', 'no room']))

test('an installation in an unknown state is refused', () =>
  assertRefused(installing(0, { installing: [['installing', 'paused']] }).ended, 'malformed-reply', [
    'state',
    '"installing"',
    '"paused"',
  ]))

test('an installation fails if the host stops responding', () => {
  const timedOut = () => {
    throw new FailureError({ code: 'host-unreachable', what: 'timed out', where: 'n1', now: '-', next: '-' }, 4)
  }
  return assertRefused(installing(0, { installing: timedOut }).ended, 'host-unreachable', ['n1', 'timed out'])
})

test('an interrupted installation that cannot be finished fails only if the lab needs the package', async () => {
  const finish = (name: string) => {
    const log = encodeBase64Text(`E: these packages are only partly installed, and cannot be configured: ${name}\n`)
    const hosts = createScriptedHosts({
      look: [['half-installed']],
      installing: ({ words }) => [['installing', 'install', '100'], ...(words.includes('0') ? [['log', log]] : [])],
    })
    return finishInterruptedInstallation(hosts, target, 'n1')
  }
  await assertRefused(finish('web'), 'package-install-failed', ['web', 'n1'])
  assert.equal((await finish('other')).unconfigured, ['other'])
})

test('the advice removes packages only if the failed installation has added all of them', () => {
  const advise = (names: string) =>
    packageInstallFailedError(
      'n1',
      ['web'],
      [
        'W: not removed again: libweb web',
        `E: these packages are only partly installed, and cannot be configured: ${names}`,
      ],
    ).failure.next
  assert.match(advise('libweb web'), 'apt-get remove libweb web')
  assert.match(advise('qemu-server web'), /^repair the packages on n1/)
  assert.not.match(advise('qemu-server web'), 'apt-get remove')
})

test.run()
