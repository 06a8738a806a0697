# Packages that services need. apt works in a unit of its own and outlives whoever asked for it: what is half installed is worse than what is not there. No
# daemon starts before its files are there: a preset has its package leave it disabled (deb-systemd-helper asks "systemctl preset" at a first installation), a
# package with nothing but an init script finds its unit masked (invoke-rc.d passes over such a one), and the step that brings the files enables and starts it.
#
# In /var/lib/quorate/packages: wanted (names); begun (an installation that has not come to its end); fresh (what was not here before it: unit NAME, path
# PATH, other NAME for a unit that the lab does not name; and starts NAME for a package whose units may start); plan (what apt would do); running (what of that concerns daemons that are here); room (KiB: what it takes, what is free); log; ended (what was done, its exit code); held (units that no step has enabled).

preset=$R/etc/systemd/system-preset/00-quorate.preset
packages_unit=quorate-packages.service
units_folder=$R/etc/systemd/system

# $1 plan or install. Input: package NAME, unit NAME (the lab tells it something), path PATH (the lab writes it), starts NAME, script BASE64 (this script).
verb_packages() {
  check_fence
  ! may_be_running "$packages_unit" || refuse busy 'packages are being installed here already'
  { mkdir -p "$packages" && : >"$packages/wanted"; } || refuse state 'cannot write in /var/lib/quorate/packages'
  [ -e "$packages/begun" ] || rm -f "$packages/fresh"
  fresh=$NL
  [ ! -f "$packages/fresh" ] || fresh=$NL$(cat "$packages/fresh")$NL
  IFS=$NL
  for line in $input; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- "$1" $line
    unset IFS
    case $2 in
    fence) ;;
    package) add_wanted_package "$3" ;;
    unit) has_line "unit $3" "$fresh" || unit_exists "$3" || fresh=${fresh}unit\ $3$NL ;;
    starts) has_line "starts $3" "$fresh" || fresh=${fresh}starts\ $3$NL ;;
    path) has_line "path $3" "$fresh" || [ -e "$R$3" ] || fresh=${fresh}path\ $3$NL ;;
    script) printf '%s' "$3" | base64 -d | write_atomically "$packages/host.sh" || refuse state 'cannot write the script that installs packages' ;;
    *) refuse input 'packages knows package, unit, path and script' ;;
    esac
  done
  unset IFS
  [ "$1" = plan ] || hold_new_units
  { rm -f "$packages/ended" && : >"$packages/log"; } || refuse state 'cannot write in /var/lib/quorate/packages'
  ensure_temp_dir
  # Whoever shuts this host down waits for it, as for apt-daily-upgrade.service.
  systemd-run --quiet --collect "--unit=$packages_unit" --property=KillMode=process --property=TimeoutStopSec=900 \
    /bin/sh "$packages/host.sh" installer "$1" >"$T/err" 2>&1 </dev/null || refuse unit "systemd does not start the installation: $(print_excerpt "$T/err")"
  record begun
}

# apt-get takes "name-" for a package to be removed, and a pattern for all that it matches.
add_wanted_package() {
  case $1 in
  [!a-z0-9]* | ? | *[!a-z0-9.+-]* | *-) refuse input 'not the name of a package' ;;
  esac
  printf '%s\n' "$1" >>"$packages/wanted" || refuse state 'cannot write in /var/lib/quorate/packages'
}

unit_exists() {
  [ "$(systemctl show --property=LoadState --value "$1" 2>/dev/null </dev/null)" != not-found ]
}

# Lasts until the installation has come to its end, whoever brings it there.
hold_new_units() {
  {
    printf '%s' "${fresh#"$NL"}" | write_atomically "$packages/fresh" && mkdir -p "${preset%/*}" &&
      sed -n 's/^\(unit\|other\) /disable /p' "$packages/fresh" >"$preset.tmp" && chmod 0644 "$preset.tmp" && commit_temp_files "$preset" && write_line_atomically "$packages/begun" begun && mask_new_units
  } || refuse state 'cannot write down which units are to wait for their files'
}

mask_new_units() {
  fresh_units=$(sed -n 's/^\(unit\|other\) //p' "$packages/fresh")
  for unit in $fresh_units; do
    [ -e "$units_folder/$unit" ] || [ -L "$units_folder/$unit" ] || ln -s /dev/null "$units_folder/$unit" || return 1
  done
  systemctl daemon-reload </dev/null >/dev/null 2>&1
}

unmask_new_units() {
  fresh_units=$(sed -n 's/^\(unit\|other\) //p' "$packages/fresh")
  for unit in $fresh_units; do
    [ "$(readlink "$units_folder/$unit")" != /dev/null ] || rm -f "$units_folder/$unit" || return 1
  done
  systemctl daemon-reload </dev/null
}

