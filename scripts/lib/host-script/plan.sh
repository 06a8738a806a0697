# The plan of a generation: its files and actions, as verb_stage wrote them.

# Sets `plan` to the plan's text, and IFS to a newline for a loop over it. The caller resets IFS. A loop with `read` would take a system call per byte.
read_plan() {
  if [ "$plan_of" != "$G" ]; then
    find_plan
    plan=$(cat "$plan_file") || refuse_damaged_plan
    [ -n "$plan" ] || plan=-
    plan_of=$G
  fi
  IFS=$NL
}
plan_of=

# Sets plan_file. A corrupt plan would cause an incomplete rollback, so it is stored twice and with a checksum. Any one of the three files may be lost. Earlier
# versions stored it only once.
find_plan() {
  [ "$plan_file_of" != "$G" ] || return 0
  plan_file=$G/plan
  if [ -f "$G/plan.sum" ]; then
    plan_sum=
    IFS= read -r plan_sum <"$G/plan.sum"
    if ! is_plan_intact "$plan_file" && ! cmp -s "$plan_file" "$G/plan.copy"; then
      plan_file=$G/plan.copy
      is_plan_intact "$plan_file" || refuse_damaged_plan
    fi
  fi
  plan_file_of=$G
}
plan_file_of=

refuse_damaged_plan() {
  refuse state "cannot read the list of changes of generation ${G##*/}: compare the files in $G/old with the current ones, restore any missing files manually, then remove $G"
}

is_plan_intact() {
  plan_hash=$(sha256sum <"$1" 2>/dev/null) && [ "${plan_hash%% *}" = "$plan_sum" ]
}

# $1 a line of the plan. Sets the f_… variables and resets IFS. Fails unless the line has this form, with "-" for an empty field:
#
#   file INDEX OP PATH MODE OWNER STORE HASH EXPECT RENDER PREFIX SERIAL FROM
#
# OP is put, remove, keep (already up to date, and only recorded) or copy (a local copy that pmxcfs writes whenever FROM changes; see rollback-local-copies.sh).
# EXPECT is the hash that inspect saw. SERIAL is the serial number that a rollback writes after PREFIX.
parse_file_line() {
  IFS=$TAB
  # shellcheck disable=SC2086
  set -- $1
  unset IFS
  [ "$1" = file ] || return 1
  f_index=$2 f_op=$3 f_path=$4 f_mode=$5 f_owner=$6 f_store=$7 f_hash=$8 f_expect=$9
  shift 9
  f_render=$1 f_prefix=$2 f_serial=$3 f_from=$4
  f_live=$R$f_path
  ! is_guest_config "$f_path" || f_live=$T/guests/${f_path##*/}
}

# $1 a shell pattern for a line.
plan_has() {
  read_plan
  for planned_line in $plan; do
    # shellcheck disable=SC2254
    case $planned_line in $1) unset IFS && return ;; esac
  done
  unset IFS
  return 1
}

plan_has_pmxcfs_files() { plan_has "file$TAB*${TAB}pmxcfs$TAB*"; }

plan_has_removals() { plan_has "file$TAB*${TAB}remove$TAB/*"; }

plan_has_unit_files() {
  plan_has "file$TAB*$TAB/etc/systemd/*"
}

is_lockstep() { plan_has lockstep; }

is_co_managed() {
  read_path_flags
  case $co_managed_paths in *"$NL$f_path$NL"*) ;; *) return 1 ;; esac
}

# Whether the deployer found f_path edited by hand.
has_drifted() {
  read_path_flags
  case $drifted_paths in *"$NL$f_path$NL"*) ;; *) return 1 ;; esac
}

# Sets co_managed_paths (files that other programs or users also write) and drifted_paths, from the plan's "among" and "strange" lines. Each path is between two
# newlines.
read_path_flags() {
  [ "$path_flags_of" != "$G" ] || return 0
  co_managed_paths=$NL drifted_paths=$NL
  read_plan
  for mark in $plan; do
    case $mark in
    among"$TAB"*) co_managed_paths=$co_managed_paths${mark#among"$TAB"}$NL ;;
    strange"$TAB"*) drifted_paths=$drifted_paths${mark#strange"$TAB"}$NL ;;
    esac
  done
  unset IFS
  path_flags_of=$G
}
path_flags_of=
