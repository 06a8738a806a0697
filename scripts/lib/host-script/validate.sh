# Runs the daemons' configuration checkers on the staged files.

# $1 generation, $2 timeout in seconds. Input as for verb_probe. The checkers see the staged files at their real paths, in a private mount namespace. If mounts
# are denied they get copies instead, and the answer says so.
verb_validate() {
  select_generation "$1"
  ensure_temp_dir
  cat >"$T/input"
  if unshare -m /bin/sh "$G/host.sh" inside "$1" "$2" "$T" </dev/null >"$T/answer" 2>/dev/null && [ -e "$T/mounted" ]; then
    record checked real
  else
    /bin/sh "$G/host.sh" copied "$1" "$2" "$T" </dev/null >"$T/answer" || refuse state 'cannot run the configuration checks'
    record checked copy
  fi
  cat "$T/answer"
}

# Runs in the namespace. $1 generation, $2 timeout, $3 the caller's temporary folder. Its mounts are private and end with this process.
verb_inside() {
  select_generation "$1"
  inside_seconds=$2
  outer=$3
  T=$3
  mount --make-rprivate / || exit 5
  mkdir "$T/over" && mount -t tmpfs -o mode=0700 tmpfs "$T/over" && mkdir "$T/over/upper" "$T/over/work" "$T/over/pve" "$T/over/state" || exit 5
  if [ -d "$R/etc/pve/." ] && [ ! -L "$R/etc/pve" ]; then mount --rbind "$R/etc/pve" "$T/over/pve" || exit 5; fi
  mount -t overlay overlay -o "lowerdir=$R/etc,upperdir=$T/over/upper,workdir=$T/over/work" "$R/etc" || exit 5
  if [ -d "$R/etc/pve/." ] && [ ! -L "$R/etc/pve" ]; then mount --rbind "$T/over/pve" "$R/etc/pve" || exit 5; fi
  overlaid=$NL new_files=$NL
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    [ "$f_op:$f_store" != put:disk ] || [ -e "$f_live" ] || overlay_folder_of_new_file || exit 5
  done
  read_plan
  for line in $plan; do
    parse_file_line "$line" || continue
    overlay_staged_file || exit 5
  done
  : >"$outer/mounted"
  verb_probe "$inside_seconds" <"$outer/input"
}

# A bind mount needs an existing file, so a new one gets an overlay on its nearest folder. Fails if that would hide a mount.
overlay_folder_of_new_file() {
  case $f_path in /etc/*) return 0 ;; *[!A-Za-z0-9._@+/-]*) return 1 ;; esac
  new_files=$new_files$f_index$NL new_folder=${f_live%/*}
  until [ -d "$new_folder/" ]; do new_folder=${new_folder%/*}; done
  new_folder=$(readlink -f "$new_folder/") && [ "${new_folder%/}" != "$R" ] || return 1
  ! has_line "$new_folder" "$overlaid" || return 0
  ! cut -d ' ' -f 2 /proc/self/mounts | sed 's/^/ /' | grep -qF " $new_folder/" || return 1

  overlaid=$overlaid$new_folder$NL
  mkdir "$T/over/upper$f_index" "$T/over/work$f_index" && chmod --reference="$new_folder" "$T/over/upper$f_index" && chown --reference="$new_folder" "$T/over/upper$f_index" &&
    mount -t overlay overlay -o "lowerdir=$new_folder,upperdir=$T/over/upper$f_index,workdir=$T/over/work$f_index" "$new_folder"
}

# Makes the current file of the plan appear at its real path: through an overlay if it is new or below /etc, and by a bind mount otherwise.
overlay_staged_file() {
  case $f_op:$f_store:$f_path in
  keep:* | copy:*) return 0 ;;
  remove:disk:/etc/*) rm -f "$f_live" ;;
  put:disk:/etc/*) copy_into_overlay ;;
  put:*)
    if has_line "$f_index" "$new_files"; then copy_into_overlay; else [ -f "$f_live" ] && mount --bind "$G/new/$f_index" "$f_live"; fi
    ;;
  remove:*) return 0 ;;
  esac
}

copy_into_overlay() {
  mkdir -p "${f_live%/*}" && rm -f "$f_live" && cp "$G/new/$f_index" "$f_live" && chmod "$f_mode" "$f_live" && chown "$f_owner" "$f_live"
}

# The fallback without mounts. Command arguments that name a staged file or its folder are replaced by the path of a copy.
verb_copied() {
  select_generation "$1"
  copied_seconds=$2
  T=$3
  rm -rf "$G/copy"
  # Read the plan once here, instead of in every subshell.
  read_plan
  unset IFS
  while IFS= read -r line; do with_fields "$line" rewrite_command_paths; done <"$T/input" >"$T/changed"
  verb_probe "$copied_seconds" <"$T/changed"
  rm -rf "$G/copy"
}

# $1 "run", then a command. Prints that input line with the paths of the copies.
rewrite_command_paths() {
  changed=$1
  shift
  for argument; do changed=$changed$TAB$(print_staged_copy_path "$argument"); done
  printf '%s\n' "$changed"
}

# $1 argument. If it names a staged file or its folder, creates the copy and prints its path on the host. Otherwise prints the argument.
print_staged_copy_path() {
  copy_argument=$1 copy_result=$1
  read_plan
  for plan_line in $plan; do
    parse_file_line "$plan_line" || continue
    case $f_path in
    "$copy_argument") ;;
    "$copy_argument"/*)
      case $copy_argument in /*/*) ;; *) continue ;; esac
      ;;
    *) continue ;;
    esac
    if [ ! -e "$G/copy$copy_argument" ]; then
      mkdir -p "$G/copy${copy_argument%/*}"
      [ ! -e "$R$copy_argument" ] || cp -a "$R$copy_argument" "$G/copy$copy_argument"
    fi
    mkdir -p "$G/copy${f_path%/*}"
    rm -f "$G/copy$f_path"
    if [ "$f_op" = put ]; then
      cp "$G/new/$f_index" "$G/copy$f_path" && chmod "$f_mode" "$G/copy$f_path"
    elif [ "$f_op" != remove ]; then
      cp "$f_live" "$G/copy$f_path"
    fi
    copy_result=${G#"$R"}/copy$copy_argument
  done
  printf '%s' "$copy_result"
}
