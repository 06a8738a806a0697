/**
 * The programs of this machine that simulated hosts may use besides the test doubles. They belong to the base system
 * of nodes and guests. A test that needs another one puts it beside the test doubles.
 */
import { existsSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { ensureSymlink } from './host-folder.ts'

const programsByPackage = {
  apt: 'apt-config apt-mark',
  bash: 'bash',
  bsdutils: 'logger',
  coreutils: `[ base64 basename cat cksum comm cp cut date dd df dirname du echo env expr false fold head id join ln ls
    md5sum mkdir mkfifo mktemp mv nice nl nohup nproc od paste printenv printf pwd readlink realpath rm rmdir seq sha1sum
    sha256sum sha512sum sleep sort split tac tail timeout touch tr true truncate uname uniq unlink wc whoami yes`,
  dash: 'dash sh',
  diffutils: 'cmp diff diff3',
  findutils: 'find xargs',
  grep: 'grep',
  gzip: 'gzip',
  hostname: 'hostname',
  mawk: 'awk',
  openssl: 'openssl',
  'perl-base': 'perl',
  procps: 'kill pgrep ps',
  sed: 'sed',
  systemd: 'systemd-detect-virt',
  tar: 'tar',
  'util-linux': 'findmnt flock mountpoint prlimit setsid',
  wget: 'wget',
  'xz-utils': 'xz',
  zstd: 'zstd',
}

/** Creates a folder with links to the programs inside `parent`, and returns it. */
export function linkSystemPrograms(parent: string): string {
  const folder = join(parent, 'system')
  if (existsSync(folder)) return folder

  mkdirSync(folder)
  for (const name of Object.values(programsByPackage).join(' ').split(/\s+/)) {
    const program = [join('/usr/bin', name), join('/bin', name)].find((path) => existsSync(path))
    if (program !== undefined) ensureSymlink(folder, name, program)
  }
  return folder
}
