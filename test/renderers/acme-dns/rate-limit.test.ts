/** Cloudflare's HTTP 429, from a server on loopback. The pauses are recorded instead of slept. */
import { join } from 'node:path'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { repositoryRoot } from '../../conventions/source-tree.ts'
import { testUnlessSkipped } from '../../tools/unless.ts'
import { daemonSkipReason, inNamespace } from '../daemons/namespace.ts'

const program = `
import http.server, json, socketserver, sys, threading, time
import cloudflare
replies, pauses = json.loads(sys.argv[1]), []
time.sleep = pauses.append
class Api(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        assert json.loads(self.rfile.read(int(self.headers["Content-Length"]))) == {"ttl": 60}
        status, _, retry_after = replies.pop(0).partition(" ")
        self.send_response_only(int(status))
        self.send_header("Retry-After", retry_after)
        self.end_headers()
        self.wfile.write(json.dumps({"success": status == "200", "result": "added"}).encode())
threading.Thread(target=socketserver.TCPServer(("127.0.0.1", 80), Api).serve_forever, daemon=True).start()
try:
    print(pauses, cloudflare.Provider({"api": "http://127.0.0.1"}, "token").request("POST", "/", body={"ttl": 60}))
except cloudflare.DnsError as error:
    print(pauses, error)
`

for (const [replies, result] of [
  [['429', '429 soon', '429 300', '200'], '[1, 2, 300] added'],
  [['429 200', '429 200'], '[200] Cloudflare answered POST / with HTTP 429:'],
  [['403'], '[] Cloudflare answered POST / with HTTP 403:'],
] as const)
  testUnlessSkipped(daemonSkipReason('ip', 'python3'), test)(`${replies.join(', ')} gives ${result}`, () => {
    const script = 'ip link set lo up && cd "$1" && python3 -B -c "$2" "$3"'
    const { stdout, stderr } = inNamespace(
      script,
      join(repositoryRoot, 'renderers/acme/dns'),
      program,
      JSON.stringify(replies),
    )
    assert.is(stdout.trim(), result, stderr)
  })

test.run()
