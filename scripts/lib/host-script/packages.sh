# Installs the packages that services need. apt runs as a background job, because a half-installed package is worse than a missing one.
#
# No daemon may start before its configuration is deployed. A preset keeps its unit disabled (deb-systemd-helper runs "systemctl preset" on first installation).
# The unit is also masked, for packages that only have an init script (invoke-rc.d skips masked units). The step that deploys the files enables and starts it.
#
# Files in /var/lib/quorate/packages:
#   wanted   the package names
#   begun    exists while an installation is unfinished
#   fresh    what did not exist before it: "unit NAME", "path PATH", and "other NAME" for a unit that the lab does not name;
#            also "starts NAME" for a package whose units may start
#   plan     apt's simulation
#   running  the upgrades in the plan that affect installed daemons
#   room     the disk space that is needed and free, in KiB
#   log      the output
#   ended    "plan" or "install", and the exit code
#   held     units that no step has enabled

preset=$R/etc/systemd/system-preset/00-quorate.preset
packages_unit=quorate-packages
units_folder=$R/etc/systemd/system

# $1 plan or install. Input: package NAME, unit NAME (the lab has an action for it), path PATH (the lab writes it), starts NAME, script SCRIPT (this script in
# base64).
verb_packages() {
  check_fence
  ! is_job_running "$packages_unit" || refuse busy 'a package installation is already running'
  { mkdir -p "$packages" && : >"$packages/wanted"; } || refuse state 'cannot write to /var/lib/quorate/packages'
  [ -e "$packages/begun" ] || rm -f "$packages/fresh"
  new_items=$NL
  [ ! -f "$packages/fresh" ] || new_items=$NL$(cat "$packages/fresh")$NL
  IFS=$NL
  for line in $input; do
    IFS=$TAB
    # shellcheck disable=SC2086
    set -- "$1" $line
    unset IFS
    case $2 in
    fence) ;;
    package) add_wanted_package "$3" ;;
    unit) has_line "unit $3" "$new_items" || unit_exists "$3" || new_items=${new_items}unit\ $3$NL ;;
    starts) has_line "starts $3" "$new_items" || new_items=${new_items}starts\ $3$NL ;;
    path) has_line "path $3" "$new_items" || [ -e "$R$3" ] || new_items=${new_items}path\ $3$NL ;;
    script) printf '%s' "$3" | base64 -d | write_atomically "$packages/host.sh" || refuse state 'cannot write the script that installs packages' ;;
    *) refuse input 'the packages command accepts only package, unit, path and script' ;;
    esac
  done
  unset IFS
  [ "$1" = plan ] || hold_new_units
  { rm -f "$packages/ended" && : >"$packages/log"; } || refuse state 'cannot write to /var/lib/quorate/packages'
  start_job "$packages_unit" "$packages/ended" "$dpkg_job_options" "$packages/host.sh" installer "$1"
  record begun
}

# $1 name. It is validated because apt-get reads "name-" as a removal, and expands patterns.
add_wanted_package() {
  case $1 in
  [!a-z0-9]* | ? | *[!a-z0-9.+-]* | *-) refuse input 'invalid package name' ;;
  esac
  printf '%s\n' "$1" >>"$packages/wanted" || refuse state 'cannot write to /var/lib/quorate/packages'
}

unit_exists() {
  [ "$(systemctl show --property=LoadState --value "$1" 2>/dev/null </dev/null)" != not-found ]
}

# Keeps the new units from starting. That lasts until the installation is finished, even if a later run finishes it.
hold_new_units() {
  {
    printf '%s' "${new_items#"$NL"}" | write_atomically "$packages/fresh" && mkdir -p "${preset%/*}" &&
      sed -n 's/^\(unit\|other\) /disable /p' "$packages/fresh" >"$preset.tmp" && chmod 0644 "$preset.tmp" && commit_temp_files "$preset" && write_line_atomically "$packages/begun" begun && mask_new_units
  } || refuse state 'cannot record which units must wait for their configuration'
}

mask_new_units() {
  new_units=$(sed -n 's/^\(unit\|other\) //p' "$packages/fresh")
  for unit in $new_units; do
    [ -e "$units_folder/$unit" ] || [ -L "$units_folder/$unit" ] || ln -s /dev/null "$units_folder/$unit" || return 1
  done
  systemctl daemon-reload </dev/null >/dev/null 2>&1
}