# $1 lines of the log that are known. What is under way, or how it ended.
verb_installing() {
  installing=running
  if ! may_be_running "$packages_unit"; then
    installing='lost -'
    [ ! -f "$packages/ended" ] || IFS= read -r installing <"$packages/ended"
  fi
  # Words on purpose.
  # shellcheck disable=SC2086
  record installing $installing
  [ ! -s "$packages/log" ] || record log "$(tail -n "+$(($1 + 1))" "$packages/log" | head -c 65536 | base64 -w0)"
  [ "$installing" != running ] || return 0
  [ ! -s "$packages/plan" ] || record plan "$(base64 -w0 <"$packages/plan")"
  [ ! -s "$packages/room" ] || { IFS=' ' read -r room_needed room_free <"$packages/room" && record room "$room_needed" "$room_free"; }
  [ ! -f "$packages/running" ] || while IFS= read -r running; do record running "$running"; done <"$packages/running"
  show_held_units
}

# $1 plan or install: in the unit.
verb_installer() {
  # needrestart would restart daemons outside any step.
  export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l NEEDRESTART_SUSPEND=1
  case $1 in plan) plan_packages ;; install) install_packages ;; esac >>"$packages/log" 2>&1 </dev/null
  write_line_atomically "$packages/ended" "$1 $?"
}

# Never a question. Packages expect the usual umask.
apt_get() {
  (
    umask 022
    exec apt-get -q -y --no-install-recommends --no-upgrade -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
      -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=300 "$@"
  )
}

plan_packages() {
  rm -f "$packages/plan" "$packages/room" "$packages/running"
  repair_dpkg || return
  # Words on purpose, here and below.
  # shellcheck disable=SC2046
  set -- $(cat "$packages/wanted")
  [ $# -gt 0 ] || return 0
  # How old the lists are no file says: theirs have the server's time. A source that cannot be read, such as one that asks for a subscription, is no reason to do
  # without the others: its errors are in the log.
  update_lists || printf 'W: some package lists could not be updated\n'
  simulate_install "$@" || return
  mv -fT "$packages/plan.tmp" "$packages/plan"
  list_daemon_upgrades >"$packages/running" && measure_disk_space
}

# DPkg::Lock::Timeout does not apply to the lock of the lists, which apt-daily and pve-daily-update take.
update_lists() {
  update_tries=60
  until apt_get -o APT::Update::Error-Mode=any update >"$packages/update" 2>&1; do
    update_tries=$((update_tries - 1))
    if [ "$update_tries" -eq 0 ] || ! grep -q '^E: Could not get lock' "$packages/update"; then
      cat "$packages/update"
      sed -n 's/^Err:[0-9]* \([^ ]*\) .*/\1/p' "$packages/update" | grep -rlsF -f - "$R/etc/apt/sources.list" "$R/etc/apt/sources.list.d" | sed "s|^$R|source-file |"
      return 1
    fi
    [ "$update_tries" -lt 59 ] || echo 'waiting up to 5 minutes for another apt, which has locked the package lists'
    sleep 5
  done
  cat "$packages/update"
}

# Prints the packages that would come in another version and bring a unit, or are of one source with a package here that does: a daemon would restart, or run on
# beside libraries of another version.
list_daemon_upgrades() {
  # It is dpkg-query that fills it in.
  # shellcheck disable=SC2016
  dpkg-query -W -f '${source:Package} ${Package}\n' >"$packages/sources"
  changed=$(sed -n 's/^Inst \([^ ]*\) \[.*/\1/p' "$packages/plan")
  for each in $changed; do
    changed_source=$(print_source_package "$each")
    # One that is not found may be any.
    if [ -z "$changed_source" ] || source_has_unit "$changed_source"; then printf '%s\n' "$each"; fi
  done
}

# $1 package.
print_source_package() {
  while IFS=' ' read -r source_name source_package; do
    [ "$source_package" != "$1" ] || printf '%s' "$source_name"
  done <"$packages/sources"
}

# $1 source.
source_has_unit() {
  while IFS=' ' read -r source_name source_package; do
    [ "$source_name" = "$1" ] || continue
    ! dpkg-query -L "$source_package" 2>/dev/null | grep -q '/\(systemd/system\|init\.d\)/.' || return 0
  done <"$packages/sources"
  return 1
}

# What would be removed is seen in the plan, which apt does not make where it may remove nothing.
simulate_install() {
  apt_get -s install "$@" >"$packages/plan.tmp"
}

# What the new packages take, packed and unpacked, and what the fullest place has left for them. apt looks at the room for the packed ones only.
measure_disk_space() {
  set -f
  # shellcheck disable=SC2046
  set -- $(sed -n 's/^Inst \([^ ]*\) .*/\1/p' "$packages/plan")
  [ $# -gt 0 ] || return 0
  room_needed=0
  while IFS=' ' read -r size_word size; do
    is_number "$size" || continue
    case $size_word in Installed-Size:) room_needed=$((room_needed + size)) ;; Size:) room_needed=$((room_needed + size / 1024)) ;; esac
  done <<SIZES
$(apt-cache --no-all-versions show "$@")
SIZES
  room_free=
  for each in / /usr /var; do
    [ -d "$R$each" ] || continue
    room_here=$(df -Pk "$R$each" | { read -r _ && read -r _ _ _ room_left _ && printf '%s' "$room_left"; })
    [ -n "$room_free" ] && [ "$room_free" -le "$room_here" ] || room_free=$room_here
  done
  printf '%s %s\n' "$room_needed" "$room_free" >"$packages/room"
}

