/**
 * A small Debian package whose daemon starts on installation. Its archive is on the machine itself, so nothing is
 * downloaded.
 */
import type { LabEdit } from '../../edited-lab.ts'

/** The code that debhelper generates for a unit (dh_installsystemd). */
const postinst = `deb-systemd-helper unmask sample.service >/dev/null || true
if deb-systemd-helper --quiet was-enabled sample.service; then deb-systemd-helper enable sample.service >/dev/null || true
else deb-systemd-helper update-state sample.service >/dev/null || true; fi
if [ -d /run/systemd/system ]; then
  systemctl --system daemon-reload >/dev/null || true
  if [ -n "$2" ]; then action=restart; else action=start; fi
  deb-systemd-invoke $action sample.service >/dev/null || true
fi`

const files = (version: string, daemon: string, after: string) => ({
  'DEBIAN/control': `Package: quorate-sample\nVersion: ${version}\nArchitecture: all\nMaintainer: test <test@example.org>\nDescription: a daemon that starts by default`,
  'DEBIAN/conffiles': '/etc/sample.conf',
  'DEBIAN/postinst': [
    '#!/bin/sh\nset -e\n[ "$1" = configure ] || exit 0',
    postinst,
    postinst.replaceAll('sample.service', 'sample-extra.service'),
    after,
  ].join('\n'),
  'etc/sample.conf': 'default',
  // The daemon logs its configuration on every start.
  'usr/sbin/sample': `#!/bin/sh\ncat /etc/sample.conf >>/var/log/sample\n${daemon}`,
  'usr/lib/systemd/system/sample.service':
    '[Unit]\nDescription=Sample\n[Service]\nExecStart=/usr/sbin/sample\n[Install]\nWantedBy=multi-user.target',
  // No lab mentions this unit.
  'usr/lib/systemd/system/sample-extra.service':
    '[Service]\nExecStart=/usr/bin/touch /var/log/sample-extra\n[Install]\nWantedBy=multi-user.target',
})

/** Returns a shell script that builds sample.deb and its index in /srv/archive. */
export const samplePackageScript = ({ version = '1.0', daemon = 'exec sleep infinity', after = ':' } = {}) =>
  [
    'set -e; mkdir -p /srv/archive; cd /srv/archive',
    ...Object.entries(files(version, daemon, after)).map(([path, text]) => {
      const bytes = Buffer.from(`${text}\n`).toString('base64')
      return `mkdir -p "$(dirname tree/${path})"; echo ${bytes} | base64 -d >tree/${path}`
    }),
    'chmod 0755 tree/DEBIAN/postinst tree/usr/sbin/sample',
    'dpkg-deb --root-owner-group --build tree sample.deb',
    '{ dpkg-deb -f sample.deb; echo Filename: ./sample.deb; echo Size: $(stat -c %s sample.deb); echo SHA256: $(sha256sum <sample.deb | cut -d" " -f1); } >Packages',
  ].join('; ')

/**
 * Like `samplePackageScript`, but also makes the archive the machine's only package source. upkeep treats a component
 * that starts with "pve" as a Proxmox VE repository.
 */
export const sampleArchiveScript = (options: Parameters<typeof samplePackageScript>[0] = {}) =>
  [
    samplePackageScript(options),
    'install -D -m 0644 Packages dists/local/pve-sample/binary-$(dpkg --print-architecture)/Packages',
    'rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/*',
    'echo "deb [trusted=yes] copy:/srv/archive local pve-sample" >/etc/apt/sources.list.d/archive.list',
  ].join('; ')

/** Returns edits that add the daemon to this host, with a custom configuration. */
export function sampleDaemonEdits(host: string): readonly LabEdit[] {
  const item = {
    title: 'A daemon that starts by default',
    hosts: [host],
    layer: 'monitoring',
    files: ['/etc/sample.conf'],
    packages: { 'quorate-sample': '/usr/sbin/sample' },
    onChange: [{ unit: 'sample.service', do: 'restart' }],
    onRemove: [{ unit: 'sample.service', do: 'stop' }],
    probe: [{ title: 'the sample runs', run: ['systemctl', 'is-active', 'sample.service'] }],
  }
  return [
    ['lab.yaml', '\nplatform: ', '\npackages: install\nplatform: '],
    ['services/custom.yaml', null, JSON.stringify({ sample: item })],
    [`files/${host}/etc/sample.conf`, null, 'ours\n'],
  ]
}
