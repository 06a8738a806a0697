/** The zone example.com on a real BIND, behind the test double of Cloudflare's API. Use it only in a twin's namespaces. */
import { execFileSync, spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cloudflareToken, tsigSecret } from '../../../renderers/acme-dns/name-servers.ts'

const double = join(import.meta.dirname, '../../../renderers/acme-dns/cloudflare-double.py')

/** `enter` is a command that enters the namespace with `address`. The servers end with the twin. */
export function startCloudflareZone(folder: string, address: string, enter: readonly string[]) {
  const zone = { zones: ['example.com'], nameServers: [], records: [], primary: address, keyFile: 'key' }
  const files = {
    key: `key "acme" { algorithm hmac-sha256; secret "${tsigSecret}"; };\n`,
    zone: `$TTL 60\n@ SOA ns admin 1 60 60 600 1\n@ NS ns\nns A ${address}\n`,
    'named.conf': `include "${folder}/key"; controls { };
options {
  directory "${folder}"; pid-file none; session-keyfile none; recursion no; notify no; dnssec-validation no;
  listen-on { ${address}; }; listen-on-v6 { none; };
};
zone "example.com" { type primary; file "zone"; update-policy { grant acme zonesub TXT; }; };\n`,
    'api.json': JSON.stringify({ address, port: 8054, token: cloudflareToken, delaySeconds: 2, ...zone }),
  }
  mkdirSync(folder)
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const start = (...argv: readonly string[]) => spawn('env', [...enter, ...argv], { cwd: folder, stdio: 'ignore' })
  start('named', '-g', '-n', '1', '-c', join(folder, 'named.conf'))
  start('/usr/bin/python3', double, 'api.json')
  return {
    readTxt: (name: string) => execFileSync('dig', [`@${address}`, '+short', name, 'TXT'], { encoding: 'utf8' }),
  }
}
