/** "python3 -m http.server" would first wait for a reverse DNS lookup of the address. */
const serve = (address: string) =>
  `import http.server as h, socketserver as s; T = s.ThreadingTCPServer; T.allow_reuse_address = True; T(('${address}', 3000), h.SimpleHTTPRequestHandler).serve_forever()`

/**
 * Returns lab files that run a small web server in a guest, bound to the guest's address. It responds with "hello from
 * GUEST" on port 3000, and needs only programs that the template has.
 */
export function webServerService(guest: string, address: string, command = `/usr/bin/python3 -c "${serve(address)}"`) {
  const service = {
    title: 'A web server',
    hosts: [guest],
    layer: 'monitoring',
    files: ['/etc/systemd/system/web.service', '/srv/index.html'],
    packages: { python3: '/usr/bin/python3', wget: '/usr/bin/wget' },
    onChange: [
      { unit: 'web.service', do: 'enable' },
      { unit: 'web.service', do: 'restart' },
    ],
    onRemove: [{ unit: 'web.service', do: 'stop' }],
    probe: [{ title: 'it answers', run: ['wget', '-t1', '-qO-', `http://${address}:3000/`] }],
  }
  const unit = `[Unit]\nAfter=networking.service\n[Service]\nWorkingDirectory=/srv\nExecStart=${command}\nRestart=on-failure\nRestartSec=2\n[Install]\nWantedBy=multi-user.target\n`
  return {
    service: `web: ${JSON.stringify(service)}\n`,
    files: {
      [`files/${guest}/etc/systemd/system/web.service`]: unit,
      [`files/${guest}/srv/index.html`]: `hello from ${guest}\n`,
    },
  }
}