unmask_new_units() {
  new_units=$(sed -n 's/^\(unit\|other\) //p' "$packages/fresh")
  for unit in $new_units; do
    [ "$(readlink "$units_folder/$unit")" != /dev/null ] || rm -f "$units_folder/$unit" || return 1
  done
  systemctl daemon-reload </dev/null
}

# $1 the number of log lines that the deployer already has. Reports progress or the result.
verb_installing() {
  read_job_status "$packages_unit" "$packages/ended"
  installing=$job_status
  [ "$installing" != none ] || installing='lost -'
  # Word splitting is intended.
  # shellcheck disable=SC2086
  record installing $installing
  [ ! -s "$packages/log" ] || record log "$(tail -n "+$(($1 + 1))" "$packages/log" | head -c 65536 | base64 -w0)"
  [ "$installing" != running ] || return 0
  [ ! -s "$packages/plan" ] || record plan "$(base64 -w0 <"$packages/plan")"
  [ ! -s "$packages/room" ] || { IFS=' ' read -r space_needed space_free <"$packages/room" && record room "$space_needed" "${space_free:-0}"; }
  [ ! -f "$packages/running" ] || while IFS= read -r running; do record running "$running"; done <"$packages/running"
  show_held_units
}

# Runs in the unit. $1 plan or install.
verb_installer() {
  # needrestart would restart daemons outside any step.
  export DEBIAN_FRONTEND=noninteractive NEEDRESTART_MODE=l NEEDRESTART_SUSPEND=1
  case $1 in plan) plan_packages ;; install) install_packages ;; esac >>"$packages/log" 2>&1 </dev/null
  write_line_atomically "$packages/ended" "$1 $?"
}

# Never prompts. Packages expect the usual umask.
apt_get() {
  (
    umask 022
    exec apt-get -q -y --no-install-recommends --no-upgrade -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold \
      -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=$((300 * timeout_factor)) "$@"
  )
}

plan_packages() {
  # The repair needs the plan of the unfinished installation.
  repair_dpkg || return
  rm -f "$packages/plan" "$packages/room" "$packages/running"
  # Word splitting is intended, here and below.
  # shellcheck disable=SC2046
  set -- $(cat "$packages/wanted")
  [ $# -gt 0 ] || return 0
  # The lists are always updated, because they carry the server's timestamps and so their age is unknown. A source that fails, for example for lack of a
  # subscription, does not block the others. Its errors are in the log.
  update_lists || printf 'W: some package lists could not be updated\n'
  simulate_install "$@" || return
  mv -fT "$packages/plan.tmp" "$packages/plan"
  list_daemon_upgrades >"$packages/running" && measure_disk_space
}

# DPkg::Lock::Timeout does not apply to the lock of the lists, which apt-daily and pve-daily-update take.
update_lists() {
  update_tries=$((60 * timeout_factor))
  until apt_get -o APT::Update::Error-Mode=any update >"$packages/update" 2>&1; do
    update_tries=$((update_tries - 1))
    if [ "$update_tries" -eq 0 ] || ! grep -q '^E: Could not get lock' "$packages/update"; then
      cat "$packages/update"
      sed -n 's/^Err:[0-9]* \([^ ]*\) .*/\1/p' "$packages/update" | grep -rlsF -f - "$R/etc/apt/sources.list" "$R/etc/apt/sources.list.d" | sed "s|^$R|source-file |"
      return 1
    fi
    [ "$update_tries" -lt $((60 * timeout_factor - 1)) ] || echo "waiting up to $((5 * timeout_factor)) minutes for another apt, which has locked the package lists"
    sleep 5
  done
  cat "$packages/update"
}

# Prints the packages that would change version and whose source package has an installed unit. Their daemon would restart, or keep running with mismatched
# libraries.
list_daemon_upgrades() {
  # dpkg-query expands the variables.
  # shellcheck disable=SC2016
  dpkg-query -W -f '${source:Package} ${Package}\n' >"$packages/sources"
  changed=$(sed -n 's/^Inst \([^ ]*\) \[.*/\1/p' "$packages/plan")
  for each in $changed; do
    changed_source=$(print_source_package "$each")
    # A package with an unknown source may be a daemon.
    if [ -z "$changed_source" ] || source_has_unit "$changed_source"; then printf '%s\n' "$each"; fi
  done
}

# $1 package.
print_source_package() {
  while IFS=' ' read -r source_name source_package; do
    [ "$source_package" != "$1" ] || printf '%s' "$source_name"
  done <"$packages/sources"
}

# $1 source package.
source_has_unit() {
  while IFS=' ' read -r source_name source_package; do
    [ "$source_name" = "$1" ] || continue
    ! dpkg-query -L "$source_package" 2>/dev/null | grep -q '/\(systemd/system\|init\.d\)/.' || return 0
  done <"$packages/sources"
  return 1
}

# It runs without --no-remove, because apt would fail instead of listing the removals.
simulate_install() {
  apt_get -s install "$@" >"$packages/plan.tmp"
}

# Records the download size plus installed size of the new packages, and the free space on the fullest file system. apt only checks the download size.
measure_disk_space() {
  set -f
  # shellcheck disable=SC2046
  set -- $(sed -n 's/^Inst \([^ ]*\) .*/\1/p' "$packages/plan")
  [ $# -gt 0 ] || return 0
  space_needed=0
  while IFS=' ' read -r size_word size; do
    is_number "$size" || continue
    case $size_word in Installed-Size:) space_needed=$((space_needed + size)) ;; Size:) space_needed=$((space_needed + size / 1024)) ;; esac
  done <<SIZES
$(apt-cache --no-all-versions show "$@")
SIZES
  space_free=
  for each in / /usr /var; do
    [ -d "$R$each" ] || continue
    space_here=$(df -Pk "$R$each" | { read -r _ && read -r _ _ _ space_left _ && printf '%s' "$space_left"; })
    [ -n "$space_free" ] && [ "$space_free" -le "$space_here" ] || space_free=$space_here
  done
  printf '%s %s\n' "$space_needed" "$space_free" >"$packages/room"
}

