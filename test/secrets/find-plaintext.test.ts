/** Which texts have a plaintext secret, and where. In the tables, "§" stands for a generated password. */
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { test } from 'uvu'
import * as assert from 'uvu/assert'
import { findPlaintextSecrets } from '../../renderers/shared/plaintext-secrets/find-secrets.ts'
import {
  createValueHider,
  hidePlaintextSecrets,
  hideSecretsInCommand,
} from '../../renderers/shared/plaintext-secrets/hide-secrets.ts'

const password = `Kq7${randomBytes(6).toString('hex')}`
const describe = (text: string, path?: string) =>
  findPlaintextSecrets(text, path).map(({ kind, value }) => `${kind} ${value}`)

const passwords = String.raw`
DB_PASSWORD=§
export API_TOKEN="§" # for the backup
SECRET_KEY='§'
      - POSTGRES_PASSWORD=§
      - "MYSQL_ROOT_PASSWORD=§"
      POSTGRES_PASSWORD: §
    DB_PASS: &shared '§'
environment: { USER: a, SMTP_PASSWORD: §, PORT: 25 }
environment: [A=1, ADMIN_PASSWORD=§]
  "clientSecret": "§",
{"user":"a","password":"§","port":1}
password = §
api_key = "§"
db.password:§
DB_PASSWORD_PROD=§
APP_KEY=§
Environment="RESTIC_PASSWORD=§" "A=b"
PGPASSWORD=§ psql -h db
docker run -e DB_PASSWORD=§ app
DATABASE_URL=postgres://app:§@db:5432/app
url: "redis://:§@cache"
https://hooks.home.test/in?token=§&a=b
Server=db;Password=§;Port=1
//nas/share /mnt cifs username=a,password=§,uid=0 0 0
ExecStart=/usr/bin/app --password=§ --port 1
app --api-token § --verbose
command: ["redis-server", "--requirepass", "§"]
test: ["CMD", "mysqladmin", "ping", "-p§"]
mysqldump -u root -p§ db
mysql --password=§ shop
htpasswd -cb /etc/nginx/users anna §
htpasswd -nbB anna §
  set $api_password "§";
sshpass -p '§' ssh host
redis-cli -a § ping
curl -fsS -u admin:§ https://a.test
curl -H "Authorization: Bearer §" https://a.test
curl -H 'X-Api-Key: §' https://a.test
echo 'root:§' | chpasswd
requirepass §
    auth_pass §
bindpw §
  secret "§";
machine a.test login me password §
stats auth admin:§
PresharedKey = §
CREATE USER app IDENTIFIED BY '§';
define('DB_PASSWORD', '§');
  'dbpassword' => '§',
<Password>§</Password>
{% set password = "§" %}
PASSWORD=${'$'}{PASSWORD:-§}
password:\n  §
smtp://me@a.test:§@mail.test:587
DATA_SOURCE_NAME="exporter:§@tcp(db:3306)/"
NEO4J_AUTH=neo4j/§
B2_ACCOUNT_KEY=§
NO_REPLY_PASSWORD=§
MONITOR ups@localhost 1 monitor § primary
openssl enc -pass pass:§
<property name="password" value="§"/>
password: >-\n  §
- name: DB_PASSWORD\n  value: §
  - --password\n  - §`

