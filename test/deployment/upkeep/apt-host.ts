/** A folder that the real apt takes for a Debian host. Installations are only simulated. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { test } from 'uvu'
import { upkeepScript } from '../../../scripts/lib/deployment/upkeep/upkeep-script.ts'
import { memoryFolder } from '../../memory-folder.ts'
import { missing } from '../../renderers/daemons/namespace.ts'

export type AptHost = ReturnType<typeof aptHostIn>

export function withApt(title: string, run: (host: AptHost) => void): void {
  const why = missing('apt-get')
  if (why !== null) return test.skip(`${title} (skipped: ${why})`, () => {})
  test(title, () => {
    const root = memoryFolder('quorate-apt-')
    try {
      run(aptHostIn(root))
    } finally {
      rmSync(root, { recursive: true })
    }
  })
}

/** "NAME VERSION", then further fields. */
function stanza(text: string, last: string): string {
  const [head = '', ...fields] = text.split('; ')
  const [name, version] = head.split(' ')
  return [`Package: ${name}`, `Version: ${version}`, 'Architecture: all', ...fields, last, '\n'].join('\n')
}

function aptHostIn(root: string) {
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
    /** A package with the field "Status" keeps it. */
    install: (...packages: readonly string[]) =>
      write(
        'var/lib/dpkg/status',
        packages
          .map((each) => stanza(each, each.includes('Status') ? 'Section: misc' : 'Status: install ok installed'))
          .join(''),
      ),
    publish(suite: string, component: string, ...packages: readonly string[]) {
      const index = packages.map((each) => stanza(each, 'Filename: none.deb\nSize: 1')).join('')
      write(`archive/dists/${suite}/${component}/binary-amd64/Packages`, index)
      write(`etc/apt/sources.list.d/${suite}.list`, `deb [trusted=yes] copy:${root}/archive ${suite} ${component}\n`)
    },
    /** Calls upkeep.sh. */
    call: (...words: readonly string[]) =>
      spawnSync('sh', ['-c', upkeepScript, 'sh', ...words], { env, encoding: 'utf8' }),
  }
}
