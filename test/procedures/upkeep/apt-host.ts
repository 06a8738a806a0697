/** A folder that the real apt treats as a Debian host. Installations are only simulated. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import { upkeepScript } from '../../../scripts/lib/procedures/upkeep/upkeep-script.ts'
import { createMemoryFolder } from '../../memory-folder.ts'
import { daemonSkipReason } from '../../renderers/daemons/namespace.ts'

export type AptHost = ReturnType<typeof createAptHost>

export function testWithAptHost(title: string, run: (host: AptHost) => void): void {
  const skipReason = daemonSkipReason('apt-get')
  if (skipReason !== null) return test.skip(`${title} (skipped: ${skipReason})`, () => {})
  test(title, () => {
    const root = createMemoryFolder('quorate-apt-')
    try {
      run(createAptHost(root))
    } finally {
      rmSync(root, { recursive: true })
    }
  })
}

/** `text` is "NAME VERSION", followed by further fields separated by "; ". */
function packageStanza(text: string, last: string): string {
  const [head = '', ...fields] = text.split('; ')
  const [name, version] = head.split(' ')
  return [`Package: ${name}`, `Version: ${version}`, 'Architecture: all', ...fields, last, '\n'].join('\n')
}

function createAptHost(root: string) {
  const write = (path: string, text: string) => {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text, { mode: 0o755 })
  }
  const settings = [`Dir "${root}/"`, `Dir::State::status "${root}/var/lib/dpkg/status"`, 'APT::Sandbox::User "root"']
  write('apt.conf', [...settings, 'APT::Architecture "amd64"', 'Debug::NoLocking "true"', ''].join(';\n'))
  for (const folder of ['etc/apt/apt.conf.d', 'etc/apt/preferences.d', 'usr', 'var/cache/apt/archives/partial'])
    mkdirSync(join(root, folder), { recursive: true })
  write('bin/apt-get', '#!/bin/sh\ncase "$*" in *Archives=*) set -- -s "$@" ;; esac\nexec /usr/bin/apt-get "$@"\n')
  for (const name of ['dpkg', 'systemctl', 'systemd-detect-virt']) write(`bin/${name}`, '#!/bin/sh\n')
  write('bin/df', '#!/bin/sh\necho; echo disk 0 0 99999999\n')
  write('var/lib/dpkg/status', '')
  const env = { PATH: `${root}/bin:/usr/bin:/bin`, QUORATE_ROOT: root, APT_CONFIG: `${root}/apt.conf` }
  return {
    write,
    /** Packages are marked as installed unless they have their own "Status" field. */
    install: (...packages: readonly string[]) =>
      write(
        'var/lib/dpkg/status',
        packages
          .map((spec) =>
            packageStanza(spec, spec.includes('Status') ? 'Section: misc' : 'Status: install ok installed'),
          )
          .join(''),
      ),
    publish(suite: string, component: string, ...packages: readonly string[]) {
      const index = packages.map((spec) => packageStanza(spec, 'Filename: none.deb\nSize: 1')).join('')
      write(`archive/dists/${suite}/${component}/binary-amd64/Packages`, index)
      write(`etc/apt/sources.list.d/${suite}.list`, `deb [trusted=yes] copy:${root}/archive ${suite} ${component}\n`)
    },
    /** Calls upkeep.sh. */
    call: (...args: readonly string[]) =>
      spawnSync('sh', ['-c', upkeepScript, 'sh', ...args], { env, encoding: 'utf8' }),
  }
}