const harmless = String.raw`
psql -U app --password shop
mysql -u root --password shop
htpasswd -c /etc/nginx/users anna
git clone https://continuous-integration-user@git.home.test/lab.git
PASSWORD=${'$'}{PASSWORD}
PASSWORD="$PASSWORD"
- DB_PASSWORD=${'$'}{DB_PASSWORD:?set it in .env}
PASSWORD=$(cat /run/secrets/db)
password = {{ secrets.password }}
password: "{{ secrets.password }}"
auth_pass <secret keepalived.lan.password>
postgres://app:{{ secrets.password }}@db
postgres://app:${'$'}{DB_PASSWORD}@db
PASSWORD_FILE=/run/x
POSTGRES_PASSWORD_FILE: db_password1a
password: !secret database
password: *shared
PasswordAuthentication no
PermitRootLogin prohibit-password
token_ttl: 3600
token: 3000
secretName: tls-2024a
existingSecret: database
secrets: [password]
secret: tokens.first
auth SHA3-512
TOKEN_EXPIRATION=1h30m15s
LoadCredential=db1pass:/etc/app/pw2
admin_password = $__env{PW}
adduser --disabled-password deploy
if [ "$password" = "wrong" ]; then
image: docker://alpine:3.19@sha256:abcdef
PASSWORD=
PASSWORD=\nUSER=someone
password: ""
password:\n  file: /run/x
password: # set below
ALLOW_EMPTY_PASSWORD=always
use_token=false
passwd:         files systemd
password requisite pam_unix.so
%sudo ALL=(ALL) NOPASSWD: /usr/bin/apt
me ALL=NOPASSWD:SETENV: ALL
proxy_pass http://127.0.0.1:3000;
fastcgi_pass php:9000;
auth_type PASS
- /etc/passwd:/etc/passwd:ro
image: ghcr.io/someone/secret:1.2.3-alpine3
read -rp "Password: " answer; echo "done"
echo "invalid token: exiting"
password = getpass()
token = os.environ["TOKEN"]
docker login --password-stdin registry.test
app --password-file /run/x --token-ttl 24h0m0s
app --password "$1"
mysql -u root -p database
ssh://git@host.test:22/repo
https://host.test:8443/a@b
password_encryption = scram-sha-256
ADMIN_TOKEN='$argon2id$v=19$m=65540,t=3,p=4$c2FsdA$aGFzaA'
rootpw {SSHA}aGFzaGFuZHNhbHQ=
Password: see the wiki
# The token: it must be long
ssl_client_key = client.key
grep -q -- '-----BEGIN PRIVATE KEY-----' "$1"
-----BEGIN PRIVATE KEY-----\n{{ secrets.key }}\n-----END PRIVATE KEY-----`

const listRows = (table: string) =>
  table
    .trim()
    .split('\n')
    .map((row) => row.replaceAll(String.raw`\n`, '\n'))

test('a literal password is found as people write it, with either kind of line end', () => {
  const wrong = listRows(passwords).filter((row) =>
    ['\n', '\r\n'].some(
      (end) => describe(`${row.replace('§', password)}\n`.replaceAll('\n', end)).join() !== `password ${password}`,
    ),
  )
  assert.equal(wrong, [])
})

test('references, switches and other settings are not secrets', () => {
  assert.equal(
    listRows(harmless).filter((row) => describe(`${row}\n`).length > 0),
    [],
  )
})

test('the whole value is found, whatever characters it has', () => {
  for (const value of [
    'two words',
    'a#b&c;d,e',
    '!Bang9',
    'p@ss:w/rd',
    'pa$$word',
    'sunshine',
    '482913',
    'x7(Lq[2',
    '$Zr8mQw2x',
    '[Zr8mQw2x',
  ])
    for (const row of ['PASSWORD=§', '  - PASSWORD=§', 'password = §', 'app --password "§"', '{"password": "§"}'])
      assert.equal(describe(`${row.replace('§', () => value)}\n`), [`password ${value}`], row)
  assert.equal(describe('amqp://app:p@ss4word@queue/'), ['password p@ss4word'])
})

test('the name of an API token is no secret, but a setting of that form is', () => {
  assert.equal(describe('token eva@pve!deploy'), [])
  for (const text of ['token: P@ss!word', 'token P@ss!word\n']) assert.equal(describe(text), ['password P@ss!word'])
})

test('a token in place of the user in a URL is found', () => {
  const token = `7${randomBytes(19).toString('hex')}`
  assert.equal(describe(`git clone https://${token}@git.home.test/lab.git`), [`password ${token}`])
})

test('every secret of a text is found, and defaults and comments are told apart', () => {
  const text = `A_PASSWORD=${password}\nB_PASSWORD=postgres\nC_TOKEN=Change_Me\n# D_PASSWORD=${password}\n`
  assert.equal(describe(text), [
    `password ${password}`,
    'default postgres',
    'default Change_Me',
    `commented ${password}`,
  ])
})

