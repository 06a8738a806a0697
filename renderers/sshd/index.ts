/** Configures which users can log in over SSH, and on which addresses and ports sshd listens. */
import { createReportOnlyReader } from '../shared/report-only-reader.ts'
import {
  filesAndUnitsRollback,
  hostLabPath,
  noEffect,
  serviceLabPath,
  type HostEffect,
  type ManagedFile,
  type Part,
  type LabPath,
  type Renderer,
} from '../renderer.ts'
import { template } from '../shared/templates/template.ts'
import { unitActiveProbe, renderSystemdDropIn, daemonReloadEffect } from '../shared/units/systemd.ts'
import { definePart, defineProbe, defineFile } from '../shared/model/defaults.ts'
import { layers } from '../shared/model/part.ts'
import { authorizedKeysFolder } from '../shared/ssh-keys.ts'
import authorizedKeys from './authorized_keys.njk'
import { sshdDropInPath, renderSshdConfig, sshdSettingsByHost, type SshdSettings } from './settings.ts'
import { describeSshAccessChanges, listRevokedSshAccess } from './effects.ts'
import { validateSshdService } from './problems.ts'
import schema from './schema.json' with { type: 'json' }

export const sshd: Renderer<SshdSettings> = {
  service: 'sshd',
  effects: describeSshAccessChanges,
  revokedAccess: listRevokedSshAccess,
  version: 1,
  schema,
  problems: validateSshdService,
  settings: sshdSettingsByHost,
  parts: (host, hostSettings) => [sshdPart(host, hostSettings)],
  groups: () => [],
  transition: () => ({ kind: 'rolling' }),
  rollback: filesAndUnitsRollback,
  reader: createReportOnlyReader('/etc/ssh/sshd_config'),
}

const unit = 'ssh.service'
/**
 * A reload keeps existing sessions, and the unit validates the files before it sends the signal. "start" is a no-op if
 * sshd is already running.
 */
const reload: HostEffect = {
  acts: [
    { unit, do: 'start' },
    { unit, do: 'reload' },
  ],
  interrupts: [],
  maxSeconds: 1,
}

/**
 * Since Ubuntu 22.10, ssh.socket owns the ports, so a reload does not change them. Since 24.04 a generator derives the
 * socket from sshd's configuration (README.Debian of openssh-server). Sessions survive the restart.
 */
const restartSocket =
  'if systemctl is-active --quiet ssh.socket; then systemctl daemon-reload && systemctl restart ssh.socket; fi'
const reloadOnUbuntu = { ...reload, acts: [{ run: ['sh', '-c', restartSocket] }, ...reload.acts], maxSeconds: 5 }

function sshdPart(host: string, hostSettings: SshdSettings): Part {
  const from = [serviceLabPath('sshd'), hostLabPath({ name: host, kind: hostSettings.kind }, 'addresses')]
  const onChange = hostSettings.isUbuntu === true ? reloadOnUbuntu : reload
  const dropIns = [defineFile({ path: sshdDropInPath, text: renderSshdConfig(hostSettings), from, onChange })]
  if (hostSettings.listen.length > 0) dropIns.push(lateAddressDropIn(hostSettings.listen, from))
  // Removing these files could change the SSH port and users, either immediately or at the next boot.
  const files = dropIns.map((file): ManagedFile => ({ ...file, stays: true }))
  for (const [user, keys] of Object.entries(hostSettings.keys)) {
    const path = `${authorizedKeysFolder}/${user}`
    const text = template(authorizedKeys, { keys })
    // sshd reads the keys at every login.
    const file = defineFile({ path, text, from: [serviceLabPath('sshd', 'keys', user)], onChange: noEffect })
    files.push({ ...file, stays: 'if-host-leaves' })
  }
  return definePart({
    id: 'sshd',
    layer: layers.access,
    files,
    onRemove: noEffect,
    needs: { packages: { 'openssh-server': '/usr/sbin/sshd' }, directories: ['/etc/ssh/sshd_config.d'] },
    check: [
      defineProbe({
        title: 'sshd accepts its files',
        // Runs without -f, as the systemd unit does, so that the main sshd_config decides which files are included.
        run: ['sshd', '-t'],
        stderrNot: 'error|bad |unsupported|deprecated|unknown|no argument',
      }),
    ],
    probe: [
      unitActiveProbe(unit, 10),
      defineProbe({
        title: `no other file of sshd's comes before ${sshdDropInPath}`,
        run: ['sshd', '-T'],
        stdout: effectiveConfigPattern(hostSettings),
        quote: '^(?:permitrootlogin|passwordauthentication) .*',
      }),
    ],
  })
}

/** Matches the options in the format and order in which `sshd -T` prints them. */
function effectiveConfigPattern({ rootLogin, passwords }: SshdSettings): string {
  const root = rootLogin ? '(?:without-password|prohibit-password)' : 'no'
  return String.raw`^permitrootlogin ${root}\n[^]*^passwordauthentication ${passwords ? 'yes' : 'no'}$`
}

/**
 * Makes sshd cope with listen addresses that appear late in the boot (measured with 9.2):
 * - If no address exists yet, sshd exits with 255 and Debian's unit gives up permanently. The drop-in restarts sshd
 * until it runs.
 * - If only some exist, sshd ignores the rest. The drop-in reloads sshd whenever another address becomes usable.
 * sshd cannot simply wait for a VPN daemon, because the public address would be unreachable meanwhile.
 */
function lateAddressDropIn(listen: readonly string[], from: readonly LabPath[]): ManagedFile {
  const count = 'for at; do ip -o addr show to "$at" | grep -v tentative | head -n 1; done | wc -l'
  const reloadIfMore = `now=$(${count}); [ $now -le $had ] || systemctl reload ${unit}; had=$now`
  const startPost = [
    '-/usr/bin/systemd-run --quiet --no-block --collect --unit=ssh-late-addresses --property=After=ssh.service',
    `/bin/sh -c 'had=0; while ${reloadIfMore}; [ $now -lt $# ]; do sleep 2; done' sh ${listen.join(' ')}`,
  ].join(' ')
  const service = ['RestartPreventExitStatus=']
  const dropIn = { unit, after: ['networking.service'], interfaces: [], startPost, stopPost: null, service }
  return renderSystemdDropIn(dropIn, from, daemonReloadEffect)
}