# Returns 7 if apt would no longer do what the approved plan says.
install_packages() {
  repair_dpkg || return
  # shellcheck disable=SC2046
  set -- $(cat "$packages/wanted")
  installed=0
  if [ $# -gt 0 ]; then
    simulate_install "$@" || return
    cmp -s "$packages/plan.tmp" "$packages/plan" || return 7
    # Removals are allowed only if the approved plan has some.
    set -- -o "DPkg::Pre-Install-Pkgs::=/bin/sh $packages/host.sh holding" install "$@"
    if grep -q '^Remv ' "$packages/plan"; then apt_get "$@"; else apt_get --no-remove "$@"; fi
    installed=$?
    [ "$installed" -eq 0 ] || remove_unconfigured_packages
  fi
  ! is_dpkg_consistent || finish_installation || return
  return "$installed"
}

# apt calls this before dpkg, with the package files as input. Holds back their units that the lab does not name. If it fails, nothing is installed.
verb_holding() {
  new_items=$NL$(cat "$packages/fresh")$NL
  while IFS= read -r holding_file; do
    ! has_line "starts $(dpkg-deb --field "$holding_file" Package)" "$new_items" || continue
    holding_units=$(dpkg-deb --fsys-tarfile "$holding_file" | tar -t |
      sed -En 's,^\./(usr/)?lib/systemd/system/([^/@]+\.(service|socket|timer|path))$,\2,p; s,^\./etc/init\.d/([^/]+)$,\1.service,p')
    for unit in $holding_units; do
      has_line "unit $unit" "$new_items" || has_line "other $unit" "$new_items" || unit_exists "$unit" || new_items=${new_items}other\ $unit$NL
    done
  done
  hold_new_units
}

is_dpkg_consistent() {
  [ -z "$(list_unconfigured_packages)" ] && [ -z "$(ls -A "$R/var/lib/dpkg/updates" 2>/dev/null)" ]
}

# Completes an interrupted dpkg run. It retries, because dpkg does not wait for its lock.
repair_dpkg() {
  fix_tries=$((30 * timeout_factor))
  until is_dpkg_consistent; do
    if (umask 022 && exec dpkg --force-confdef --force-confold --configure -a) >"$packages/configured" 2>&1 && is_dpkg_consistent; then break; fi
    cat "$packages/configured"
    fix_tries=$((fix_tries - 1))
    if [ "$fix_tries" -eq 0 ] || ! grep -q 'lock' "$packages/configured"; then
      remove_unconfigured_packages
      ! is_dpkg_consistent || return 0
      printf 'E: these packages are only partly installed, and cannot be configured: %s\n' "$(list_unconfigured_packages | paste -sd ' ')"
      return 1
    fi
    sleep 10
  done
}

# dpkg also lists packages that work, but whose entry in its database lacks a file or a known architecture.
list_unconfigured_packages() {
  dpkg --audit 2>/dev/null | sed -n '/^The following packages .*\(control file\|architecture\)/,/^$/d; s/^ \([a-z0-9][a-z0-9.+-]*\).*/\1/p' | sort -u
}

# A package that cannot be configured makes every later call of apt fail. So the packages that the unfinished installation has added, and that have never
# worked, are removed. They are not purged, because that could delete the data of an earlier installation.
remove_unconfigured_packages() {
  [ -e "$packages/begun" ] && [ -f "$packages/plan" ] || return 0
  set --
  for each in $(list_unconfigured_packages); do
    ! grep -qF "Inst $each (" "$packages/plan" || set -- "$@" "$each"
  done
  [ $# -gt 0 ] || return 0
  if with_usual_umask dpkg --force-remove-reinstreq --remove "$@"; then printf 'W: removed again: %s\n' "$*"; else printf 'W: not removed again: %s\n' "$*"; fi
}

# Prints only a failure, because systemctl explains at length that a unit has no [Install] section.
disable_new_unit() {
  disable_output=$(systemctl disable --now "$1" 2>&1 </dev/null) && return
  printf '%s\n' "$disable_output"
  return 1
}

# Disables and stops the new units, because a package may have started one in its own way. A packaged file at a path that the lab manages is renamed to
# .dpkg-dist, as dpkg does with a conflicting conffile. So the daemon has no configuration before its step, or after a rollback of that step.
finish_installation() {
  [ -f "$packages/fresh" ] || return 0
  unmask_new_units || return
  read_managed_files
  unset IFS
  while IFS=' ' read -r new_kind new_name; do
    case $new_kind in
    unit)
      unit_exists "$new_name" || continue
      disable_new_unit "$new_name" || return
      printf '%s\n' "$new_name" >>"$packages/held" || return
      ;;
    other)
      unit_exists "$new_name" || continue
      disable_new_unit "$new_name" || return
      [ "$(systemctl is-enabled "$new_name" 2>/dev/null </dev/null)" != disabled ] || printf 'left-disabled %s\n' "$new_name"
      ;;
    path)
      # Steps may have run since the installation began.
      case $NL$managed_files in *"$NL$new_name$TAB"*) continue ;; esac
      [ ! -f "$R$new_name" ] || mv -fT "$R$new_name" "$R$new_name.dpkg-dist" || return
      ;;
    esac
  done <"$packages/fresh"
  rm -f "$preset" "$packages/begun" "$packages/fresh"
}

# Input: off UNIT, for each unit whose step was rolled back. Stops and disables those, as they were after installation. Then removes enabled units from the list
# of held ones.
verb_held() {
  check_fence
  while IFS=$TAB read -r _ off_unit; do
    if systemctl is-active "$off_unit" >/dev/null 2>&1 </dev/null || systemctl is-enabled "$off_unit" >/dev/null 2>&1 </dev/null; then record changed; fi
    systemctl disable --now "$off_unit" >/dev/null 2>&1 </dev/null || refuse failed "$off_unit cannot be stopped and disabled"
  done
  [ -f "$packages/held" ] || return 0
  sort -u "$packages/held" | while IFS= read -r held_unit; do
    systemctl is-enabled "$held_unit" >/dev/null 2>&1 </dev/null || printf '%s\n' "$held_unit"
  done >"$packages/held.tmp"
  [ "$(sort -u "$packages/held")" = "$(cat "$packages/held.tmp")" ] || record changed
  commit_temp_files "$packages/held" || refuse state 'cannot write to /var/lib/quorate/packages'
  [ -s "$packages/held" ] || rm -f "$packages/held"
}