test('private keys of every usual kind are hidden, and public keys and certificates are not', () => {
  const data = randomBytes(48).toString('base64')
  const armor = (label: string, headers = '') =>
    `-----BEGIN ${label}-----\n${headers}${data}\n${data}\n-----END ${label}-----\n`
  const pair = generateKeyPairSync('ed25519')
  const pem = pair.privateKey.export({ type: 'pkcs8', format: 'pem' })
  const keys = [
    ...['RSA PRIVATE KEY', 'ENCRYPTED PRIVATE KEY', 'OPENSSH PRIVATE KEY', 'OpenVPN Static key V1'].map((label) =>
      armor(label),
    ),
    armor('PGP PRIVATE KEY BLOCK', 'Comment: Anna <anna@a.test>\n\n'),
    armor('EC PRIVATE KEY').replaceAll('\n', '\r\n'),
    `key: |\n${armor('PRIVATE KEY').replaceAll(/^(?=.)/gm, '  ')}`,
    JSON.stringify({ private_key: armor('PRIVATE KEY') }),
    `-----BEGIN PRIVATE KEY-----\n${data}\n`,
    `client-key-data: ${btoa(pem)}\n`,
    `[Interface]\nPrivateKey = /${data.slice(0, 42)}=\n`,
    `AGE-SECRET-KEY-1${randomBytes(29).toString('hex').toUpperCase()}\n`,
    `PuTTY-User-Key-File-3: ssh-ed25519\nPrivate-Lines: 2\n${data}\n${data}\nPrivate-MAC: 00\n`,
  ]
  for (const key of keys) {
    assert.equal(
      findPlaintextSecrets(key).map(({ kind }) => kind),
      ['private-key'],
      key,
    )
    const hidden = hidePlaintextSecrets(key)
    assert.not.match(hidden, /[\w+/]{30}/)
    assert.is(hidden.split('\n').length, key.split('\n').length)
  }

  const others = ['PUBLIC KEY', 'CERTIFICATE', 'PGP PUBLIC KEY BLOCK'].map((label) => armor(label))
  for (const text of [...others, `PublicKey = ${data}\n`, `ssh-ed25519 AAAA${data} me\n`, `ca: ${btoa(others[1]!)}\n`])
    assert.equal(describe(text), [])
})

test("a file's name can say that its only word is a secret", () => {
  for (const path of ['/opt/app/db_password.txt', '/etc/restic/password'])
    assert.equal(describe(`${password}\n`, path), [`password ${password}`])
  assert.equal(describe(`db:5432:*:app:${password}\n`, '/root/.pgpass'), [`password ${password}`])
  assert.equal(describe(`${password}\n`, '/etc/hostname'), [])
})

test('a command shows no part of an argument that is a secret', () => {
  assert.equal(hideSecretsInCommand(['app', '--password', `${password} and more`, 'up']), [
    'app',
    '--password',
    '***',
    'up',
  ])
  assert.equal(hideSecretsInCommand(['sh', '-c', `mysql -p${password} db`]), ['sh', '-c', 'mysql -p*** db'])
  assert.equal(hideSecretsInCommand(['env', `TOKEN=${password}`, 'app', 'up']), ['env', 'TOKEN=***', 'app', 'up'])
})

test('the time to hide secrets grows only with the size of a text', () => {
  const shapes = {
    'many secrets': (index: number) => `password=${password}${index}\n`,
    'one line': (index: number) => `{"token":"${password}${index}"},`,
    'white space': (index: number) => (index === 0 ? 'password=a\n' : ' '.repeat(25)),
  }
  for (const [name, piece] of Object.entries(shapes)) {
    const text = Array.from({ length: 20_000 }, (_, index) => piece(index)).join('')
    const before = process.cpuUsage()
    const secrets = findPlaintextSecrets(text)
    assert.not.ok(createValueHider(secrets.map(({ value }) => value))(text).includes(password), name)
    // A quadratic search takes about a minute.
    assert.ok(process.cpuUsage(before).user < 10_000_000, name)
  }
})

test.run()
