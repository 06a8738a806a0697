/** The queries that upkeep sends to the real apt, and how it interprets the output. */
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { describeAptSourceErrors } from '../../../scripts/lib/hosts/packages/install-errors.ts'
import { parsePendingAptUpdates } from '../../../scripts/lib/procedures/upkeep/pending-updates.ts'
import { testWithAptHost } from './apt-host.ts'

testWithAptHost(
  'a daemon can be updated on its own even if its library package is renamed',
  ({ install, publish, call }) => {
    install('votes 1; Depends: libvote', 'libvote 1', 'tool 1')
    publish('stable', 'main', 'votes 2; Depends: libvote2', 'libvote2 2; Breaks: libvote; Replaces: libvote', 'tool 2')
    assert.is(call('fetch').status, 0)
    const { status, stdout, stderr } = call('install', 'votes')
    assert.is(status, 0, stderr)
    assert.equal(stdout.match(/^(?:Inst|Remv) \S+/gm)?.toSorted(), ['Inst libvote2', 'Inst votes', 'Remv libvote'])
  },
)

testWithAptHost('held and kept-back updates are listed', ({ install, publish, call }) => {
  install('openssl 1; Status: hold ok installed', 'app 1', 'tool 1')
  publish('stable', 'main', 'openssl 2', 'app 2; Depends: absent', 'tool 2')
  const { packages, held = [] } = parsePendingAptUpdates(call('pending_now').stdout)
  assert.equal(
    [packages.map(({ name }) => name), held.map(({ name, from, to, reason }) => `${name} ${from} ${to} ${reason}`)],
    [['tool'], ['app 1 2 kept-back', 'openssl 1 2 held']],
  )
})

testWithAptHost('an unreadable package source is reported with its file', ({ publish, write, call }) => {
  publish('stable', 'main', 'tool 2')
  write('etc/apt/sources.list.d/gone.list', 'deb [trusted=yes] copy:/nowhere stable main\n')
  const found = describeAptSourceErrors(call('pending_now').stdout)
  assert.match(found?.what ?? '', 'the package source in /etc/apt/sources.list.d/gone.list cannot be read')
})

testWithAptHost(
  'Automatic-Reboot of unattended-upgrades is detected in any syntax, and only if it is in effect',
  ({ write, call }) => {
    const isRefused = (text: string) => {
      write('etc/apt/apt.conf.d/50unattended', text)
      return call('look').stdout.includes('refusal unattended-upgrades')
    }
    const texts = [
      'Unattended-Upgrade { Automatic-Reboot "yes"; };\n',
      'Unattended-Upgrade::Automatic-Reboot "true";\nUnattended-Upgrade::Automatic-Reboot "false";\n',
    ]
    assert.equal(texts.map(isRefused), [true, false])
  },
)

testWithAptHost('a node without a package source for Proxmox VE gets a warning', ({ publish, write, call }) => {
  write('etc/pve/.version', '')
  publish('stable', 'main')
  assert.match(call('look').stdout, 'caveat Proxmox VE gets no updates')
  publish('trixie', 'pve-no-subscription')
  assert.not.match(call('look').stdout, 'caveat')
})

testWithAptHost('a .dpkg-dist file is reported only if this update created it', ({ publish, write, call }) => {
  publish('stable', 'main')
  write('etc/old.conf.dpkg-dist', '')
  call('fetch')
  call('install')
  write('etc/app.conf.dpkg-dist', '')
  assert.equal(call('look').stdout.match(/^conffile .*/gm), ['conffile /etc/app.conf.dpkg-dist'])
})

testWithAptHost('a kernel is not installed if the EFI partition is too full for it', ({ write, call }) => {
  write('var/cache/quorate-upkeep/archives/proxmox-kernel-6.17.deb', '')
  write('boot/efi/EFI/BOOT/BOOTX64.EFI', '')
  assert.is(call('check_room').status, 0)
  write('bin/df', '#!/bin/sh\necho; case "$*" in */efi) echo efi 0 0 100 ;; *) echo disk 0 0 99999999 ;; esac\n')
  assert.match(call('install').stdout, /^E: \/boot\/efi needs 8 MiB free\n$/)
})

test('a 401 is explained with the line to add, and a password in a URL is not shown', () => {
  const failed = (why: string) =>
    describeAptSourceErrors(
      `E: Failed to fetch https://anna:hunter2@example.org/InRelease  ${why}\nsource-file /etc/a\n`,
    )
  assert.match(JSON.stringify(failed('401  Unauthorized')), /\/etc\/a returns 401.*repository: no-subscription/)
  assert.match(failed('503')?.what ?? '', 'https://example.org/InRelease')
})

test.run()