# Exit code 7: what was agreed to is not what apt would do any more.
install_packages() {
  repair_dpkg || return
  # shellcheck disable=SC2046
  set -- $(cat "$packages/wanted")
  installed=0
  if [ $# -gt 0 ]; then
    simulate_install "$@" || return
    cmp -s "$packages/plan.tmp" "$packages/plan" || return 7
    # What goes was agreed to with the plan.
    set -- -o "DPkg::Pre-Install-Pkgs::=/bin/sh $packages/host.sh holding" install "$@"
    if grep -q '^Remv ' "$packages/plan"; then apt_get "$@"; else apt_get --no-remove "$@"; fi
    installed=$?
  fi
  ! is_dpkg_consistent || finish_installation || return
  return "$installed"
}

# apt calls this before dpkg, with the package files as input. Holds back their units that the lab does not name. If it fails, nothing is installed.
verb_holding() {
  fresh=$NL$(cat "$packages/fresh")$NL
  while IFS= read -r holding_file; do
    ! has_line "starts $(dpkg-deb --field "$holding_file" Package)" "$fresh" || continue
    holding_units=$(dpkg-deb --fsys-tarfile "$holding_file" | tar -t |
      sed -En 's,^\./(usr/)?lib/systemd/system/([^/@]+\.(service|socket|timer|path))$,\2,p; s,^\./etc/init\.d/([^/]+)$,\1.service,p')
    for unit in $holding_units; do
      has_line "unit $unit" "$fresh" || has_line "other $unit" "$fresh" || unit_exists "$unit" || fresh=${fresh}other\ $unit$NL
    done
  done
  hold_new_units
}

is_dpkg_consistent() {
  [ -z "$(dpkg --audit 2>/dev/null)" ] && [ -z "$(ls -A "$R/var/lib/dpkg/updates" 2>/dev/null)" ]
}

# Brings to its end what was broken off. dpkg waits for no lock by itself.
repair_dpkg() {
  fix_tries=30
  until is_dpkg_consistent; do
    if (umask 022 && exec dpkg --force-confdef --force-confold --configure -a) >"$packages/configured" 2>&1 && is_dpkg_consistent; then break; fi
    cat "$packages/configured"
    fix_tries=$((fix_tries - 1))
    if [ "$fix_tries" -eq 0 ] || ! grep -q 'lock' "$packages/configured"; then
      dpkg --audit
      printf 'E: packages are half installed here, and "dpkg --configure -a" does not fix it\n'
      return 1
    fi
    sleep 10
  done
}

# A unit may run all the same, where a package starts it in a way of its own. The files that they brought where the lab writes its own are laid aside, as dpkg does with
# those that come second: the daemon has none until its step comes, or after that is taken back.
finish_installation() {
  [ -f "$packages/fresh" ] || return 0
  unmask_new_units || return
  while IFS=' ' read -r fresh_kind fresh_name; do
    case $fresh_kind in
    unit)
      unit_exists "$fresh_name" || continue
      systemctl disable --now "$fresh_name" </dev/null || return
      printf '%s\n' "$fresh_name" >>"$packages/held" || return
      ;;
    other) ! unit_exists "$fresh_name" || systemctl disable --now "$fresh_name" </dev/null || return ;;
    path) [ ! -f "$R$fresh_name" ] || mv -fT "$R$fresh_name" "$R$fresh_name.dpkg-dist" || return ;;
    esac
  done <"$packages/fresh"
  rm -f "$preset" "$packages/begun" "$packages/fresh"
}

# Input: off UNIT: its step was taken back, and it is to be as its package left it. What steps have enabled is no longer held back.
verb_held() {
  check_fence
  while IFS=$TAB read -r _ off_unit; do
    systemctl disable --now "$off_unit" >/dev/null 2>&1 </dev/null || refuse failed "$off_unit cannot be stopped and disabled"
  done
  [ -f "$packages/held" ] || return 0
  sort -u "$packages/held" | while IFS= read -r held_unit; do
    systemctl is-enabled "$held_unit" >/dev/null 2>&1 </dev/null || printf '%s\n' "$held_unit"
  done >"$packages/held.tmp"
  commit_temp_files "$packages/held" || refuse state 'cannot write in /var/lib/quorate/packages'
  [ -s "$packages/held" ] || rm -f "$packages/held"
}
