/**
 * The images of "ledger", an application with a database, built from Debian's PostgreSQL and busybox. Its web server
 * keeps data in three places: the database, /uploads, and the anonymous volume /index.
 */
import { execFileSync } from 'node:child_process'

export const ledgerPackages = ['busybox-static', 'postgresql-17']

/** Keeps only the programs that run, and their libraries, because an emulated processor has to unpack them. */
const buildScript = String.raw`all=$(mktemp -d); trap 'rm -r "$all"' EXIT; cd "$all"
for deb in "$1"/*.deb; do case $deb in */libllvm* | */libz3* | *perl* | */locales*) ;; *) dpkg-deb --extract "$deb" . ;; esac; done
mkdir -p etc; mkdir -m 1777 tmp; ln -s usr/bin usr/lib usr/lib64 .
printf 'root:x:0:0::/:/bin/sh\npostgres:x:999:999::/:/bin/sh\n' >etc/passwd
install -d -o 999 -g 999 -m 700 database
chroot . /bin/busybox --install -s /usr/bin
pg=usr/lib/postgresql/17
programs="$pg/bin/postgres $pg/bin/initdb $pg/bin/psql $pg/lib/plpgsql.so $pg/lib/dict_snowball.so"
libraries=$(for program in $programs; do chroot . /lib64/ld-linux-x86-64.so.2 --list "/$program"; done |
  awk '/=>/ { print $3 }' | sort -u | while read -r name; do echo "usr$name"; chroot . /bin/busybox realpath "$name" | cut -c2-; done)
{ find usr/bin -lname '*busybox'; echo $libraries $programs usr/lib/*/ld-linux* | tr ' ' '\n'; } | sort -u |
  tar -c --no-recursion usr usr/bin usr/lib --recursion bin lib lib64 usr/lib64 usr/bin/busybox usr/share/postgresql etc/passwd tmp database -T -`

/** Returns the layer that all images share. */
export function buildLedgerLayer(archive: string): Buffer {
  return execFileSync('sh', ['-ec', buildScript, 'sh', archive], { maxBuffer: 2 ** 28 })
}

const database = `[ -e /database/PG_VERSION ] || {
  initdb --auth=trust --no-locale --wal-segsize=1
  echo 'host all all all trust' >>/database/pg_hba.conf
}
exec postgres -c 'listen_addresses=*' -c unix_socket_directories=/tmp -c jit=off`

const createSchema = `until psql -c '' 2>/dev/null; do sleep 0.2; done
psql -qc 'CREATE TABLE IF NOT EXISTS schema AS SELECT 1 AS version; CREATE TABLE IF NOT EXISTS entries (note text)' 2>/dev/null
[ -e /index/format ] || { echo plain >/index/format; echo paid >/uploads/receipt; }
schema=$(psql -Atc 'SELECT version FROM schema')`

const refuseNewerSchema = '[ "$schema" = 1 ] || { echo "schema $schema is newer than this program" >&2; exit 1; }'

/** Like a real migration, it flushes the files that it has changed, and nothing else. */
const migrate = `[ "$schema" = 2 ] || {
  psql -qc "UPDATE entries SET note = 'migrated ' || note; UPDATE schema SET version = 2"
  echo packed >/index/format; mv /uploads/receipt /uploads/receipt.migrated
  sync /index/format /uploads; echo done >/uploads/migration.log
}`

const serve = (version: string) => `mkdir -p /www/cgi-bin; cat >/www/cgi-bin/rows <<'END'
#!/bin/sh
rows=$(psql -Atc 'SELECT note FROM entries ORDER BY note') || { printf 'Status: 503\\r\\n\\r\\n'; exit; }
printf 'Content-Type: text/plain\\r\\n\\r\\n'
echo "version ${version}"; echo "$rows"; cat /index/format; cd /uploads; grep -H . receipt*
END
chmod +x /www/cgi-bin/rows; trap exit TERM; httpd -f -p 3000 -h /www & wait`

const crash = 'echo "the new version cannot start" >&2; exit 1'
const hang = 'trap exit TERM; sleep 1d & wait'
/** As root, so it also takes the blocks that ext4 reserves. The small writes take what a large one leaves. */
const fill = (folder: string) => `for size in 1M 1k; do dd if=/dev/zero bs=$size >>${folder}/spool || sync; done`

const versions = {
  '1': [refuseNewerSchema, serve('1')],
  '1.1': [refuseNewerSchema, serve('1.1')],
  '2-crashes': [migrate, crash],
  '2-hangs': [migrate, hang],
  '2-fills-uploads': [migrate, fill('/uploads'), crash],
  '2-fills-index': [migrate, fill('/index'), crash],
  '3': [migrate, serve('3')],
}

export type LedgerVersion = keyof typeof versions

const Env = ['PATH=/usr/bin:/usr/lib/postgresql/17/bin', 'PGDATA=/database', 'PGHOST=db', 'PGUSER=postgres']
const shell = (...lines: string[]) => ['/bin/sh', '-ec', lines.join('\n')]

/** Each image's configuration, by its tag. */
export const ledgerConfigs: Record<string, object> = {
  '17': { Env, Cmd: shell(database), User: 'postgres', StopSignal: 'SIGINT' },
  ...Object.fromEntries(
    Object.entries(versions).map(([tag, lines]) => [
      tag,
      { Env, Cmd: shell(createSchema, ...lines), Volumes: { '/index': {} } },
    ]),
  ),
}
