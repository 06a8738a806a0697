/** tinc's files in one form: what tincd 1.0.36 makes of them, however they are written (tinc.conf(5), conf.c). */
import { upIn } from './tinc-script.ts'

/** tinc.conf and the files of hosts/. Null where it says more than this can tell. */
export function tincForm(text: string): string | null {
  const lines: { readonly key: string; readonly value: string }[] = []
  let pem: string[] | null = null
  for (const raw of text.split('\n')) {
    const line = raw.replace(/[ \t]*\r?$/, '')
    if (pem !== null || line.startsWith('-----BEGIN')) {
      pem = [...(pem ?? []), line]
      if (!line.startsWith('-----END')) continue
      lines.push({ key: '-----BEGIN', value: pem.join('\n') })
      pem = null
    } else if (line !== '' && !line.startsWith('#')) {
      // A line that begins with a blank sets something without a name, and one without a value ends the file.
      const [, key = '', value = ''] = /^([^\s=]+)(?:[ \t]*=[ \t]*|[ \t]+)([^ \t].*)$/.exec(line) ?? []
      if (value === '' || /[^\t -~]/.test(line)) return null
      lines.push({ key: key.toLowerCase(), value })
    }
  }
  if (pem !== null) return null
  const name = lines.find(({ key }) => key === 'name')?.value
  const said = lines
    .filter(({ key }) => variables.has(key))
    .map(({ key, value }) => ({ key, value: formOf[key]?.(value) ?? value }))
    // A daemon does not connect to itself, and only a host's own file tells others of its port.
    .filter(({ key, value }) => usual[key] !== value && !(key === 'connectto' && value === name))
    .filter(({ key, value }) => name !== undefined || key !== 'port' || value !== '655')
  const rank = ({ key, value }: (typeof said)[number]) => (sets.has(key) ? `${key}\n${value}` : key)
  const sorted = said.toSorted((a, b) => (rank(a) === rank(b) ? 0 : rank(a) < rank(b) ? -1 : 1))
  return sorted.map(({ key, value }) => `${key}=${value}`).join('\n')
}

/** All that it looks for; it takes no notice of any other. */
const variables = new Set(
  [
    '-----BEGIN Address AddressFamily BindToAddress BindToInterface Broadcast Cipher ClampMSS Compression ConnectTo',
    'DecrementTTL Device DeviceType Digest DirectOnly Forwarding GraphDumpFile Hostnames IffOneQueue IndirectData',
    'Interface KeyExpire LocalDiscovery MACExpire MACLength MaxOutputBufferSize MaxTimeout MinTimeout Mode Name PMTU',
    'PMTUDiscovery PingInterval PingTimeout Port PriorityInheritance PrivateKey PrivateKeyFile ProcessPriority Proxy',
    'PublicKey PublicKeyFile ReplayWindow ScriptsInterpreter StrictSubnets Subnet TCPOnly TunnelServer UDPRcvBuf',
    'UDPSndBuf VDEGroup VDEPort Weight',
  ].flatMap((words) =>
    words
      .toLowerCase()
      .split(' ')
      .map((word) => (word === '-----begin' ? '-----BEGIN' : word)),
  ),
)

/** All of them count, whatever their order. */
const sets: ReadonlySet<string> = new Set(['connectto', 'subnet'])

const usual: Readonly<Record<string, string>> = {
  mode: 'router',
  broadcast: 'mst',
  keyexpire: '3600',
  maxtimeout: '900',
}

const formOf: Readonly<Record<string, (value: string) => string>> = {
  mode: (value) => value.toLowerCase(),
  broadcast: (value) => value.toLowerCase().replace(/^yes$/, 'mst'),
  subnet: (value) =>
    value.includes('/') || value.includes('#') ? value : `${value}/${value.includes(':') ? 128 : 32}`,
}

/** tinc-up and tinc-down: what becomes of the VPN's interface. Null where they do anything else. */
export function scriptForm(text: string): string | null {
  const { addresses, bridge, mtu, isUp, others } = upIn(text)
  return others.length > 0 || /\\\n|promisc/.test(text) ? null : JSON.stringify([addresses, bridge, mtu, isUp])
}
