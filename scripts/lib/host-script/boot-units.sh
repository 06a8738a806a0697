# What starts a unit at boot. The answer comes from the files that systemd will read then: "systemctl is-enabled" also accepts a link in /run, and a link from a
# unit that is itself disabled. A unit that is enabled in the usual way costs no process.

# In the order of systemd.unit(5), without the folders that a reboot empties. Generators run again at every boot.
unit_folders='/run/systemd/generator.early /etc/systemd/system /run/systemd/generator /usr/local/lib/systemd/system /usr/lib/systemd/system /lib/systemd/system
/run/systemd/generator.late'
boot_targets='multi-user timers sockets sysinit basic paths default graphical local-fs remote-fs swap getty network network-pre network-online'
shown_units=$NL
unit_dependencies=

# $1 unit. Reports its state. Unless it clearly starts at boot, also reports the units that could pull it in, and so on.
show_boot_unit() {
  [ -d "$R/lib/systemd/system" ] || [ -d "$R/usr/lib/systemd/system" ] || return 0
  ! has_line "$1" "$shown_units" || return 0
  shown_units=$shown_units$1$NL
  unit_parents=
  read_boot_state "$1"
  record unit "$1" "$boot_state"
  for unit_parent in $unit_parents; do show_boot_unit "$unit_parent"; done
}

# $1 unit. Sets boot_state, and adds to unit_parents.
read_boot_state() {
  boot_state=starts
  ! is_wanted_at_boot "$1" || return 0
  boot_state=static
  case $1 in *@.* | *.device | *.slice | *.scope) return 0 ;; esac
  if ! find_unit_file "$1"; then
    case $1 in *.mount) ;; *) boot_state=missing ;; esac
  elif [ ! -s "$unit_file" ]; then
    boot_state=masked
  elif is_unit_alias "$1"; then
    add_unit_parent "$1" alias "$aliased_unit"
  elif show_unit_links "$1"; then
    boot_state=starts
  else
    show_install_section "$1"
    show_unit_triggers "$1"
    show_unit_dependents "$1"
    show_linked_units "$1"
  fi
}

# $1 unit. Sets unit_file, which is empty or a link to /dev/null if the unit is masked.
find_unit_file() {
  for unit_name in "$1" "${1%%@*}@.${1##*.}"; do
    for unit_folder in $unit_folders; do
      unit_file=$R$unit_folder/$unit_name
      [ ! -e "$unit_file" ] || return 0
    done
  done
  return 1
}

# $1 unit. Whether it is one of the targets of every boot, or is linked from one.
is_wanted_at_boot() {
  for boot_target in $boot_targets; do
    [ "$1" != "$boot_target.target" ] || return 0
    [ -L "$R/etc/systemd/system/$boot_target.target.wants/$1" ] || [ -L "$R/lib/systemd/system/$boot_target.target.wants/$1" ] || continue
    find_unit_file "$1" && [ -s "$unit_file" ]
    return
  done
  return 1
}

# $1 the unit of unit_file. Sets aliased_unit.
is_unit_alias() {
  [ -L "$unit_file" ] && aliased_unit=$(readlink "$unit_file") || return 1
  aliased_unit=${aliased_unit##*/}
  case $aliased_unit in *@.*) aliased_unit=${aliased_unit%%@*}@${1#*@} ;; esac
  [ "$aliased_unit" != "$1" ] && find_unit_file "$aliased_unit"
}

# $1 unit, $2 the kind of relation, $3 the unit that pulls it in. Names with specifiers are left out.
add_unit_parent() {
  case $3 in '' | -* | *[!A-Za-z0-9:_.@\\-]*) return 0 ;; esac
  record unit-parent "$1" "$2" "$3"
  unit_parents="$unit_parents $3"
}

# $1 … patterns. Sets unit_paths to their matches in all unit folders, without the root folder.
match_unit_paths() {
  unit_paths=
  for unit_folder in $unit_folders; do
    [ "$unit_folder" != /lib/systemd/system ] || [ ! -L "$R/lib" ] || continue
    for unit_pattern; do
      set +f
      for unit_path in "$R$unit_folder"/$unit_pattern; do
        if [ -L "$unit_path" ] || [ -e "$unit_path" ]; then unit_paths="$unit_paths ${unit_path#"$R"}"; fi
      done
      set -f
    done
  done
}

# $1 unit. Succeeds as soon as one of its links starts it at boot.
show_unit_links() {
  if [ -z "${link_folders+set}" ]; then
    match_unit_paths '*.wants' '*.requires' '*.upholds'
    link_folders=$unit_paths
  fi
  for link_folder in $link_folders; do
    [ -L "$R$link_folder/$1" ] || continue
    link_folder=${link_folder##*/}
    ! is_wanted_at_boot "${link_folder%.*}" || return 0
    add_unit_parent "$1" link "${link_folder%.*}"
  done
  return 1
}

# $1 unit. Reports the links that "systemctl enable" would create.
show_install_section() {
  match_unit_paths "$1.d/*.conf" "${1%%@*}@.${1##*.}.d/*.conf"
  find_unit_file "$1"
  install_parents=
  for unit_path in "${unit_file#"$R"}" $unit_paths; do
    [ -f "$R$unit_path" ] || continue
    while IFS="= $TAB" read -r unit_key unit_value || [ -n "$unit_key" ]; do
      case $unit_key=$unit_value in
      WantedBy=) install_parents= ;;
      WantedBy=* | RequiredBy=?* | UpheldBy=?*) install_parents="$install_parents $unit_value" ;;
      SourcePath=/etc/init.d/*) install_parents=multi-user.target ;;
      esac
    done <"$R$unit_path"
  done
  for install_parent in $install_parents; do
    boot_state=installable
    add_unit_parent "$1" install "$install_parent"
  done
}

# $1 unit. By default, a socket, timer, path or automount unit starts the unit of the same name.
show_unit_triggers() {
  case $1 in *.service) trigger_types='socket timer path' ;; *.mount) trigger_types=automount ;; *) return 0 ;; esac
  for trigger_type in $trigger_types; do
    ! find_unit_file "${1%.*}.$trigger_type" || add_unit_parent "$1" trigger "${1%.*}.$trigger_type"
  done
}

# $1 unit. Reports the units whose files name it. One search serves the whole call.
show_unit_dependents() {
  [ -n "$unit_dependencies" ] || read_unit_dependencies
  case $unit_dependencies in *"$1"*) ;; *) return 0 ;; esac
  IFS=$NL
  for dependency in $unit_dependencies; do
    case " ${dependency#*=} " in *[[:blank:]]"$1"[[:blank:]]*) ;; *) continue ;; esac
    dependent=${dependency%%=*}
    dependent=${dependent%:*}
    case $dependent in *.d/*.conf) dependent=${dependent%.d/*} ;; esac
    case $dependent in
    *.service | *.target | *.socket | *.timer | *.path | *.mount) add_unit_parent "$1" dependency "${dependent##*/}" ;;
    esac
  done
  unset IFS
}

read_unit_dependencies() {
  set --
  match_unit_paths .
  for unit_path in $unit_paths; do set -- "$@" "$R$unit_path"; done
  unit_dependencies=$NL$(grep -rsE '^[[:space:]]*(Wants|Requires|BindsTo|Upholds|Unit|Service)[[:space:]]*=' "$@" </dev/null)
}

# $1 unit. Reports what else would start with it.
show_linked_units() {
  match_unit_paths "$1.wants/*" "$1.requires/*" "$1.upholds/*"
  for unit_path in $unit_paths; do record unit-parent "${unit_path##*/}" link "$1"; done
}
