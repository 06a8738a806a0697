/**
 * The two enterprise repositories that the Proxmox VE installer configures, and a test double for Proxmox's package
 * servers, which apt uses as a proxy on loopback.
 */

/** The enterprise server returns 401. The other server serves /srv/archive for Proxmox VE and no packages for Ceph. */
const server = `
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        name = os.path.basename(self.path)
        file = '/srv/archive/' + name
        body = open(file, 'rb').read() if '/debian/pve/' in self.path and os.path.isfile(file) else b''
        status = 401 if '//enterprise.' in self.path else 200 if body or name == 'Packages' else 404
        self.send_response(status)
        self.send_header('Content-Length', str(len(body or b'#\\n')))
        self.end_headers()
        self.wfile.write(body or b'#\\n')
http.server.ThreadingHTTPServer(('127.0.0.1', 3142), Handler).serve_forever()
`

const source = (product: string, component: string) =>
  `Types: deb\nURIs: http://enterprise.proxmox.com/debian/${product}\nSuites: trixie\nComponents: ${component}\n`

const files = {
  '/usr/local/lib/package-servers.py': server,
  '/etc/systemd/system/package-servers.service':
    '[Service]\nExecStart=/usr/bin/python3 /usr/local/lib/package-servers.py\n[Install]\nWantedBy=multi-user.target\n',
  '/etc/apt/apt.conf.d/zz-test':
    'Acquire::http::Proxy "http://127.0.0.1:3142";\nAcquire::AllowInsecureRepositories "true";\nAPT::Get::AllowUnauthenticated "true";\n',
  '/etc/apt/sources.list.d/pve-enterprise.sources': source('pve', 'pve-enterprise'),
  '/etc/apt/sources.list.d/ceph.sources': source('ceph-squid', 'enterprise'),
}

/** A shell script to run on a node. */
export const installerSourcesScript = [
  'rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*',
  ...Object.entries(files).map(([path, text]) => `echo ${Buffer.from(text).toString('base64')} | base64 -d >${path}`),
  'systemctl enable --now package-servers',
].join('; ')
