# Creates the folders that the lab describes, and sets their owners and modes. Nothing removes them. folder-status.sh says what a base is.
#
# In the plan, "-" stands for an owner or a mode that the lab leaves open:
#   folder PATH BASE OWNER MODE EXISTING PARENTS
# EXISTING is "set" if an existing folder gets the owner and the mode, or else "keep". PARENTS is "create" or "require".
#
# The journal has what an existing folder had before:
#   access PATH BASE OWNER MODE

apply_folders() {
  read_plan
  undone_journals=
  for line in $plan; do
    case $line in
    folder"$TAB"*) with_fields "$line" apply_folder ;;
    undoes"$TAB"*) undone_journals=$S/generations/${line#*"$TAB"}/journal$NL$undone_journals ;;
    esac
  done
  IFS=$NL
  for undone_journal in $undone_journals; do
    for_each_saved_access "$undone_journal" change_folder_access 2>"$T/err" || refuse failed "cannot restore the owner and mode of a folder: $(print_excerpt "$T/err")"
  done
  unset IFS
}

# The fields of a line of the plan.
apply_folder() {
  read_folder_state "$2" "$3"
  case $folder_state:$6:$7 in
  folder:keep:*) return 0 ;;
  orphan:*:require) refuse failed "cannot create $2, because ${2%/*} is missing: mount its file system, or list it under \"directories\" too" ;;
  esac
  [ "$folder_link" = - ] || refuse failed "$2 leads through the symbolic link $folder_link: write the folder's real path under \"directories\""
  [ "$folder_state" != blocked ] || refuse failed "cannot create $2, because $folder_at is not a folder"

  if [ "$folder_state" = folder ]; then
    change_folder_access "$2" "$3" "$4" "$5"
  else
    (make_folder "$2" "$3" && set_folder_access "$4" "$5")
  fi 2>"$T/err" || refuse failed "cannot set up the folder $2: $(print_excerpt "$T/err")"
}

# $1 folder, $2 its base. Makes it the working directory, and fails if a link below the base has led elsewhere. Commands on "." then cannot be redirected,
# whatever a container renames meanwhile.
enter_folder() {
  cd -P "$R$2" || return 1
  [ "$1" != "$2" ] || return 0
  real_folder=${PWD%/}${1#"${2%/}"}
  cd -P "$real_folder" && [ "$PWD" = "$real_folder" ] && return
  echo "$1 leads through a symbolic link" >&2
  return 1
}

# $1 folder, $2 its base. Creates the folder and its missing parents, and enters it. Needs a subshell.
make_folder() {
  umask 022
  if [ "$1" = "$2" ]; then
    mkdir -p "$R$1" && sync "$R${1%/*}/"
  elif [ ! -d "$R$1" ]; then
    make_folder "$(dirname "$1")" "$2" && mkdir "./${1##*/}" && sync .
  fi && enter_folder "$1" "$2"
}

# $1 owner, $2 mode, for the working directory. With fewer than five digits, chmod would keep a folder's setgid bit.
set_folder_access() {
  { [ "$1" = - ] || [ "$AM_ROOT" = no ] || chown "$1" .; } && { [ "$2" = - ] || chmod "0$2" .; } && sync .
}

# $1 an existing folder, $2 its base, $3 owner, $4 mode. Runs under the state lock, so that either a rollback sees the journal line or the step sees the rollback.
change_folder_access() {
  lock
  [ -e "$G/armed" ] || refuse overtaken 'the step has already been rolled back'
  (
    enter_folder "$1" "$2" && previous_access=$(stat -c '%u:%g %04a' .) && append_journal "access $1 $2 $previous_access" && set_folder_access "$3" "$4"
  )
  set -- $?
  unlock
  return "$1"
}

# Needs the state lock.
restore_folder_access() {
  for_each_saved_access "$G/journal" restore_access_of_folder 2>/dev/null || stuck_files="$stuck_files $saved_path"
}

restore_access_of_folder() { (enter_folder "$1" "$2" && set_folder_access "$3" "$4"); }

# $1 a journal, $2 a command. Runs it with the fields of each "access" line, newest first. Skips a folder that has gone, or has been replaced by a link.
for_each_saved_access() {
  [ -f "$1" ] || return 0
  saved_accesses=
  while IFS= read -r journal_line; do
    case $journal_line in 'access '*) saved_accesses=${journal_line#* }$NL$saved_accesses ;; esac
  done <"$1"
  [ -n "$saved_accesses" ] || return 0

  while IFS=' ' read -r saved_path saved_base saved_owner saved_mode; do
    [ "${#saved_mode}" -eq 4 ] || continue
    read_folder_state "$saved_path" "$saved_base"
    [ "$folder_state:$folder_link" != folder:- ] || "$2" "$saved_path" "$saved_base" "$saved_owner" "$saved_mode" || return 1
  done <<ACCESSES
$saved_accesses
ACCESSES
}
