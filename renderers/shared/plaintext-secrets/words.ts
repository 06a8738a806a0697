/** Tells the names of secret settings from others, and literal values from references, switches and defaults. */

/**
 * How much a value must look like a secret. After "password", any word is one. After "token", a short number is not,
 * as in corosync.conf. After "doubtful", only a value that looks generated is.
 */
export type NameStrength = 'password' | 'token' | 'doubtful'

const passwordName =
  /(?:pass(?:word|wd|phrase|code)|authtok|psk|(?:^|_)(?:pass|pwd?)|(?:require|db|pg|sql|smtp|mail|ftp|ldap|vpn|wifi|web|admin|root|user|ssh|bind|master)(?:pass|pwd?)|masterauth)$/
const tokenName = /(?:secret|token|(?:api|secret|private|preshared|secret_access)_?key|secret_key_base)$/
const doubtfulName =
  /(?:^|_)(?:password|secret|token)_|(?:credentials?|erlang_cookie|r[ow]community|(?:access|account|app|application|auth|cf|encryption|jwt|licen[cs]e|master|session|setup|shared)_?key)$/

/** Switches, and settings that name a secret that is stored elsewhere. */
const otherStart =
  /^(?:no(?!_reply)|ask|use|skip|with|without|show|generate|prompt|allow|(?:en|dis)abled?|existing|min|max|update|change|forgot|load|import)_|(?:^|_)has_|^nopasswd$|^kpasswd$|^set_credential_encrypted$/
const otherEnd =
  /(?:(?:pull|tls|cert|existing)_secret|(?:fastcgi|uwsgi|scgi|grpc|memcached|first|second|two|ask)_pass|^proxy_pass|^id_token|csrf_token|initial_cluster_token|pveapitoken)$/
const attribute =
  /_(?:files?|path|dir|name|ref|id|ur[il]|endpoint|ttl|expir[a-z]+|life[a-z]+|duration|interval|timeout|age|hash(?:er)?|alg(?:o|orithm)?|method|encryption|scheme|policy|type|format|regexp?|pattern|chars|command|cmd|maps?|query|attr(?:ibute)?|field|header|env|var|version|user(?:name)?|host|server|issuer|audience|key|arn|label|prefix)$/

/** Returns null if the setting holds no secret. */
export function classifySettingName(name: string): NameStrength | null {
  const words = toSnakeCase(name).replace(/_?\d+$/, '')
  if (otherStart.test(words) || (otherEnd.test(words) && name !== 'PROXY_PASS')) return null
  if (passwordName.test(words)) return 'password'
  if (tokenName.test(words)) return 'token'
  if (!doubtfulName.test(words)) return null
  return attribute.test(words) && /password|secret|token/.test(words) ? null : 'doubtful'
}

/** "dbPassword", "--db-password" and "DB_PASSWORD" all give "db_password". */
export function toSnakeCase(name: string): string {
  const words = name.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_').toLowerCase()
  return words.replaceAll(/[^a-z\d]+/g, '_').replaceAll(/^_|_$/g, '')
}

const references = [
  // Variables and templates of shells, Compose, Nunjucks, Python, Windows, Kubernetes and others.
  /\$[{(]|\{[{%]|<%|^`|^\$+[A-Za-z_]\w*(?:$|[/$:.[{\s])|^\$[\d@*]$|^%(?:env)?\(|^%\w+%$|^%[\w.]+%\/|^%[a-z](?:$|\W)|^\{[\w.$]*\}$/,
  // What a program or the reader is meant to replace.
  /^<|<(?:secret|key) |^@\w+@$|^__\w+|^[*x.…_-]+$|^YOUR[_-]|^(?:redacted|todo)$/i,
  /^[A-Z][A-Z_]*_(?:PASSWORD|PASS|SECRET|TOKEN|KEY)$/,
  // Hashes and encrypted values.
  /^\$+(?:\d[a-z]?|g?y|apr1|argon2\w*|pbkdf2[\w-]*|scrypt)\$|^\{[A-Z\d-]+\}|^ENC[[(]|^(?:SCRAM-SHA-\d+\$|@ByteArray\()/,
  // An API token's line in Proxmox VE's user.cfg, which has only its ID.
  /^[^\s@]+@[\w.-]+![A-Za-z][\w.-]*:\d+:[01]:/,
  // Places where the secret is.
  /^[a-z][a-z\d+]*:\/\/|^(?:file|env|vault|exec|hash|unix):|^(?:\.{1,2}|~|@)\/|^@-$|^[\w./-]+\.(?:key|pem|crt|txt|json|ya?ml|conf|env|so)$/,
]

const keywords = new Set(
  `true false none null undefined empty enable enabled disable disabled required optional auto always never prompt random
  stdin string files compat systemd ldap plain text clear crypt exop sha256 sha512 bcrypt argon2 scram-sha-256 bearer
  yes off all`.split(/\s+/),
)

/** The first words of a sentence, such as "see the wiki". */
const proseStart = /^(?:an?|the|see|in|is|ask|your|enter|please|not?|must|will|this|same|set|use|stored|from|of|for) /i

export function isLiteralSecret(value: string, strength: NameStrength): boolean {
  const [firstWord = ''] = value.toLowerCase().split(' ', 1)
  if (value.length < 4 || firstWord === '' || keywords.has(firstWord) || proseStart.test(value)) return false
  if (isRandomAfterSymbol(value)) return true
  if (references.some((pattern) => pattern.test(value)) || isPath(value)) return false
  if (strength === 'password') return true
  return strength === 'token' ? !/^\d{1,7}[a-z]{0,2}$/.test(value) : looksGenerated(value)
}

/** A generated password may start as a variable, a path or a structure does, but no name continues like it. */
export function isRandomAfterSymbol(value: string): boolean {
  if (!/^[$/<[({][^\s"'$/_.:,{(]{7,}$/.test(value) || /[>\])}]$/.test(value)) return false
  return /[A-Z]/.test(value) && /[a-z]/.test(value) && /\d[A-Za-z].*\d|\d[a-z]/.test(value)
}

/** One key in 64 starts with a slash in base64. */
function isPath(value: string): boolean {
  const isBase64 = /^[A-Za-z\d+/]{20,}=*$/.test(value) && /[A-Z].*[A-Z]/.test(value) && /[\d=]/.test(value)
  return value.startsWith('/') && !isBase64
}

function looksGenerated(value: string): boolean {
  return /^\S{8,}$/.test(value) && /[a-z]/i.test(value) && /\d.*\d|\d.*[a-z]/i.test(value)
}

/** What products ship with, and what their manuals print. */
const vendorDefaults = new Set(
  `admin administrator adminadmin root toor guest user test demo default example sample dummy password passwd pass secret
  token postgres postgresql mysql mariadb mongo redis rabbitmq elastic influxdb grafana minioadmin minio123 neo4j wordpress
  nextcloud gitea paperless immich zabbix keycloak guacadmin pihole raspberry ubnt calvin foobared changeit insecure
  notused unused 1111 mypass mypassword mysecret mysecretpassword mysecretpw examplepass examplepassword somewordpress
  promoperator authentik synapse odoo miniflux placeholder supersecret password123 rootpassword dbpassword sw2ycwtib9zpoohopsmm`.split(
    /\s+/,
  ),
)

export function isVendorDefault(value: string): boolean {
  const letters = value.toLowerCase().replaceAll(/[\s_!-]/g, '')
  return (
    vendorDefaults.has(letters) ||
    /^(?:please)?(?:change|replace)(?:me|this)[a-z]{0,15}$|^(?:insert|put|enter)[a-z]{0,20}here$/.test(letters)
  )
}
