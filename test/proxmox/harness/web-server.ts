/**
 * Returns lab files that run a small web server in a guest, bound to the guest's address. It responds with "hello from
 * GUEST" on port 3000.
 */
export function webServerService(
  guest: string,
  address: string,
  command = `/usr/bin/busybox httpd -f -p ${address}:3000 -h /srv`,
) {
  const service = {
    title: 'A web server',
    hosts: [guest],
    layer: 'monitoring',
    files: ['/etc/systemd/system/web.service', '/srv/index.html'],
    packages: { busybox: '/usr/bin/busybox' },
    onChange: [
      { unit: 'web.service', do: 'enable' },
      { unit: 'web.service', do: 'restart' },
    ],
    onRemove: [{ unit: 'web.service', do: 'stop' }],
    probe: [{ title: 'it answers', run: ['busybox', 'wget', '-qO-', `http://${address}:3000/`] }],
  }
  const unit = `[Unit]\nAfter=networking.service\n[Service]\nExecStart=${command}\nRestart=on-failure\nRestartSec=2\n[Install]\nWantedBy=multi-user.target\n`
  return {
    service: `web: ${JSON.stringify(service)}\n`,
    files: {
      [`files/${guest}/etc/systemd/system/web.service`]: unit,
      [`files/${guest}/srv/index.html`]: `hello from ${guest}\n`,
    },
  }
}
